package rebalance

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/bidding/room"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file chooses the moves that take stacked replicas apart. Each adds a node or a zone to its job, so the moves end.

// spread returns one move for each job that could have been spread further for [Delay].
func (m *Mover) spread(w *world.World, waiters []*capacity.Waiter) []Move {
	s := automaticScope(w)
	previous := m.stackedSince
	m.stackedSince = map[string]time.Time{}

	// Queued batch tasks take any capacity as soon as it is free. A move then needs a place in the queue, which all nodes have to know.
	hasBacklog := slices.ContainsFunc(waiters, isBatch)

	var due []*record.Job
	for job := range w.Index.With(index.SeveralTasks).Values() {
		if !bidding.KeepsApart(&job.Spec, w.Weights) || !isStacked(w, job) {
			continue
		}
		if w.Coordinator(job) != w.Self && !hasBacklog || !hasUnusedNode(w, job, s, hasBacklog) {
			continue
		}

		since := cmp.Or(previous[job.Spec.Name], w.Now)
		m.stackedSince[job.Spec.Name] = since
		if w.Now.Sub(since).Abs() >= Delay {
			due = append(due, job)
		}
	}
	if len(due) == 0 {
		return nil
	}

	s = m.withBackoff(w, s)
	if hasBacklog {
		m.turns = spreadTurns(w, waiters, due, s)
	}

	var moves []Move
	l := newLayout(w, waiters, due, s)
	for _, job := range due {
		// The job's own seat is free for it.
		for _, waiter := range waiters {
			if waiter.Key.Job == job.Spec.Name && waiter.Replaces == world.CauseSpread && waiter.Seat.Fits {
				l.reserve(waiter.Seat.Node, api.Resources{}.Sub(waiter.Seat.Held))
			}
		}

		if step := l.bestSpread(l.job(job)); step.To != nil {
			move := l.moveOf(step, record.SlotKey{})
			move.Spreads = true
			moves = append(moves, move)
			step.Apply()
		}
	}
	return moves
}

// Turns returns the places in the queue of the moves that compete with batch tasks. The caller must not modify the result.
func (m *Mover) Turns() map[record.SlotKey]world.Turn { return m.turns }

// isBatch reports whether the waiter is a batch task.
func isBatch(waiter *capacity.Waiter) bool { return waiter.Job.Lifecycle().Batch }

// spreadTurns returns a turn for the move that each of the jobs could make if there were no batch tasks.
func spreadTurns(w *world.World, waiters []*capacity.Waiter, jobs []*record.Job, s scope) map[record.SlotKey]world.Turn {
	ahead := slices.DeleteFunc(slices.Clone(waiters), func(t *capacity.Waiter) bool { return isBatch(t) || t.Replaces == world.CauseSpread })
	l := newLayout(w, ahead, jobs, s)
	for _, job := range w.CurrentJobs() {
		if !job.Lifecycle().Batch {
			continue
		}
		for task := range liveTasks(w, job) {
			l.reserve(task.Owner(), api.Resources{}.Sub(job.SpecOfTask(task).Resources))
		}
	}

	turns := map[record.SlotKey]world.Turn{}
	for _, job := range jobs {
		if step := l.bestSpread(l.job(job)); step.To != nil {
			move := l.moveOf(step, record.SlotKey{})
			place := world.Vacancy{Since: w.Now}
			turns[move.Key] = world.Turn{Cause: world.CauseSpread, Epoch: move.Epoch, Hash: job.Hash, To: move.To, Place: place}
			step.Apply()
		}
	}
	return turns
}

// isSpreadNear reports whether some job's moves are about to begin, or have begun lately. A job that stays
// stacked for longer is not worth frequent scans.
func (m *Mover) isSpreadNear(now time.Time) bool {
	for _, since := range m.stackedSince {
		if age := now.Sub(since); age > Delay-idleScan && age < 2*Delay {
			return true
		}
	}
	return false
}

// isStacked reports whether two tasks of the job share a node or a zone.
func isStacked(w *world.World, job *record.Job) bool {
	nodes := map[api.NodeID]bool{}
	zones := map[string]bool{}
	for task := range liveTasks(w, job) {
		zone := w.Node(task.Owner()).ZoneOf(job)
		if nodes[task.Owner()] || zones[zone] {
			return true
		}
		nodes[task.Owner()] = true
		zones[zone] = zone != "" || job.Spec.SpreadOver != ""
	}
	return false
}

// hasUnusedNode reports whether a node with capacity would add a node or a zone to the job, if one of
// its movable tasks went there. It needs no layout, which costs a pass over all tasks of the cluster.
// With afterBatch, the capacity of batch tasks counts too.
func hasUnusedNode(w *world.World, job *record.Job, s scope, afterBatch bool) bool {
	spread := emptySpread(w, &job.Spec)
	for task := range liveTasks(w, job) {
		spread.Nodes[task.Owner()]++
		spread.Zones[w.Node(task.Owner()).ZoneOf(job)]++
	}

	var mayMove, sharesNode bool
	for task := range liveTasks(w, job) {
		if s.mayMove(job, task) {
			mayMove = true
			sharesNode = sharesNode || spread.Nodes[task.Owner()] > 1
		}
	}
	if !mayMove {
		return false
	}

	var full []api.NodeID
	for id, node := range w.Nodes {
		standing := spread.Standing(id, node.ZoneOf(job))
		isUnused := standing.ZoneTasks == 0 || standing.NodeTasks == 0 && sharesNode
		if !isUnused || !s.mayReceive(job, id) {
			continue
		}
		if job.Spec.Resources.Fits(node.Free) {
			return true
		}
		full = append(full, id)
	}
	return afterBatch && len(full) > 0 && capacity.Queueing(w).ExpectsCapacity(job.Spec.Resources, full)
}

// bestSpread returns the move from the job's most crowded node to the best unused one, or the zero Move.
func (l *layout) bestSpread(job *room.Job) room.Move {
	var best room.Move
	for _, source := range l.nodes {
		// Of a node's tasks, the one that uses the least memory fits most easily.
		var task room.Task
		for _, t := range source.Tasks {
			if t.Job == job && (task.Job == nil || t.Excess <= task.Excess) {
				task = t
			}
		}
		if task.Job == nil {
			continue
		}

		for _, target := range l.nodes {
			move := room.Move{Task: task, From: source, To: target}
			if l.addsNodeOrZone(move) && move.Fits() && (best.To == nil || spreadsBetter(move, best)) {
				best = move
			}
		}
	}
	return best
}

// addsNodeOrZone reports whether the job has a node or a zone more after the move, and an auction would agree with it.
func (l *layout) addsNodeOrZone(move room.Move) bool {
	from, to := move.Standings()

	addsNode := to.NodeTasks == 0 && from.NodeTasks > 0
	addsZone := to.ZoneTasks == 0 && from.ZoneTasks > 0
	return (addsNode || addsZone) && to.Compare(from) < 0
}

// spreadsBetter reports whether the move has a better target than the other, or else a more crowded source.
func spreadsBetter(move, other room.Move) bool {
	from, to := move.Standings()
	otherFrom, otherTo := other.Standings()
	return cmp.Or(to.Compare(otherTo), otherFrom.Compare(from), other.To.CompareFree(move.To)) < 0
}
