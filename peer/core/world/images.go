package world

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// Images returns the images that jobs need, wherever their tasks run: those of the present and the
// previous version of each job, also while it is stopped. It fails while this node cannot know them
// all. Then nobody may remove an image.
func (w *World) Images() ([]string, error) {
	if err := w.Ready(); err != nil {
		return nil, err
	}
	var all []string
	for _, j := range w.Index.SortedJobs() {
		all = append(all, j.Spec.Images()...)
		if j.Previous != nil {
			all = append(all, j.Previous.Images()...)
		}
	}
	for name, u := range w.Index.Unreadable {
		images, err := imagesIn(u.Value)
		if err != nil {
			return nil, fmt.Errorf("it is not known which image job %s needs: %w", name, err)
		}
		all = append(all, images...)
	}
	return all, nil
}

// imagesIn returns the images in a job's record of a later format, as far as it is like this one.
func imagesIn(record []byte) ([]string, error) {
	type part struct {
		Image, Digest string
		Volumes       []struct{ Type, Source string }
	}
	var j struct{ Spec, Previous part }
	if err := json.Unmarshal(record, &j); err != nil {
		return nil, err
	}
	if j.Spec.Image == "" {
		return nil, fmt.Errorf("its record names none where this release looks")
	}
	var images []string
	for _, p := range []part{j.Spec, j.Previous} {
		job := api.Job{Image: p.Image, Digest: p.Digest}
		for _, v := range p.Volumes {
			job.Volumes = append(job.Volumes, api.Volume{Type: v.Type, Source: v.Source})
		}
		images = append(images, job.Images()...)
	}
	return images, nil
}

// Runners returns the nodes that had the latest attempts at the tasks of a job, in order. They probably
// have its image.
func (w *World) Runners(job string) []api.NodeID {
	var nodes []api.NodeID
	for _, a := range w.Index.Slots[job] {
		nodes = append(nodes, a.Owner())
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}
