package rebalance

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding/room"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file chooses the moves that free capacity for a waiting task. As with the queue, each node derives the same
// plan from the table. Only its first move begins, at that job's coordinator. The record of the move then makes all
// nodes plan the rest again, so that two moves never count on the same capacity.

// roomTimeout is how long a node keeps capacity for a waiting task while no move is under way.
const roomTimeout = 30 * time.Second

// A roomPlan frees capacity on one node for one waiting task.
type roomPlan struct {
	waiter    record.SlotKey
	node      api.NodeID
	automatic bool // otherwise the plan waits for orch rebalance

	residents []*record.Assignment // the node's tasks when the plan was made
	moved     []record.SlotKey     // the residents whose moves have begun
	remaining []Move
	deadline  time.Time

	pausedUntil time.Time // as in [world.Room]
}

// isHeld reports whether the plan, which may be nil, is being carried out.
func (p *roomPlan) isHeld() bool { return p != nil && (p.automatic || len(p.moved) > 0) }

// Room returns the waiting task that moves can help, and how. Both are zero if there is none.
func (m *Mover) Room() (record.SlotKey, world.Room) {
	plan := m.room
	if plan == nil {
		return record.SlotKey{}, world.Room{}
	}

	var tasks []string
	for _, key := range plan.moved {
		tasks = append(tasks, key.String())
	}
	for _, move := range plan.remaining {
		tasks = append(tasks, move.Key.String())
	}
	slices.Sort(tasks)
	names := strings.Join(slices.Compact(tasks), ", ")
	return plan.waiter, world.Room{Node: plan.node, Tasks: names, Held: plan.isHeld(), PausedUntil: plan.pausedUntil}
}

// followRoom notes which tasks have left the plan's node. It ends the plan once the task no longer waits,
// or if a move has failed or does not begin.
func (m *Mover) followRoom(w *world.World) {
	plan := m.room
	if plan == nil {
		return
	}
	if w.Memory[plan.waiter].Place() == nil {
		m.room = nil
		m.scannedAt = time.Time{}
		return
	}

	// A task with data takes its capacity only once the data has arrived.
	if task := w.AssignmentOf(plan.waiter); task != nil && task.MigrationProgress != "" {
		plan.deadline = w.Now.Add(roomTimeout)
	}

	failed := !w.Node(plan.node).Up()
	for _, resident := range plan.residents {
		task := w.AssignmentOf(resident.Key)
		job := w.Job(resident.Key.Job)
		if task == nil || job == nil || task.Epoch() == resident.Epoch() {
			continue
		}

		failed = failed || isFailedMove(task) || task.FailedMoves.Last.After(resident.FailedMoves.Last)
		isNew := task.IsOptionalMove() && !slices.Contains(plan.moved, task.Key)
		if isNew {
			plan.moved = append(plan.moved, task.Key)
			m.scannedAt = time.Time{}
		}

		// The capacity is free only once the old instance has stopped.
		deadline := w.Now.Add(roomTimeout + time.Duration(job.Spec.StopTimeout))
		if (isNew || isMoving(w, job, task)) && deadline.After(plan.deadline) {
			plan.deadline = deadline
		}
	}

	if plan.isHeld() && (failed || w.Now.After(plan.deadline)) {
		m.failedRooms[plan.waiter.Job] = m.failedRooms[plan.waiter.Job].next(plan.node, w.Now)
		m.room = nil
		m.scannedAt = time.Time{}
	}
}

// isFailedMove reports whether the attempt is a move that has failed while the old instance serves. Only the slot's
// next attempt counts it in [record.FailedMoves].
func isFailedMove(task *record.Assignment) bool {
	return task.IsOptionalMove() && task.State == api.Failed && task.OldInstance != nil
}

// noteMissedFailure backs off for a waiting job if a move has just failed. That can happen before this node
// has made its own plan, and it must not try the next plan while the other nodes pause.
func (m *Mover) noteMissedFailure(w *world.World, waiting string) {
	known := m.failedRooms[waiting]
	note := func(source api.NodeID, at time.Time) {
		if at.Sub(known.last) > Delay/2 { // otherwise it is the known failure, seen at another time
			m.failedRooms[waiting] = known.next(source, at)
		}
	}

	for _, job := range w.CurrentJobs() {
		for slot := range w.DesiredSlots(job) {
			task := w.AssignmentOf(job.Slot(slot))
			switch {
			case task == nil:
			case isFailedMove(task):
				note(task.OldInstance.Node, w.SlotChangedAt(task.Key))
			case w.Now.Sub(task.FailedMoves.Last).Abs() < Delay && m.isSteady(w, task.FailedMoves.Node, 0):
				note(task.Owner(), task.FailedMoves.Last)
			}
		}
	}
}

// makeRoom makes or continues a plan for one of the blocked tasks, and returns its next move, if any.
func (m *Mover) makeRoom(w *world.World, waiters, blocked []*capacity.Waiter, mayAct bool) []Move {
	if m.room.isHeld() {
		m.replan(w, waiters)
	} else {
		m.room = m.newRoomPlan(w, waiters, blocked, mayAct)
	}

	if m.room == nil || !m.room.automatic || len(m.room.remaining) == 0 {
		return nil
	}
	return []Move{m.room.remaining[0]}
}

// newRoomPlan returns the plan for the first blocked task that automatic moves can help, or else for the
// first that orch rebalance can help or whose moves have just failed. It returns nil if there is none.
func (m *Mover) newRoomPlan(w *world.World, waiters, blocked []*capacity.Waiter, mayAct bool) *roomPlan {
	if len(blocked) == 0 {
		return nil
	}

	var suggestion *roomPlan
	byUser := newLayout(w, waiters, w.CurrentJobs(), userScope(w, nil))
	for _, waiter := range blocked {
		_, steps := byUser.planRoom(waiter, room.MaxMoves, anyNode)
		if len(steps) > 0 {
			m.noteMissedFailure(w, waiter.Key.Job)
		}

		failed := m.failedRooms[waiter.Key.Job]
		if suggestion == nil {
			suggestion = byUser.suggest(waiter, steps, failed)
		}
		if len(steps) == 0 || !mayAct || failed.isPausing(Delay, w.Now) {
			continue
		}

		// After a failure, another node is tried first.
		l := newLayout(w, waiters, w.CurrentJobs(), m.roomScope(w, waiter.Job.Spec.Priority))
		isSteady := func(id api.NodeID) bool { return m.isSteady(w, id, 0) }
		_, steps = l.planRoom(waiter, room.MaxMoves, func(id api.NodeID) bool { return id != failed.node && isSteady(id) })
		if len(steps) == 0 && failed.count > 0 {
			_, steps = l.planRoom(waiter, room.MaxMoves, isSteady)
		}
		if len(steps) > 0 {
			plan := l.roomPlanOf(waiter, steps)
			plan.automatic = true
			return plan
		}
	}
	return suggestion
}

// suggest returns a plan that only tells users of the possible steps, or of a recent failure. It is nil if there is neither.
func (l *layout) suggest(waiter *capacity.Waiter, steps []room.Move, failed failures) *roomPlan {
	var plan *roomPlan
	if len(steps) > 0 {
		plan = l.roomPlanOf(waiter, steps)
	}
	if failed.isPausing(Delay, l.w.Now) {
		plan = cmp.Or(plan, &roomPlan{waiter: waiter.Key, node: failed.node})
		plan.pausedUntil = failed.last.Add(doubled(Delay, failed.count-1))
	}
	return plan
}

// roomPlanOf returns the plan that consists of the steps, of which there is at least one.
func (l *layout) roomPlanOf(waiter *capacity.Waiter, steps []room.Move) *roomPlan {
	node := steps[0].From.ID
	plan := &roomPlan{waiter: waiter.Key, node: node, deadline: l.w.Now.Add(roomTimeout)}
	for _, step := range steps {
		plan.remaining = append(plan.remaining, l.moveOf(step, waiter.Key))
	}

	for _, job := range l.w.CurrentJobs() {
		for task := range liveTasks(l.w, job) {
			if task.Owner() == node {
				plan.residents = append(plan.residents, task)
			}
		}
	}
	return plan
}

// replan computes the remaining moves of the plan again. None remain if the task has capacity, or if they would not all fit.
func (m *Mover) replan(w *world.World, waiters []*capacity.Waiter) {
	plan := m.room
	plan.remaining = nil

	i := slices.IndexFunc(waiters, func(waiter *capacity.Waiter) bool { return waiter.Key == plan.waiter })
	if plan.automatic && i >= 0 && !waiters[i].Seat.Ready {
		l := newLayout(w, waiters, w.CurrentJobs(), m.roomScope(w, waiters[i].Job.Spec.Priority))
		_, steps := l.planRoom(waiters[i], room.MaxMoves-len(plan.moved), func(id api.NodeID) bool { return id == plan.node })
		for _, step := range steps {
			plan.remaining = append(plan.remaining, l.moveOf(step, plan.waiter))
		}
	}

	if len(plan.moved)+len(plan.remaining) == 0 {
		m.room = nil
	}
}

// priorityScope returns which tasks may move by themselves for a waiting task of the given priority.
func priorityScope(w *world.World, priority int) scope {
	// A node of another release may neither make its moves nor keep the capacity.
	isMixed := false
	for _, node := range w.Nodes {
		isMixed = isMixed || node.Alive && node.Version != w.Node(w.Self).Version
	}

	s := automaticScope(w)
	mayMove := s.mayMove
	s.mayMove = func(job *record.Job, task *record.Assignment) bool {
		return !isMixed && job.Spec.Priority <= priority && mayMove(job, task)
	}
	return s
}

// roomScope narrows priorityScope to the moves that may begin now.
func (m *Mover) roomScope(w *world.World, priority int) scope {
	s := m.withBackoff(w, priorityScope(w, priority))

	// A coordinator that has just started trusts no target yet, and would not make its move.
	mayReceive := s.mayReceive
	s.mayReceive = func(job *record.Job, id api.NodeID) bool {
		return mayReceive(job, id) && m.isSteady(w, w.Coordinator(job), 0)
	}
	return s
}
