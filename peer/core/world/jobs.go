package world

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// CurrentJobs lists the jobs that are not removed, sorted by name.
func (w *World) CurrentJobs() []*record.Job { return w.Index.SortedJobs() }

// AllJobs lists all jobs in the table, removed ones too, sorted by name.
func (w *World) AllJobs() []*record.Job {
	return slices.SortedFunc(maps.Values(w.Index.Jobs), record.CompareJobs)
}

// JobNotFound returns the API error for an unknown job.
func JobNotFound(name string) *api.Error {
	return api.Errorf(api.JobNotFound, "job %.80q not found", name).WithHint(reason.TryJobs)
}

// WhyNoSecret returns a reason if the job's tasks cannot start because a secret or value that they mount is missing, or because the job
// does not refer to a version of a secret yet. Otherwise it returns nil.
func (w *World) WhyNoSecret(j *record.Job) *reason.Reason {
	if w.Secrets == nil {
		return nil
	}

	var missing []string
	for _, file := range j.Spec.Secrets {
		if w.Secrets(file.Secret) == nil && !slices.Contains(missing, file.Secret) {
			missing = append(missing, file.Secret)
		}
	}

	switch {
	case len(missing) == 1:
		return reason.New(reason.SecretMissing, missing[0])
	case len(missing) > 1:
		return reason.New(reason.SecretsMissing, strings.Join(missing, ", "))
	case !j.Lifecycle().Batch && slices.ContainsFunc(j.Spec.Secrets, func(file api.SecretFile) bool { return file.Version == "" }):
		return reason.New(reason.SecretsNew)
	}

	for _, file := range j.Spec.Secrets {
		if _, deployed := j.Deployed[file.Secret]; deployed && w.Index.SealedValue(record.DeployedKeyOf(&j.Spec, file)) == nil {
			return reason.New(reason.ValueMissing, file.Path)
		}
	}
	return nil
}

// IsDue reports whether it is time for the next run of a scheduled job. It also returns true if the last run is dated in the future,
// because a run that was started by a wrong clock does not count.
func (w *World) IsDue(j *record.Job) bool {
	return !j.Due.IsZero() && !j.Stopped && (!w.Now.Before(j.Due) || record.InFuture(j.LastRun(), w.Now))
}

// StillRuns reports whether any of the job's tasks is still running, and whether that answer is reliable. It is unreliable while a slot is
// undecided, or while a slot's node has just started and may not have reported an exit yet. Failed and unplaced tasks do not count as
// running: they are left to the next run.
func (w *World) StillRuns(j *record.Job) (runs, known bool) {
	known = true
	for i := range w.Wanted(j) {
		k := j.Slot(i)
		switch w.Condition(j, k) {
		case Served:
			if !w.Node(w.Slots(k).Owner()).New {
				return true, true
			}
			known = false
		case Undecided:
			known = false
		}
	}
	return false, known
}

// Images returns the images of the current and previous versions of all jobs in the cluster, including stopped jobs. It fails if the list
// might be incomplete, in which case the caller must not remove any image.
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

	// Jobs written by a newer version of orch need their images too.
	for name, u := range w.Index.Unreadable {
		images, err := imagesIn(u.Value)
		if err != nil {
			return nil, fmt.Errorf("cannot determine the image of job %s: %w", name, err)
		}
		all = append(all, images...)
	}
	return all, nil
}

// imagesIn extracts the images from an encoded job record that a newer version of orch wrote. It reads only the fields that this version
// knows, and fails if they contain no image.
func imagesIn(value []byte) ([]string, error) {
	type part struct {
		Image, Digest string
		Volumes       []struct{ Type, Source string }
	}
	var j struct{ Spec, Previous part }
	if err := json.Unmarshal(value, &j); err != nil {
		return nil, err
	}
	if j.Spec.Image == "" {
		return nil, fmt.Errorf("this version of orch finds no image in the job's record")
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

// NodesOfJob returns the nodes that own the latest attempts at the slots of a job, sorted. They probably have its image.
func (w *World) NodesOfJob(job string) []api.NodeID {
	var nodes []api.NodeID
	for _, a := range w.Index.Slots[job] {
		nodes = append(nodes, a.Owner())
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}
