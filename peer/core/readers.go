package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// A task can read copies of volumes, such as a backup, see [api.Volume.OfCopy]. Only nodes with copies can run it, and it needs
// nothing of the home. What it reads stays as it was when the task started, so the task goes on if the copies go elsewhere. It
// ends if its node takes over with them, since other tasks write to these files from then on.

// copyPause is the pause before a node without a whole copy is asked again.
const copyPause = 5 * time.Second

// copiesOn lists the nodes that have copies of a volume to read.
func (w *World) copiesOn(name string) (out []*Node) {
	for _, v := range w.Volumes(name) {
		if n := w.on(v.Key.Engine); v.Replica && n != nil {
			out = append(out, n)
		}
	}
	return out
}

// lacksCopies says of which volume a node has no copy, although slot k of j reads one, or returns nil.
func (w *World) lacksCopies(j *record.Job, k record.SlotKey, id api.NodeID) *reason.Reason {
	if j == nil || w.Volumes == nil || w.bug.ReadsAnywhere() {
		return nil
	}
	for _, name := range j.Spec.CopiesRead(k.Slot) {
		if !slices.ContainsFunc(w.copiesOn(name), func(n *Node) bool { return n.ID == id }) {
			return reason.New(reason.NoReplicaHere, name)
		}
	}
	return nil
}

// lacksAll is like lacksCopies, for a node that can have none of the slots.
func (w *World) lacksAll(j *record.Job, slots []int, id api.NodeID) (why *reason.Reason) {
	for _, i := range slots {
		if why = w.lacksCopies(j, j.Slot(i), id); why == nil {
			return nil
		}
	}
	return why
}

// whyNoCopy says why there is no copy that slot k of j could read, and what helps, or returns nil.
func (w *World) whyNoCopy(j *record.Job, k record.SlotKey) *reason.Reason {
	if w.Volumes == nil || w.index == nil {
		return nil
	}
	for _, name := range j.Spec.CopiesRead(k.Slot) {
		on, by := w.copiesOn(name), w.index.JobsMounting(name)
		copied := slices.IndexFunc(by, func(job string) bool { return w.index.Jobs[job].Spec.Copies > 0 })
		switch up := slices.ContainsFunc(on, (*Node).Up); {
		case up:
		case len(on) > 0:
			return reason.New(reason.ReplicasAway, name, w.NameOf(on[0].ID), on[0].AbsentSince.UTC().Format(time.RFC3339))
		case copied >= 0:
			return reason.New(reason.ReplicaSoon, name, by[copied], w.notCopied(name))
		case len(by) > 0:
			return reason.New(reason.NoReplicas, name, by[0])
		case len(w.Volumes(name)) > 0:
			return reason.New(reason.ReplicasUnwanted, name)
		default:
			return reason.New(reason.NoSuchVolume, name)
		}
	}
	return nil
}

// notWhole refuses a task that reads a copy which is not whole yet.
func notWhole(name string) *api.Refusal {
	if name == "" {
		return nil
	}
	return &api.Refusal{Code: bidding.CodeDataElsewhere, Retry: bidding.RetryAfter, After: api.Duration(copyPause), Reason: reason.New(reason.ReplicaNotWhole, name).String()}
}

// CanRead returns nil if this node has the copies that one of its tasks reads.
func (w *World) CanRead(k record.SlotKey) error {
	if why := w.lacksCopies(w.index.Jobs[k.Job], k, w.Self); why != nil {
		return action.ElsewhereError{Why: why}
	}
	return nil
}

// EndReaders notes that the tasks of this node have failed that read copies of the volumes. It returns their containers, which
// have to end before other tasks write to the volumes.
func (c *Core) EndReaders(volumes []string, now time.Time) (ends []action.Container) {
	for _, h := range c.listing.Containers {
		j := c.index.Jobs[h.Labels.Job]
		if h.State == runtime.Exited || j == nil {
			continue
		}
		k, spec := h.Key(), cmp.Or(j.SpecOf(h.Labels.TemplateHash), &j.Spec)
		read := slices.DeleteFunc(spec.CopiesRead(k.Slot), func(name string) bool { return !slices.Contains(volumes, name) })
		if len(read) == 0 {
			continue
		}
		ends = append(ends, h)
		if a := c.index.Slot(k); a != nil && a.Ran() == h.Labels.Epoch {
			c.report(action.Report{Key: k, Epoch: a.Epoch(), State: api.Failed, Failed: true, Reason: reason.New(reason.ReplicaPromoted, c.cfg.Name, read[0]).String()}, now)
		}
	}
	return ends
}
