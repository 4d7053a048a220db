package logcopy

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	repairEvery  = time.Second      // how often a node with copies looks for changes of the members
	sweepEvery   = 5 * time.Second  // how often it deletes copies, and makes those of its own tasks that are missing
	idleEvery    = 30 * time.Second // the same for a node without copies
	recheckEvery = time.Hour        // how often it makes sure that the other holders still have their copies
)

// Run repairs and deletes copies until ctx is done. The node's context must end no later than that.
func (k *Keeper) Run(ctx context.Context) error {
	defer k.close()

	var boots map[api.NodeID]string
	var swept time.Time
	var sweptRevision string
	rechecked := time.Now()
	for k.awaitRound(ctx, !swept.IsZero()) {
		if k.state.Ready() != nil {
			continue
		}
		w := k.state.View()

		if w.Now.Sub(rechecked) >= recheckEvery {
			rechecked = w.Now
			sweptRevision = ""
			k.forgetAll()
		}
		if w.Now.Sub(swept) >= sweepEvery {
			swept = w.Now
			if k.store.trim() {
				k.announceLoss()
			}
			k.captureMissing(w)
			if revision := k.state.Revisions.Of(""); revision != sweptRevision {
				sweptRevision = revision
				k.deleteObsolete(w)
			}
		}

		current := bootsOf(w)
		k.repair(boots, current)
		boots = current
	}
	return nil
}

// awaitRound waits until the next round of [Keeper.Run] is due. It returns false if ctx is done.
func (k *Keeper) awaitRound(ctx context.Context, hasSwept bool) bool {
	if hasSwept && k.store.isEmpty() {
		select {
		case <-k.wake:
		case <-time.After(timing.OnGrid(idleEvery)):
		case <-ctx.Done():
		}
	}
	return timing.Sleep(ctx, timing.OnGrid(repairEvery))
}

// close waits for the work in the background.
func (k *Keeper) close() {
	k.mu.Lock()
	k.closed = true
	k.mu.Unlock()
	k.work.Wait()
}

// bootsOf returns the boots of the nodes that count as holders. A node that has announced a restart still does.
func bootsOf(w *world.World) map[api.NodeID]string {
	boots := map[api.NodeID]string{}
	for id, node := range w.Nodes {
		if node.Alive || node.Restarting {
			boots[id] = node.Boot
		}
	}
	return boots
}

// forgetAll forgets where the copies are. The next repair finds that out again.
func (k *Keeper) forgetAll() {
	k.mu.Lock()
	defer k.mu.Unlock()
	maps.DeleteFunc(k.captured, func(_ ID, until time.Time) bool { return time.Now().After(until) })
	maps.DeleteFunc(k.placements, func(_ ID, p *placement) bool { return p.pending == 0 })
	k.planAt(time.Now())
}

// announceLoss tells the other nodes that this one has lost copies. A node that misses this notices it at its next recheck.
func (k *Keeper) announceLoss() {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, node := range k.state.AliveIDs() {
		k.spawn(func(ctx context.Context) {
			_, _ = rpc.OfferLogCopies.Call(ctx, k.state.RPC, node, rpc.LogCopiesRequest{HasLostCopies: true})
		})
	}
}

// captureMissing copies the output of this node's finished tasks that have no copy here, as after a failure of the engine or the disk.
func (k *Keeper) captureMissing(w *world.World) {
	containers := k.state.Listing().Containers
	for i := range containers {
		container := &containers[i]
		if container.State != runtime.Exited || !w.Job(container.Labels.Job).CopiesOutput() {
			continue
		}

		task := w.AssignmentOf(container.Key())
		if !hasResult(task) || task.Owner() != k.state.ID || task.ContainerID != container.ID {
			continue
		}

		id := k.idOf(container)
		_, isStored := k.store.find(id)
		if !isStored && !k.wasCaptured(id) && !isObsolete(w, id, w.Now) {
			k.beginCapture(*container, k.fetchOrRecord)
		}
	}
}

func (k *Keeper) wasCaptured(id ID) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return time.Now().Before(k.captured[id])
}

// deleteObsolete deletes the copies that nobody can ask for any more.
func (k *Keeper) deleteObsolete(w *world.World) {
	for id, info := range k.store.all() {
		if !isObsolete(w, id, info.storedAt) {
			continue
		}

		k.store.remove(id)
		k.mu.Lock()
		delete(k.placements, id)
		delete(k.captured, id)
		k.mu.Unlock()
	}
}

// repair offers the copies that lack holders, given the boots of the nodes at the last repair and now.
func (k *Keeper) repair(before, now map[api.NodeID]string) {
	k.mu.Lock()
	maps.DeleteFunc(k.incoming, func(_ ID, parts *incomingCopy) bool { return time.Since(parts.grownAt) > incomingTimeout })
	losers := k.losers
	isNeeded := !k.nextPlan.IsZero() && time.Now().After(k.nextPlan) || len(losers) > 0 || !maps.Equal(before, now)
	if isNeeded {
		k.nextPlan = time.Time{}
		k.losers = nil
	}
	k.mu.Unlock()
	if !isNeeded {
		return
	}

	mayHaveLost := func(node api.NodeID) bool {
		boot, isPresent := now[node]
		earlierBoot, wasPresent := before[node]
		return !isPresent || wasPresent && boot != earlierBoot || slices.Contains(losers, node)
	}
	stored := k.store.all()

	k.mu.Lock()
	defer k.mu.Unlock()
	for id, info := range stored {
		p := k.placements[id]
		if p == nil {
			p = &placement{id: id, info: info}
			k.placements[id] = p
		}

		// A lost holder may have died before it sent the copy to the others that it had named.
		if slices.ContainsFunc(p.holders, mayHaveLost) {
			p.holders = nil
		}
		k.place(p)
	}
}
