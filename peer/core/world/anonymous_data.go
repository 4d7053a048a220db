package world

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/sharing"
)

// An anonymous volume moves with its task. If its node cannot send it, most tasks start without it. The others wait for that node, as they
// would for a named volume; see [sharing.AwaitedPaths].

// AnonymousData returns the anonymous volumes without which the slot's task must not start, or nil.
func (w *World) AnonymousData(job *record.Job, key record.SlotKey) *record.AnonymousSet {
	set := w.MountedAnonymous(job, key)
	if set == nil {
		return nil
	}

	isOneTime := w.Index != nil && w.Index.IsOneTime(job)
	paths := sharing.AwaitedPaths(job.Spec, set.Paths(), isOneTime)
	return set.Filter(func(volume record.AnonymousVolume) bool {
		return slices.Contains(paths, volume.Path) && volume.Name != ""
	})
}

// AwaitedAnonymous is [World.AnonymousData] if their node cannot send them now, and nil otherwise.
func (w *World) AwaitedAnonymous(job *record.Job, key record.SlotKey) *record.AnonymousSet {
	set := w.MountedAnonymous(job, key)
	if set == nil {
		return nil
	}

	node := w.Node(set.Node)
	canSend := node.Up() && w.IsAnonymousAvailable(job, set) && !w.DrainTimedOut(node) && !set.GivenUp
	if canSend {
		return nil
	}
	return w.AnonymousData(job, key)
}

// DescribeAnonymousData returns a message for users that says where the result of [World.AnonymousData] is stored.
func (w *World) DescribeAnonymousData(data *record.AnonymousSet) *reason.Reason {
	return reason.New("node %s has the task's data, in the anonymous volume at %s", w.NameOf(data.Node), reason.List(data.Paths()))
}

// restrictToAnonymous narrows the holders, in place, to the node for whose anonymous volumes the slot waits, if there is one. Nil holders
// stand for all nodes.
func restrictToAnonymous(w *World, holders *Holders, job *record.Job, key record.SlotKey) *Holders {
	data := w.AwaitedAnonymous(job, key)
	if data == nil {
		return holders
	}
	return restrictTo(holders, []api.NodeID{data.Node}, w.DescribeAnonymousData(data))
}
