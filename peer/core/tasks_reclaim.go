package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// During a partition, each side replaces the other side's tasks. The replacements have higher epochs, so their records win when the
// partition heals, but the task that ran all along should stay. The original node therefore reclaims the slot: it records a new attempt
// that reuses its existing container. Other nodes see an ordinary attempt and stop the replacement. The node decides this alone, without
// waiting for any other node.
//
// The original is the attempt whose node has owned the slot since the lower epoch (see [record.Assignment.OwnedSinceEpoch]). The
// new record keeps that epoch, so the replacement's node does not reclaim the slot in turn.

// Other nodes may consider a node dead even though its records reach them, and keep replacing its tasks. A node therefore
// reclaims a slot at most reclaimsInARow times. The count resets after reclaimPause, or if the other node has been
// unreachable since.
const (
	reclaimsInARow = 3
	reclaimPause   = time.Minute
)

// reclaims holds the number of consecutive reclaims of a slot, and the time of the last one.
type reclaims struct {
	count int
	at    time.Time
}

// yieldToStarted gives up on reclaiming this node's tasks whose replacements have already started elsewhere. It is called
// after a boot, when the original tasks have been unsupervised and the replacements have been serving. Recent spare
// instances are an exception, because a node whose address changes is unresponsive for a few
// seconds and then boots again with its tasks intact.
func (t *Tasks) yieldToStarted(now time.Time) {
	for key := range t.index.Displaced {
		replacement := t.index.Slot(key)
		if replacement.IsNewSpare(now) {
			continue
		}
		if replacement == nil || !replacement.StartedAt.IsZero() {
			delete(t.index.Displaced, key)
		}
	}
}

// recoverDisplaced runs at startup. It finds healthy local tasks that got a spare on another node while the previous
// agent was stopping, and marks them to be taken back. Their records have been overwritten, so they are rebuilt from the
// containers.
func (t *Tasks) recoverDisplaced(now time.Time) {
	for i := range t.machine.listing.Containers {
		container := &t.machine.listing.Containers[i]
		if container.State != runtime.Running {
			continue
		}

		key := container.Key()
		if t.index.Displaced[key] != nil {
			continue // already marked
		}

		replacement := t.index.Slot(key)
		hasSpareElsewhere := replacement.IsNewSpare(now) && replacement.Owner() != t.cfg.ID
		if !hasSpareElsewhere {
			continue
		}

		original := t.assignmentFromLabels(container)
		original.Health = container.Health
		if original.Good() {
			t.index.Displaced[key] = original
		}
	}
}

// reclaim takes back slots that were reassigned while this node kept running their tasks, for example during a partition.
func (t *Tasks) reclaim(w *world.World, local *reconcile.State) {
	for _, key := range displacedSlots(local) {
		if local.Busy[key] {
			continue // decide at a later tick; the reconciler skips busy slots too
		}

		original := local.Displaced[key]
		replacement := local.Slots[key]
		delete(t.index.Displaced, key) // each displaced attempt is considered only once

		if replacement == nil || !local.WinsOverReplacement(original, replacement) {
			continue
		}
		if !t.isSafeToReclaim(w, local.Jobs.Get(key.Job), original) {
			continue
		}

		flapping := t.outages.noteReplacement(w, replacement)
		if flapping && mayYield(w, local.Jobs.Get(key.Job), original, replacement) {
			t.log.WithField("task", key.String()).Warn("this node keeps losing its connections, so the task stays on its new node")
			continue
		}
		if allowed := t.tryCountReclaim(w, replacement); !allowed {
			continue
		}

		reclaimed := t.reclaimedAssignment(w, original, replacement, local.Now)
		t.table.put(reclaimed.Record, local.Now)

		// Show the new record to the reconciler, and drop the scheduler's cache.
		local.Slots[key] = t.index.Slot(key)
		w.OverNodeLimit = nil
	}
}

// displacedSlots returns, sorted, this node's tasks that have been reassigned to other nodes. Sidecars come last, because
// a sidecar can stay only if the task whose network it shares stays too.
func displacedSlots(local *reconcile.State) []record.SlotKey {
	var owners, sidecars []record.SlotKey
	for key := range local.Displaced {
		job := local.Jobs.Get(key.Job)
		if job != nil && job.Spec.NetworkOf() != "" {
			sidecars = append(sidecars, key)
		} else {
			owners = append(owners, key)
		}
	}

	byRecordKey := func(a, b record.SlotKey) int { return cmp.Compare(a.TableKey(), b.TableKey()) }
	slices.SortFunc(owners, byRecordKey)
	slices.SortFunc(sidecars, byRecordKey)
	return append(owners, sidecars...)
}

// isSafeToReclaim reports whether the slot can be reclaimed without undoing a failover or a move, which would make the task
// continue on outdated data. A node that fails a self-test reclaims nothing.
func (t *Tasks) isSafeToReclaim(w *world.World, job *record.Job, original *record.Assignment) bool {
	return t.machine.tests.whyUnusable(job.Spec.Driver) == "" && w.MayReclaim(job, original)
}

// reclaimedAssignment builds the record with which this node takes a task back from the node that replaced it. The task
// keeps its original container, and a higher attempt number makes the record win.
func (t *Tasks) reclaimedAssignment(
	w *world.World, original, replacement *record.Assignment, now time.Time,
) *record.Assignment {
	next := *original
	next.Stamp = gossip.Stamp{Mid: string(t.cfg.ID), Minor: 1, Writer: string(t.writer)}
	next.SetEpoch(replacement.Epoch()+1, replacement)
	next.OwnedSinceEpoch = original.OwnedSince()
	next.ReusedContainer = original.ContainerID
	next.AcceptedAt = now
	next.EarlierRestarts = original.TotalRestarts()
	next.Restarts = 0
	next.StopFirst = false

	otherNode := w.NameOf(replacement.Owner())
	next.SetAuctionReason(reason.New(reason.RanAllAlong, otherNode))
	next.WinReason = ""
	if !original.NoRestart { // the reason of a finished task describes its exit
		next.SetReason(nil)
	}
	return &next
}

// tryCountReclaim reports whether this node may take a task back from the node that replaced it, and counts the reclaim
// if so. Only a few reclaims in a row are allowed, so that a task does not bounce between nodes.
func (t *Tasks) tryCountReclaim(w *world.World, replacement *record.Assignment) bool {
	isSpare := replacement.AuctionKind == reason.KindSpare
	if isSpare {
		// Spares need no limit: each requires a new period of unresponsiveness, which is already damped.
		return true
	}

	streak := &t.stateOf(replacement.Key).reclaims
	if streak.hasEnded(w, replacement.Owner()) {
		streak.count = 0
	}
	if streak.count >= reclaimsInARow {
		return false
	}

	streak.count++
	streak.at = w.Now
	return true
}

// hasEnded reports whether the last reclaim was at least reclaimPause ago, or the other node has been unreachable since.
func (r *reclaims) hasEnded(w *world.World, otherNode api.NodeID) bool {
	return w.Now.Sub(r.at) >= reclaimPause || w.Node(otherNode).AliveChangedAt.After(r.at)
}
