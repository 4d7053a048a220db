package rebalance

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/bidding/room"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file describes a world to package room. Unlike the model in plan.go, it has no scores, and is cheap enough for a tick.

const (
	// reservationWait is how long a task waits for batch tasks to exit before other tasks move for it.
	reservationWait = 30 * time.Second
	// maxBlockedJobs is how many jobs at the head of the queue are tried. A task that no moves can help must not block the next.
	maxBlockedJobs = 4
)

// A scope says which tasks may move, and where to.
type scope struct {
	mayMove    func(*record.Job, *record.Assignment) bool
	mayReceive func(*record.Job, api.NodeID) bool
}

// userScope is the scope of orch rebalance.
func userScope(w *world.World, refused map[Refusal]bool) scope {
	return scope{
		mayMove: func(job *record.Job, task *record.Assignment) bool { return w.WhyCannotRebalance(job, task) == nil },
		mayReceive: func(job *record.Job, id api.NodeID) bool {
			if refused[Refusal{Job: job.Spec.Name}] || refused[Refusal{Job: job.Spec.Name, Node: id}] {
				return false
			}
			return w.IsEligible(w.Node(id), job) && !w.Node(id).LacksNetworkFor(&job.Spec)
		},
	}
}

// A layout has the free capacity and the movable tasks of the nodes that are up.
type layout struct {
	w     *world.World
	scope scope
	nodes room.Cluster // sorted by name
	byID  map[api.NodeID]*room.Node
	jobs  map[string]*room.Job // filled on demand
}

// newLayout returns a layout in which the given jobs' tasks may move. The waiters' seats do not count as free.
func newLayout(w *world.World, waiters []*capacity.Waiter, jobs []*record.Job, s scope) *layout {
	l := &layout{w: w, scope: s, byID: map[api.NodeID]*room.Node{}, jobs: map[string]*room.Job{}}
	for id, node := range w.Nodes {
		if node.Up() {
			l.byID[id] = &room.Node{ID: id, Free: node.Capacity, Unreserved: node.ExcessMemory + node.OtherMemory()}
			l.nodes = append(l.nodes, l.byID[id])
		}
	}
	slices.SortFunc(l.nodes, func(a, b *room.Node) int {
		return cmp.Or(cmp.Compare(w.NameOf(a.ID), w.NameOf(b.ID)), cmp.Compare(a.ID, b.ID))
	})

	for _, job := range w.CurrentJobs() {
		for task := range liveTasks(w, job) {
			l.reserve(task.Owner(), job.SpecOfTask(task).Resources)
		}
	}
	for _, waiter := range waiters {
		l.reserve(waiter.Seat.Node, waiter.Seat.Held)
	}

	for _, job := range jobs {
		l.addMovableTasks(job)
	}
	return l
}

// reserve takes resources from a node's free capacity, if the node is up.
func (l *layout) reserve(id api.NodeID, resources api.Resources) {
	if node := l.byID[id]; node != nil {
		node.Free = node.Free.Sub(resources)
	}
}

// addMovableTasks lists the job's tasks that may move, now or after the job's current move.
func (l *layout) addMovableTasks(job *record.Job) {
	if job.Lifecycle().Batch || !l.w.Index.CanRead(job.Spec.Name) || !isSettledOrMoving(l.w, job) {
		return
	}

	for task := range liveTasks(l.w, job) {
		if task.Good() && l.scope.mayMove(job, task) {
			node := l.byID[task.Owner()]
			excess := max(0, task.WorkingSet-job.Spec.Resources.Memory)
			node.Tasks = append(node.Tasks, room.Task{Job: l.job(job), Slot: task.Key.Slot, Excess: excess})
		}
	}
}

// job returns the layout's model of a job.
func (l *layout) job(stored *record.Job) *room.Job {
	spec := &stored.Spec
	if job := l.jobs[spec.Name]; job != nil {
		return job
	}

	job := &room.Job{Name: spec.Name, Needs: spec.Resources, Spread: emptySpread(l.w, spec)}
	job.ZoneOf = func(node *room.Node) string { return l.w.Node(node.ID).ZoneOf(stored) }
	job.Accepts = func(node *room.Node) bool {
		return l.admits(node.ID, world.NewTask{Job: stored}) && l.scope.mayReceive(stored, node.ID)
	}
	for task := range liveTasks(l.w, stored) {
		job.Count(l.byID[task.Owner()], 1)
	}

	l.jobs[spec.Name] = job
	return job
}

// admits reports whether the task fits beside the others on the node, including those whose moves are only planned.
func (l *layout) admits(node api.NodeID, task world.NewTask) bool {
	tasksOf := func(job *record.Job) int { return l.job(job).Spread.Nodes[node] }
	return l.w.ConflictOn(node, task, tasksOf) == world.NoConflict
}

// emptySpread returns the auction's rules for spreading a job, without any tasks.
func emptySpread(w *world.World, spec *api.Job) bidding.Spread {
	call := bidding.Call{Job: *spec, Siblings: map[api.NodeID]int{}, Zones: map[string]int{}, Weights: w.Weights}
	return call.Spread()
}

// planRoom returns a node that can take the waiting task after at most limit moves, and those moves.
// Only nodes that pass the filter are considered. The node is nil if there is none.
func (l *layout) planRoom(waiter *capacity.Waiter, limit int, filter func(api.NodeID) bool) (*room.Node, []room.Move) {
	job := waiter.Job
	rules := capacity.Queueing(l.w)

	var candidates []*room.Node
	for _, candidate := range l.nodes {
		node := l.w.Node(candidate.ID)
		suits := filter(node.ID) && job.Spec.Resources.Fits(node.Capacity) && rules.Suits(node, waiter)
		if suits && l.admits(node.ID, l.w.NewTaskOn(node.ID, job, waiter.Key)) {
			candidates = append(candidates, candidate)
		}
	}

	// The task's own seat is free for it.
	l.reserve(waiter.Seat.Node, api.Resources{}.Sub(waiter.Seat.Held))
	defer l.reserve(waiter.Seat.Node, waiter.Seat.Held)
	return l.nodes.Plan(l.job(job), candidates, limit)
}

// anyNode is the filter of [layout.planRoom] that passes all nodes.
func anyNode(api.NodeID) bool { return true }

// moveOf converts a move of the layout. waiter is the task for which it makes room, or the zero key.
func (l *layout) moveOf(move room.Move, waiter record.SlotKey) Move {
	key := l.w.Job(move.Task.Job.Name).Slot(move.Task.Slot)
	return Move{Key: key, Epoch: l.w.AssignmentOf(key).Epoch(), From: move.From.ID, To: move.To.ID, For: waiter}
}

// blockedWaiters returns the tasks at the head of the queue that lack only capacity, and are not about to get it.
func blockedWaiters(w *world.World, waiters []*capacity.Waiter) []*capacity.Waiter {
	if len(waiters) == 0 {
		return nil
	}

	rules := capacity.Queueing(w)
	var blocked []*capacity.Waiter
	jobs := map[string]bool{}
	for _, waiter := range waiters {
		if waiter.Seat.Unknown {
			break // the remaining tasks may well fit
		}

		place := w.Memory[waiter.Key].Place()
		if waiter.Seat.Ready || place == nil || !w.MayGetRoom(waiter.Job, waiter.Key) {
			continue
		}
		if waiter.Replaces == 0 && !rules.IsInQueue(waiter.Job, waiter.Key) {
			continue
		}

		// While the queue advances by itself, moves would gain only seconds.
		awaitsExits := waiter.Seat.Node != "" && !place.Room.Held && w.Now.Sub(place.ReservedSince) < reservationWait
		if awaitsExits || len(jobs) == maxBlockedJobs {
			break
		}

		if jobs[waiter.Key.Job] || fitsAnEmptyNode(w, rules, waiter) {
			jobs[waiter.Key.Job] = true
			blocked = append(blocked, waiter)
		}
	}
	return blocked
}

// fitsAnEmptyNode reports whether some node could run the waiter if it had no other tasks.
func fitsAnEmptyNode(w *world.World, rules capacity.QueueRules, waiter *capacity.Waiter) bool {
	for _, node := range w.Nodes {
		if waiter.Job.Spec.Resources.Fits(node.Capacity) && rules.Suits(node, waiter) {
			return true
		}
	}
	return false
}
