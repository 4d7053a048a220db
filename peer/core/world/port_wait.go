package world

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// TasksAwaitingForeignPort estimates how many tasks of a job version could run only by taking a host port from a job outside the token's
// projects. It also returns the name of one such job.
func (w *World) TasksAwaitingForeignPort(token api.Token, job *record.Job) (tasks int, holder string) {
	held := w.foreignPortHolders(token, job)
	if len(held) == 0 {
		return 0, ""
	}

	// Each task with a host port needs a node of its own.
	free, contested := map[api.NodeID]bool{}, map[api.NodeID]bool{}
	for slot := range min(job.Spec.MaxTasks(), len(w.Nodes)) {
		key := job.Slot(slot)
		tied := w.Holders(job, key)
		for id, node := range w.Nodes {
			switch {
			case tied == nil && !w.CanRun(node, job), tied != nil && !slices.Contains(tied.Nodes, id):
			case held[id] != "":
				contested[id] = true
				holder = max(holder, held[id])
			case w.WhyPortTaken(node, job) != nil:
			case w.LiveTasksOn(id, job) > 0 || w.MayTake(node, job, key):
				free[id] = true
			}
		}
	}

	if job.Lifecycle().Global {
		return len(contested), holder
	}
	return min(len(contested), max(0, job.Spec.MaxTasks()-len(free))), holder
}

// foreignPortHolders maps nodes to the jobs outside the token's projects that hold one of the job's host ports there. A stopped service
// keeps its ports where it last ran.
func (w *World) foreignPortHolders(token api.Token, job *record.Job) map[api.NodeID]string {
	stored := w.Index.Job(job.Spec.Name)
	held := map[api.NodeID]string{}
	for other := range w.Index.With(index.Current).Values() {
		collides := func(port api.Port) bool { return slices.ContainsFunc(other.Spec.HostPorts(), port.Collides) }
		if token.Has(other.Spec) || !slices.ContainsFunc(job.Spec.HostPorts(), collides) {
			continue
		}

		// Two stopped jobs that took turns on a node must not block each other.
		var ownNodes []api.NodeID
		if stored != nil && slices.ContainsFunc(stored.Spec.HostPorts(), collides) {
			ownNodes = w.NodesOfJob(job.Spec.Name)
		}

		for key, task := range w.Index.Slots.Get(other.Spec.Name) {
			mayReturn := !other.Lifecycle().Batch && (!other.ShouldRun() || other.WantsSlot(key.Slot))
			if task.State.Live() || mayReturn && !slices.Contains(ownNodes, task.Owner()) {
				held[task.Owner()] = max(held[task.Owner()], other.Spec.Name)
			}
		}
	}
	return held
}
