package requests

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/runtime"
)

// This file finds the logs of earlier attempts. The table has only the last attempt of each slot, so the nodes are asked.

const (
	maxJobsNamed   = 50 // in a request for containers, which has to fit into 4 KiB
	recentAttempts = 8  // of each slot, which get a note if they may be on an unreachable node
	maxTailCounts  = 32 // logs that are read at once to find the last lines of tasks
)

// A slotPast describes a slot whose earlier attempts the caller wants.
type slotPast struct {
	epoch      uint64        // of its last attempt
	remembered []api.Attempt // the earlier attempts that this node has seen
}

// findEarlier returns the earlier attempts at the slots, except those in current.
func (l *taskLogs) findEarlier(ctx context.Context, slots map[record.SlotKey]slotPast, current []logTask) []logTask {
	jobs := map[string]bool{}
	for key := range slots {
		jobs[key.Job] = true
	}
	var req rpc.ContainersRequest
	if len(jobs) <= maxJobsNamed {
		req.Jobs = slices.Sorted(maps.Keys(jobs))
	}

	s := l.server.state
	var mu sync.Mutex // guards listings
	listings := map[api.NodeID][]api.Container{}
	var calls sync.WaitGroup
	for _, node := range append(s.AliveIDs(), s.ID) {
		calls.Go(func() {
			var containers []api.Container
			err := rpc.Containers.Stream(ctx, s.RPC, node, req, func(resp rpc.ContainersResponse) error {
				containers = append(containers, resp.Containers...)
				return nil
			})

			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				listings[node] = containers
			}
		})
	}
	calls.Wait()

	w := s.View()
	earlier := earlierLogs(w, slots, current, listings, l.options.Since)
	if deleted, found := deletedLog(w, slots, listings, l.options.Since); found && l.options.Tail < 0 {
		earlier = append(earlier, deleted)
	}
	return earlier
}

// earlierLogs returns the earlier attempts at the slots that may have lines since the given time, except those in current. Listings has
// the containers of the nodes that have responded. What the other nodes may have is returned as attempts that are not alive.
func earlierLogs(
	w *world.World, slots map[record.SlotKey]slotPast, current []logTask, listings map[api.NodeID][]api.Container, since time.Time,
) (earlier []logTask) {
	logs := map[string]bool{}
	attempts := map[attemptKey]bool{} // those whose node is known
	unplaced := map[attemptKey]bool{} // the current ones that are known only by their epoch
	for _, t := range current {
		logs[t.log] = true
		attempts[t.attempt()] = true
		unplaced[t.attempt()] = t.log == "" && t.run != ""
	}

	for _, node := range slices.Sorted(maps.Keys(listings)) {
		for _, c := range listings[node] {
			t := containerLog(w, node, c)
			attempts[t.attempt()] = true
			_, isSelected := slots[t.slot()]
			isOld := c.FinishedAt != nil && c.FinishedAt.Before(since)
			if isSelected && c.StartedAt != nil && !isOld && !logs[t.log] && !unplaced[t.attempt()] {
				earlier = append(earlier, t)
			}
		}
	}

	return append(earlier, unreachableLogs(w, slots, attempts, listings, since)...)
}

// unreachableLogs returns the earlier attempts at the slots that may be on nodes without a listing. It adds them to the known attempts.
func unreachableLogs(
	w *world.World, slots map[record.SlotKey]slotPast, attempts map[attemptKey]bool, listings map[api.NodeID][]api.Container, since time.Time,
) (earlier []logTask) {
	isOutOfReach := func(node api.NodeID, ended time.Time) bool {
		_, hasResponded := listings[node]
		return !hasResponded && mayHaveLogs(w, node, ended) && (ended.IsZero() || ended.After(since))
	}

	hasUnknown := false
	for key, past := range slots {
		for _, a := range past.remembered {
			t := earlierLog(w, key, a.Epoch, a.Node)
			if !attempts[t.attempt()] && isOutOfReach(a.Node, orZero(a.Until)) {
				earlier = append(earlier, t)
			}
			attempts[t.attempt()] = true
		}

		// This node does not know where the attempts from before its own start ran.
		for back := uint64(1); back < past.epoch && back <= recentAttempts; back++ {
			id := api.TaskID{Job: key.Job, Index: key.Slot, Epoch: past.epoch - back}
			hasUnknown = hasUnknown || !attempts[attemptKey{id, key.Incarnation}]
		}
	}

	for _, node := range slices.Sorted(maps.Keys(w.Nodes)) {
		if hasUnknown && isOutOfReach(node, time.Time{}) {
			earlier = append(earlier, logTask{run: string(node), node: node, name: w.NameOf(node), spare: true})
		}
	}
	return earlier
}

// deletedLog returns one of the recent attempts whose container has made way for later ones. One note is enough for all of them.
func deletedLog(
	w *world.World, slots map[record.SlotKey]slotPast, listings map[api.NodeID][]api.Container, since time.Time,
) (_ logTask, found bool) {
	type place struct {
		slot record.SlotKey
		node api.NodeID
	}
	kept := map[place][]uint64{} // the epochs of the containers
	for node, containers := range listings {
		for _, c := range containers {
			at := place{record.SlotKey{Job: c.Job, Incarnation: c.Life, Slot: c.Index}, node}
			kept[at] = append(kept[at], c.Epoch)
		}
	}

	for key, past := range slots {
		for _, a := range past.remembered {
			epochs := kept[place{key, a.Node}]
			isRecent := a.Until != nil && a.Until.After(since) && !hasExpired(w, *a.Until)
			if isRecent && len(epochs) >= record.MaxExitedContainers && a.Epoch < slices.Min(epochs) {
				t := earlierLog(w, key, a.Epoch, a.Node)
				t.whyAbsent = api.Errorf(api.LogsMissing, "a node keeps only the last %d exited containers of a task", record.MaxExitedContainers)
				return t, true
			}
		}
	}
	return logTask{}, false
}

// earlierLog returns an earlier attempt that is known only by its epoch, and is not alive.
func earlierLog(w *world.World, key record.SlotKey, epoch uint64, node api.NodeID) logTask {
	t := logTask{id: api.TaskID{Job: key.Job, Index: key.Slot, Epoch: epoch}, incarnation: key.Incarnation, node: node, spare: true}
	t.run = runOf(node, t.id.String(), time.UnixMilli(key.Incarnation))
	t.name = w.NameOf(node)
	return t
}

// containerLog returns the attempt that has created a container.
func containerLog(w *world.World, node api.NodeID, c api.Container) logTask {
	t := earlierLog(w, record.SlotKey{Job: c.Job, Incarnation: c.Life, Slot: c.Index}, c.Epoch, node)
	t.started = orZero(c.StartedAt)
	t.run = runOf(node, c.ID, t.started)
	t.log = logOf(node, c.ID)
	t.hasEnded = c.State == string(runtime.Exited)
	t.alive = true
	return t
}

// mayHaveLogs reports whether a node that does not respond may still have the log of an attempt that ended at the given time, which may be
// zero. If it does not, or has been gone for too long, the log is not worth a note.
func mayHaveLogs(w *world.World, id api.NodeID, ended time.Time) bool {
	node := w.Node(id)
	if ended.IsZero() && !node.Alive {
		ended = node.AbsentSince
	}
	return node.IsMember() && !hasExpired(w, ended)
}

// hasExpired reports whether nodes have deleted a container that exited at the given time, which may be zero.
func hasExpired(w *world.World, exited time.Time) bool {
	return !exited.IsZero() && w.Now.Sub(exited) > record.LogRetention
}

// shareTail lets the attempts at each slot share the tail, so that the caller gets the last lines of each task.
func (l *taskLogs) shareTail(ctx context.Context, tasks []logTask) {
	bySlot := map[record.SlotKey][]*logTask{}
	for i := range tasks {
		if t := &tasks[i]; t.alive && t.run != "" {
			bySlot[t.slot()] = append(bySlot[t.slot()], t)
		}
	}

	var group errgroup.Group
	group.SetLimit(maxTailCounts)
	for _, attempts := range bySlot {
		if len(attempts) == 1 {
			continue
		}
		group.Go(func() error {
			times := make([][]time.Time, len(attempts))
			for i, t := range attempts {
				times[i] = l.tailTimes(ctx, *t)
			}
			for i, lines := range splitTail(times, l.options.Tail) {
				// An attempt that loses no line keeps the whole tail, since it may write more before it is read.
				if lines < len(times[i]) {
					attempts[i].tail = &lines
				}
			}
			return nil
		})
	}
	_ = group.Wait() // no function fails
}

// tailTimes returns the times of an attempt's last lines.
func (l *taskLogs) tailTimes(ctx context.Context, t logTask) (times []time.Time) {
	o := l.options
	o.Follow = false
	_ = l.read(ctx, t, o, func(line *api.LogLine) error { // the caller gets the error when the lines themselves are read
		if line != nil && line.Fault == nil {
			times = append(times, line.Time)
		}
		return nil
	})
	return times
}

// splitTail returns how many of the newest lines of several logs belong to each log, given the times of each log's lines in order.
func splitTail(times [][]time.Time, tail int) []int {
	lines := make([]int, len(times))
	for range tail {
		newest := -1
		var newestTime time.Time
		for i, log := range times {
			if left := len(log) - lines[i]; left > 0 && (newest < 0 || log[left-1].After(newestTime)) {
				newest, newestTime = i, log[left-1]
			}
		}
		if newest < 0 {
			break
		}
		lines[newest]++
	}
	return lines
}
