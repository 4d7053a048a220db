package world

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/rights"
)

// Rights returns the facts about the cluster that package rights needs to decide what a token may do.
func (w *World) Rights() *rights.Cluster { return w.Index.Rights() }

// MayExec checks whether the token may run a command inside the task with the given slot and epoch. It returns a Forbidden error if not, or
// JobNotFound if the slot does not exist.
func (w *World) MayExec(token api.Token, k record.SlotKey, epoch uint64) error {
	j, a := w.Index.Jobs[k.Job], w.Index.Slot(k)
	if j == nil || a == nil {
		return JobNotFound(k.Job)
	}

	// The task may run an older version of the job, so look up that version by its template hash.
	var hashes []string
	if a.Epoch() == epoch || a.RunEpoch() == epoch {
		hashes = append(hashes, a.Hash)
	}
	if earlier := a.Earlier; earlier != nil && earlier.Epoch == epoch {
		hashes = append(hashes, earlier.Hash)
	}

	task := w.Index.VersionsWith(j, k.Incarnation, hashes)
	task.Unknown = task.Unknown || len(hashes) == 0
	return w.Rights().MayExecIn(token, j.Spec, task)
}

// UnknownVolumes lists the named volumes in the spec that have no record in the table and that no job mounts. It checks only the first 16
// slots.
func (w *World) UnknownVolumes(spec api.Job) (names []string) {
	for i := range min(max(spec.Replicas, 1), 16) { // the node that starts a task checks its volumes again
		for _, v := range spec.NamedVolumes(i) {
			if !slices.Contains(names, v.Source) && !w.Index.KnowsVolume(v.Source) && len(w.Index.JobsMounting(v.Source)) == 0 {
				names = append(names, v.Source)
			}
		}
	}
	return names
}
