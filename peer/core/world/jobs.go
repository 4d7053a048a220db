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

// JobNotFound returns the error that there is no job of that name.
func JobNotFound(name string) *api.Error {
	return api.Errorf(api.JobNotFound, "job %.80q not found", name).WithHint(reason.TryJobs)
}

// WhyNoSecret says that tasks of j cannot start because a secret or value that they mount does not exist, or because the job does
// not name a version of it yet. It returns nil otherwise.
func (w *World) WhyNoSecret(j *record.Job) *reason.Reason {
	if w.Secrets == nil {
		return nil
	}

	var missing []string
	for _, f := range j.Spec.Secrets {
		if w.Secrets(f.Secret) == nil && !slices.Contains(missing, f.Secret) {
			missing = append(missing, f.Secret)
		}
	}

	switch {
	case len(missing) == 1:
		return reason.New(reason.SecretMissing, missing[0])
	case len(missing) > 1:
		return reason.New(reason.SecretsMissing, strings.Join(missing, ", "))
	case !j.Lifecycle().Batch && slices.ContainsFunc(j.Spec.Secrets, func(f api.SecretFile) bool { return f.Version == "" }):
		return reason.New(reason.SecretsNew)
	}

	for _, f := range j.Spec.Secrets {
		if _, deployed := j.Deployed[f.Secret]; deployed && w.Index.SealedValue(record.DeployedKeyOf(&j.Spec, f)) == nil {
			return reason.New(reason.ValueMissing, f.Path)
		}
	}
	return nil
}

// IsDue reports whether the next run of the scheduled job j should have begun. It is also true if the last run lies in the
// future: that run was started by a wrong clock, and does not count.
func (w *World) IsDue(j *record.Job) bool {
	return !j.Due.IsZero() && !j.Stopped && (!w.Now.Before(j.Due) || record.InFuture(j.LastRun(), w.Now))
}

// StillRuns reports whether a task of j has not ended, and whether this node can tell. It cannot while a slot is undecided
// or its owner has just started, and may not have reported yet that the task ended. Tasks that have failed or that no node
// has taken do not count: they are left to the next run.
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

// Images returns the images that jobs need, wherever their tasks run: those of the current and the previous version of each
// job, stopped jobs included. It fails while this node cannot know them all, and then no image may be removed.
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
			return nil, fmt.Errorf("cannot determine the image of job %s: %w", name, err)
		}
		all = append(all, images...)
	}
	return all, nil
}

// imagesIn returns the images in the encoded record of a job that a later release wrote. It looks only where this release
// would put them, and fails if there is none.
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
