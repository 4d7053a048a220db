package core

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// During a partition, each side replaces the other side's tasks. The replacements have higher epochs, so their records win when the
// partition heals, but the task that ran all along should stay. The original node therefore reclaims the slot: it records a new attempt
// that reuses its existing container. Other nodes, including older releases, see an ordinary attempt and stop the replacement. The node
// decides this alone, without waiting for any other node.
//
// The original is the attempt whose node has owned the slot since the lower epoch (see [record.Assignment.Since]). The new record keeps
// that epoch, so the replacement's node does not reclaim the slot in turn.

// Other nodes may consider a node dead even though its records reach them, and keep replacing its tasks. A node therefore reclaims a
// slot at most reclaimsInARow times. The count resets after reclaimPause, or if the other node has been unreachable since.
const (
	reclaimsInARow = 3
	reclaimPause   = time.Minute
)

// reclaims holds the number of consecutive reclaims of a slot, and the time of the last one.
type reclaims struct {
	count int
	at    time.Time
}

// yieldToStarted gives up on reclaiming this node's tasks whose replacements have already started elsewhere. It is called after a boot,
// when the original tasks have been unsupervised and the replacements have been serving. Recent spare instances are an exception.
func (t *Tasks) yieldToStarted(now time.Time) {
	maps.DeleteFunc(t.index.Displaced, func(k record.SlotKey, _ *record.Assignment) bool {
		replacement := t.index.Slot(k)
		return replacement == nil || !replacement.StartedAt.IsZero() && !isNewSpare(replacement, now)
	})
}

// isNewSpare reports whether the assignment, which may be nil, is a spare instance that was accepted in the last minute for an
// unresponsive node. Such a spare yields to the original task even after a boot, because a node whose address changes is unresponsive
// for a few seconds and then boots again with its tasks intact.
func isNewSpare(a *record.Assignment, now time.Time) bool {
	return a != nil && a.AuctionKind == reason.KindSpare && now.Sub(a.AcceptedAt) < time.Minute
}

// recallDisplaced finds healthy local tasks whose slots went to spare instances while the previous agent was stopping, and marks them
// for reclaiming. Their records have been overwritten, so they are rebuilt from the containers.
func (t *Tasks) recallDisplaced(now time.Time) {
	for i := range t.machine.listing.Containers {
		container := &t.machine.listing.Containers[i]
		k := container.Key()
		replacement := t.index.Slot(k)
		if container.State != runtime.Running || t.index.Displaced[k] != nil ||
			!isNewSpare(replacement, now) || replacement.Owner() == t.cfg.ID {
			continue
		}

		original := t.attemptOf(container)
		original.Health = container.Health
		if original.Good() {
			t.index.Displaced[k] = original
		}
	}
}

// reclaim takes back slots that were reassigned while this node kept running their tasks, for example during a partition. Each
// displaced attempt is considered once. If its task should stay, reclaim writes a record with a higher epoch that reuses the container,
// and adds that record to the reconciler's state.
func (t *Tasks) reclaim(w *world.World, local *reconcile.State) {
	sortGroup := func(k record.SlotKey) int { // a sidecar stays only if its network owner does, so owners come first
		if j := local.Jobs[k.Job]; j != nil && j.Spec.NetworkOf() != "" {
			return 1
		}
		return 0
	}

	ownersFirst := func(a, b record.SlotKey) int {
		return cmp.Or(sortGroup(a)-sortGroup(b), cmp.Compare(a.Record(), b.Record()))
	}

	for _, k := range slices.SortedFunc(maps.Keys(local.Displaced), ownersFirst) {
		if local.Busy[k] {
			continue // decide at a later tick; the reconciler skips busy slots too
		}

		original, replacement := local.Displaced[k], local.Slots[k]
		delete(t.index.Displaced, k)
		if replacement == nil || !local.WinsOverReplacement(original, replacement) {
			continue
		}

		// Reclaiming must not undo a failover or a move: the task would continue on outdated data. Only the simulator sets the planted
		// bug.
		if t.faults.Bug != planted.ReclaimsAnySlot && !w.MayReclaim(local.Jobs[k.Job], original) {
			continue
		}
		if !t.countReclaim(w, replacement) {
			continue
		}

		a := *original
		a.Stamp = gossip.Stamp{Major: replacement.Epoch() + 1, Mid: string(t.cfg.ID), Minor: 1, Writer: string(t.writer)}
		a.Since = original.OwnedSince()
		a.ReusedContainer = original.ContainerID
		a.AcceptedAt = local.Now
		a.Restarts = 0
		a.StopFirst = false
		a.SetAuctionReason(reason.New(reason.RanAllAlong, w.NameOf(replacement.Owner())))
		a.SetReason(nil)
		a.WinReason = ""
		t.table.put(a.Record, local.Now)
		local.Slots[k], w.Surpluses = t.index.Slot(k), nil
	}
}

// countReclaim limits how often in a row this node takes a slot back from a replacement. It reports whether another reclaim is allowed,
// and counts it if so.
func (t *Tasks) countReclaim(w *world.World, replacement *record.Assignment) bool {
	if replacement.AuctionKind == reason.KindSpare {
		// Spare instances need no limit: each requires a new period of unresponsiveness, which is already damped. Only the simulator
		// sets the planted bug.
		return w.Bug != planted.YieldsToSpares
	}

	state := t.stateOf(replacement.Key)
	if w.Now.Sub(state.reclaims.at) >= reclaimPause || w.Node(replacement.Owner()).Since.After(state.reclaims.at) {
		state.reclaims.count = 0
	}
	if state.reclaims.count >= reclaimsInARow {
		return false
	}
	state.reclaims = reclaims{state.reclaims.count + 1, w.Now}
	return true
}
