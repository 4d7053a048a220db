package rebalance

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding/room"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file tells dry runs and package loss which moves the mover would make.

// A Forecast is the cluster as a dry run assumes it to be. It includes the moves that its methods have returned.
type Forecast struct {
	mover  *Mover
	layout *layout
	job    *record.Job
	filled map[api.NodeID]bool // the nodes that have an assumed task
}

// Forecast begins a forecast for a job, which does not have to be stored. Tasks up to the given priority may move.
func (m *Mover) Forecast(w *world.World, job *record.Job, priority int, assumed map[api.TaskID]api.AssumedTask) *Forecast {
	var movable []*record.Job
	if w.SeesMajority() {
		movable = slices.DeleteFunc(slices.Clone(w.CurrentJobs()), func(other *record.Job) bool { return other.Spec.Name == job.Spec.Name })
	}

	l := newLayout(w, nil, movable, m.roomScope(w, priority))
	l.job(job)
	f := &Forecast{mover: m, layout: l, job: job, filled: map[api.NodeID]bool{}}
	for id, task := range assumed {
		f.removeTask(id)
		l.reserve(task.Node, task.Resources)
		f.filled[task.Node] = true
		if model := l.jobs[id.Job]; model != nil && l.byID[task.Node] != nil {
			model.Count(l.byID[task.Node], 1)
		}
	}
	return f
}

// removeTask takes a task off the node on which the table has it, if any.
func (f *Forecast) removeTask(id api.TaskID) {
	l := f.layout
	job := l.w.Job(id.Job)
	if job == nil || !l.w.WantsSlot(job, id.Index) {
		return
	}
	task := l.w.AssignmentOf(job.Slot(id.Index))
	if task == nil || !task.State.Live() || l.byID[task.Owner()] == nil {
		return
	}

	node := l.byID[task.Owner()]
	node.Free = node.Free.Add(job.SpecOfTask(task).Resources)
	node.Tasks = slices.DeleteFunc(node.Tasks, func(t room.Task) bool { return t.Job.Name == id.Job && t.Slot == id.Index })
	if model := l.job(job); model.Spread.Nodes[node.ID] > 0 {
		model.Count(node, -1)
	}
}

// ImpliedMoves returns the moves without which the assumed tasks would not fit on their nodes.
func (f *Forecast) ImpliedMoves() []Move {
	var moves []Move
	for _, node := range f.layout.nodes {
		if isOverfull := node.Free.CPUs < 0 || node.Free.Memory < 0; isOverfull && f.filled[node.ID] {
			_, steps := f.layout.nodes.Plan(&room.Job{}, []*room.Node{node}, room.MaxMoves)
			moves = append(moves, f.apply(steps)...)
		}
	}
	return moves
}

// Place adds a task of the job to a node that passes the filter, and returns the moves that this takes.
// It returns false if no moves help.
func (f *Forecast) Place(slot int, filter func(api.NodeID) bool) ([]Move, bool) {
	l := f.layout
	if f.mover.failedRooms[f.job.Spec.Name].isPausing(Delay, l.w.Now) {
		return nil, false
	}

	waiter := &capacity.Waiter{Job: f.job, Key: f.job.Slot(slot)}
	node, steps := l.planRoom(waiter, room.MaxMoves, func(id api.NodeID) bool { return filter(id) && f.mover.isSteady(l.w, id, 0) })
	if node == nil {
		return nil, false
	}

	node.Add(l.job(f.job))
	return f.apply(steps), true
}

// apply changes the layout by the steps, and returns them as moves.
func (f *Forecast) apply(steps []room.Move) (moves []Move) {
	for _, step := range steps {
		moves = append(moves, f.layout.moveOf(step, record.SlotKey{}))
		step.Apply()
	}
	return moves
}

// RoomWithout returns a function that finds the node on which automatic moves could make room for a task of the lost node, or "".
// It ignores the other tasks of that node, and the mover's pauses.
func RoomWithout(w *world.World, lost api.NodeID) func(*record.Job, record.SlotKey) api.NodeID {
	survives := func(id api.NodeID) bool { return id != lost }
	keepsMajority := w.SeesMajority(lost)

	byPriority := map[int]*layout{}
	return func(job *record.Job, key record.SlotKey) api.NodeID {
		if !keepsMajority {
			return ""
		}

		priority := job.Spec.Priority
		if byPriority[priority] == nil {
			s := priorityScope(w, priority)
			mayReceive := s.mayReceive
			s.mayReceive = func(job *record.Job, id api.NodeID) bool { return survives(id) && mayReceive(job, id) }
			byPriority[priority] = newLayout(w, nil, w.CurrentJobs(), s)
		}

		node, steps := byPriority[priority].planRoom(&capacity.Waiter{Job: job, Key: key}, room.MaxMoves, survives)
		if len(steps) == 0 {
			return ""
		}
		return node.ID
	}
}
