package world

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/rights"
)

// Rights returns the facts about the cluster that package rights needs to decide what a token may do.
func (w *World) Rights() *rights.Cluster { return w.Index.Rights() }

// MayExec returns nil if the token who may run a command inside the attempt with that epoch at slot k. Otherwise it
// returns a Forbidden error, or JobNotFound if there is no such slot.
func (w *World) MayExec(who api.Token, k record.SlotKey, epoch uint64) error {
	j, a := w.Index.Jobs[k.Job], w.Index.Slot(k)
	if j == nil || a == nil {
		return JobNotFound(k.Job)
	}

	var hashes []string
	if a.Epoch() == epoch || a.Ran() == epoch {
		hashes = append(hashes, a.Hash)
	}
	if e := a.Earlier; e != nil && e.Epoch == epoch {
		hashes = append(hashes, e.Hash)
	}

	task := w.Index.VersionsWith(j, k.Incarnation, hashes)
	task.Unknown = task.Unknown || len(hashes) == 0
	return w.Rights().MayEnter(who, j.Spec, task)
}

// UnknownVolumes lists the named volumes of spec that the table has no record of and that no job mounts. It looks at the
// first 16 slots only.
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
