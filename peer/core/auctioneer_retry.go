package core

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// capacityRetry is the retry interval for a slot that found no capacity, while gossip shows a node with enough.
const capacityRetry = 5 * time.Second

// propagationTime is how long a record may take to reach all nodes, allowing for one or two syncs.
const propagationTime = 5 * time.Second

// EndAuction records the result of an auction started by [Auctioneer.BeginAuction], and schedules retries for the
// unplaced slots. If tasks must stop before their slots can move, it returns a flow that asks their nodes to stop them.
// Otherwise it returns nil.
func (au *Auctioneer) EndAuction(auction action.Auction, auctionID string, result bidding.Result, now time.Time) *flow.Flow {
	releases := au.releaseRequests(auction, result, now)
	au.markAuctionDone(auction.Job)
	au.retireUncertainEpochs(auction, result)

	if auction.To != "" && !auction.Move {
		// If the node has refused the worker that was stopped for it, an open auction follows at once.
		au.writableMemory(auctionSlotKey(auction, auction.Slots[0])).Release.To = ""
		return nil
	}
	if auction.To != "" {
		au.endRebalancing(auction, result, now)
		return au.releaseFlow(releases)
	}
	if auction.Spare {
		// A spare is needed only until the task's node returns or counts as dead, or an update ends. So a spare that found no node is
		// not queued, and does not count as a failed move.
		au.pauseSpares(auction, now)
		return nil
	}

	job := au.index.Job(auction.Job)
	if auction.Move {
		for _, unplaced := range result.Unplaced {
			if unplaced.Refused(bidding.CodeWithdrawn) {
				continue // the task has moved, and only the winner's response is missing
			}

			key := auctionSlotKey(auction, unplaced.Slot)
			au.noteFailedMove(key, auction.Reason, withRelevantRefusals(job, unplaced), now)
		}
	} else {
		au.retryUnplaced(auction, auctionID, result, now)
		au.pauseForRival(job, result, now)
	}
	au.noteExpectedCapacity(job, result.Unplaced, now)
	return au.releaseFlow(releases)
}

// retireUncertainEpochs remembers the attempt numbers (epochs) that an auction handed out but that no local record shows.
// A task may be running under such a number, so later auctions must not reuse it.
func (au *Auctioneer) retireUncertainEpochs(auction action.Auction, result bidding.Result) {
	// An unanswered award may have been accepted.
	for _, award := range result.Unanswered {
		memory := au.writableMemory(auctionSlotKey(auction, award.Slot))
		memory.UnansweredEpoch = max(memory.UnansweredEpoch, award.Epoch)
	}

	// If the record of an accepted award is missing here, the node may have failed and lost it.
	for _, placed := range result.Placed {
		key := auctionSlotKey(auction, placed.Slot)
		assignment := au.index.Slot(key)
		if assignment == nil || assignment.Epoch() < placed.Epoch {
			memory := au.writableMemory(key)
			memory.UnansweredEpoch = max(memory.UnansweredEpoch, placed.Epoch)
		}
	}
}

// retryUnplaced schedules another auction for each task that no node accepted.
func (au *Auctioneer) retryUnplaced(auction action.Auction, auctionID string, result bidding.Result, now time.Time) {
	job := au.index.Job(auction.Job)
	waitsForUnreachable := job != nil && au.view(now).IsFrozen(job, 0)

	unanswered := map[int]bool{}
	for _, award := range result.Unanswered {
		unanswered[award.Slot] = true
	}

	for _, slot := range result.Unplaced {
		vacancy := au.writableMemory(auctionSlotKey(auction, slot.Slot)).Vacancy
		if vacancy == nil {
			continue // the task has found a node in the meantime
		}

		unplaced := withRelevantRefusals(job, slot)
		scheduleRetry(vacancy, unplaced, auctionID, au.cfg.Random(), now)

		// If another node may have accepted the slot, also wait for its record to arrive.
		if waitsForUnreachable && unanswered[slot.Slot] {
			vacancy.AwaitRecordUntil = now.Add(propagationTime)
		}

		if au.cfg.Retried != nil {
			au.cfg.Retried(auction.Job)
		}
	}
}

// pauseForRival pauses all waiting tasks of the job if a bidder has named a rival auctioneer, which may have placed any of them.
// The job may be nil.
func (au *Auctioneer) pauseForRival(job *record.Job, result bidding.Result, now time.Time) {
	pause, why := result.RivalPause()
	if pause == 0 || job == nil {
		return
	}

	// A rival that is alive may still be sending awards.
	w := au.view(now)
	if w.Coordinator(job) != w.Self {
		pause = bidding.RivalWindow
	}

	until := now.Add(pause)
	for slot := range w.DesiredSlots(job) {
		if known := w.VacancyOf(job.Slot(slot)); known == nil || known.AwaitRecordUntil.After(until) {
			continue
		}

		vacancy := au.writableMemory(job.Slot(slot)).Vacancy
		vacancy.AwaitRecordUntil = until
		vacancy.RetryAt = until // a backoff would leave the offered capacity idle
		vacancy.WhyPaused = why
	}
}

// sparePause is the least time between two auctions of a spare for one slot.
const sparePause = 2 * time.Second

// pauseSpares delays the next auction of a spare for each of the auction's slots. A spare is a second instance of a task whose node has
// stopped responding.
func (au *Auctioneer) pauseSpares(auction action.Auction, now time.Time) {
	for _, slot := range auction.Slots {
		memory := au.writableMemory(auctionSlotKey(auction, slot))
		memory.SpareRetryAt = now.Add(sparePause)
	}
}

// scheduleRetry records why an auction found no node for a task, and sets the time of the next auction. The jitter is a
// random number in [0,1).
func scheduleRetry(vacancy *world.Vacancy, unplaced bidding.UnplacedSlot, auctionID string, jitter float64, now time.Time) {
	vacancy.Why = unplaced.Why
	vacancy.AwaitsNode = missedNode(unplaced)
	vacancy.AuctionID = auctionID
	vacancy.WaitsForCapacity = waitsForCapacity(unplaced)

	// Forget what the previous auction was waiting for.
	vacancy.FreeingCapacity = false
	vacancy.CapacityRetryAt = time.Time{}
	vacancy.AwaitRecordUntil = time.Time{}
	vacancy.WhyPaused = ""

	// If this node was standing in for the job's coordinator, give the coordinator another chance first.
	vacancy.StepIn = false
	vacancy.Since = now

	// A bidder that still sees the old node alive usually declares it dead within seconds, so the backoff begins only after those.
	const maxQuickTries, quickDelay = 10, 500 * time.Millisecond
	if unplaced.Refused(bidding.CodeAfterStop) && vacancy.QuickTries < maxQuickTries {
		vacancy.QuickTries++
		vacancy.RetryAt = now.Add(quickDelay)
		return
	}

	vacancy.Tries++
	vacancy.RetryAt = now.Add(auctionBackoff(unplaced, vacancy.Tries, jitter))

	// Look for free capacity sooner. This includes reserved capacity, because gossip does not show when a reservation ends.
	// Nor does it show when another job leaves the anti-affinity group.
	if lacksCapacity(unplaced) || unplaced.Refused(bidding.CodeRoomKept) || unplaced.Refused(bidding.CodeApart) {
		vacancy.CapacityRetryAt = now.Add(capacityRetry)
	}
}

// missedNode reports whether a node missed the auction because it was starting or did not respond. The
// next auction may succeed, so commands must not report the task as refused yet.
func missedNode(unplaced bidding.UnplacedSlot) bool {
	return unplaced.NodeStarting || unplaced.Refused(codeNotSynced) || unplaced.Refused(bidding.CodeNoAnswer)
}

// auctionBackoff returns the delay before an unplaced slot is auctioned again. The usual backoff is shortened if a refusal
// is expected to end sooner.
func auctionBackoff(unplaced bidding.UnplacedSlot, tries int, jitter float64) time.Duration {
	delay := bidding.Backoff(tries, jitter)
	for _, response := range unplaced.Refusals {
		retryAfter := time.Duration(response.Refusal.After)
		if isShortLivedRefusal(response.Refusal.Code) && retryAfter > 0 {
			delay = min(delay, retryAfter)
		}
	}

	if awaitsFill(unplaced) {
		delay = min(delay, dataPause)
	}
	if unplaced.Refused(bidding.CodeNotPrepared) {
		// The node is retrying the pull, and a successful pull expires after preparedFor.
		delay = min(delay, preparedFor/2)
	}
	return delay
}

// isShortLivedRefusal reports whether a refusal code means that the node is backing off after a failure, is pulling the
// image, or has just joined. Found data can also change at any time, without a new record.
func isShortLivedRefusal(code string) bool {
	return code == bidding.CodeExcluded || code == bidding.CodePreparing || code == codeNotSynced || code == bidding.CodeDataFound
}

// awaitsFill reports whether a node refused the slot because its volume is still waiting to be filled, as during a
// restore. No record has to change when that finishes, so the caller must keep retrying without a growing backoff.
func awaitsFill(unplaced bidding.UnplacedSlot) bool {
	return slices.ContainsFunc(unplaced.Refusals, func(r bidding.NodeRefusal) bool {
		return r.Refusal.Code == bidding.CodeDataLost && r.Refusal.Retry == bidding.RetryAfter
	})
}

// lacksCapacity reports whether the slot is unplaced only because every eligible node lacked capacity. In that case an
// early retry is worthwhile if some node appears to have enough.
func lacksCapacity(unplaced bidding.UnplacedSlot) bool {
	for _, response := range unplaced.Refusals {
		code := response.Refusal.Code
		if code == bidding.CodeNoDriver || code == codeDraining || code == codeCordoned {
			continue // the node is not eligible
		}
		if code != bidding.CodeNoRoom {
			return false
		}
	}
	return unplaced.Refused(bidding.CodeNoRoom)
}

// withRelevantRefusals drops the refusals that do not explain why a task is unplaced. This affects only global jobs: each
// of their tasks belongs to one node, so only that node's refusal matters.
func withRelevantRefusals(job *record.Job, unplaced bidding.UnplacedSlot) bidding.UnplacedSlot {
	if !job.Lifecycle().Global {
		return unplaced
	}

	var relevant []bidding.NodeRefusal
	for _, response := range unplaced.Refusals {
		if api.NodeIndex(response.Node) == unplaced.Slot {
			relevant = append(relevant, response)
		}
	}

	unplaced.Refusals = relevant
	if len(relevant) > 0 {
		unplaced.Why = relevant[0].Refusal.Reason
	}
	return unplaced
}

// findPullingNode returns the first refusal from a node that is still pulling the slot's image.
func findPullingNode(unplaced bidding.UnplacedSlot) (bidding.NodeRefusal, bool) {
	for _, response := range unplaced.Refusals {
		if response.Refusal.Code == bidding.CodePreparing {
			return response, true
		}
	}
	return bidding.NodeRefusal{}, false
}

// firstMoveBackoffStep is the backoff step at which moves start. It lasts two to four seconds.
const firstMoveBackoffStep = 3

// maxMoveBackoff is the maximum backoff between attempts to move a slot. Freed capacity ends the backoff early.
const maxMoveBackoff = time.Minute

// noteFailedMove records that an auction could not move or replace a running task, and schedules the next try.
func (au *Auctioneer) noteFailedMove(key record.SlotKey, why string, unplaced bidding.UnplacedSlot, now time.Time) {
	memory := au.writableMemory(key)
	defaultDelay := bidding.Backoff(firstMoveBackoffStep, au.cfg.Random())
	memory.MoveRetryAt = now.Add(defaultDelay)

	assignment := au.index.Slot(key)
	job := au.index.Job(key.Job)
	if assignment == nil || job == nil {
		return
	}

	// Do not count a failure if a node will accept the slot once the old instance has stopped.
	awaitsStop := unplaced.Refused(bidding.CodeAfterStop)
	if awaitsStop {
		memory.BlockedMove = world.BlockedMove{}
		memory.Release = world.ReleaseRequest{Epoch: assignment.Epoch(), Until: memory.MoveRetryAt, Reason: why}
		if world.RunsAlone(&job.Spec, assignment) {
			memory.Release.To = nodeAwaitingStop(unplaced)
		}
	}

	// The same applies if a node will accept the slot once it has pulled the image.
	if pulling, ok := findPullingNode(unplaced); ok {
		pullDelay := max(time.Duration(pulling.Refusal.After), time.Second)
		progress := au.view(now).NameOf(pulling.Node) + " " + pulling.Refusal.Reason
		memory.MoveRetryAt = now.Add(pullDelay)
		memory.BlockedMove = world.BlockedMove{Epoch: assignment.Epoch(), Hash: job.Hash, Preparation: progress}
		return
	}

	if !assignment.State.Live() || awaitsStop {
		return
	}
	if retries := retryReplacement(au.view(now), memory, assignment, unplaced); !retries {
		au.backOffMove(memory, job, assignment, unplaced, now)
	}
}

// backOffMove records why a task has to stay on its node, and delays the next move by a growing backoff.
func (au *Auctioneer) backOffMove(
	memory *world.SlotMemory, job *record.Job, assignment *record.Assignment, unplaced bidding.UnplacedSlot, now time.Time,
) {
	// Earlier tries count only if they were for the same attempt and the same version of the job.
	earlierTries := 0
	if memory.BlockedMove.Epoch == assignment.Epoch() && memory.BlockedMove.Hash == job.Hash {
		earlierTries = memory.BlockedMove.Tries
	}

	memory.BlockedMove = world.BlockedMove{Epoch: assignment.Epoch(), Hash: job.Hash, Tries: earlierTries + 1}

	// Setting Why makes waiting commands exit. If a node missed the first auction, retry once before setting it.
	// The same goes for another job of the group, which may be moving at the same time.
	mayPass := missedNode(unplaced) || unplaced.Refused(bidding.CodeApart)
	if earlierTries > 0 || !mayPass {
		hint := whyNotPreempting(au.view(now), job, assignment)
		memory.BlockedMove.Why = reason.Join(unplaced.Why, hint.String())
		memory.BlockedMove.LacksImage = unplaced.Refused(bidding.CodeNotPrepared)
	}

	backoff := bidding.Backoff(firstMoveBackoffStep+earlierTries, au.cfg.Random())
	memory.MoveRetryAt = now.Add(min(backoff, maxMoveBackoff))
}

// retryOnFreedCapacity ends the backoff of tasks that are waiting to be placed or moved, if a node may be able to accept
// them now.
func (au *Auctioneer) retryOnFreedCapacity(w *world.World, queue *capacity.Queue) {
	improved := au.trackImprovedNodes(w)
	cache := capacityCache{}
	for key, memory := range au.memory {
		job := au.index.Job(key.Job)
		if job == nil {
			continue
		}

		vacancy := memory.Vacancy
		if vacancy == nil || !w.Now.Before(vacancy.RetryAt) {
			// No placement is backing off, but a move may be.
			if w.Now.Before(memory.MoveRetryAt) && anyMayAccept(w, improved, job, key) {
				au.endBackoff(key, w.Now)
			}
			continue
		}

		if queue.Blocks(key.Job) {
			// A slot that already waits for capacity is retried when its turn comes.
			if !vacancy.WaitsForCapacity && anyMayAccept(w, improved, job, key) {
				au.retryInTurn(key, w.Now)
			}
			continue
		}

		if anyMayAccept(w, improved, job, key) {
			au.endBackoff(key, w.Now)
			continue
		}

		// No node has improved, but the last auction may have come too early. After a short delay, retry if a node appears
		// to have capacity.
		if deadlineReached(vacancy.CapacityRetryAt, w.Now) && cache.anyHasCapacity(w, job, key) {
			au.writableMemory(key).Vacancy.RetryAt = w.Now
		}
	}
}

// capacityCache remembers for one tick whether any node has capacity, by job or by slot.
type capacityCache map[string]bool

// anyHasCapacity reports whether any node appears to have capacity for the slot.
func (cache capacityCache) anyHasCapacity(w *world.World, job *record.Job, key record.SlotKey) bool {
	cacheKey := key.Job
	if job.Lifecycle().Global {
		cacheKey = key.String() // only its own node can take the slot
	}

	if _, known := cache[cacheKey]; !known {
		cache[cacheKey] = capacity.Preemption(w).AnyHasCapacity(job, key)
	}
	return cache[cacheKey]
}

// anyMayAccept reports whether a waiting task may now fit on one of the improved nodes: those that have gained capacity
// or otherwise changed since the last tick.
func anyMayAccept(w *world.World, improved map[*world.Node]world.OfferChange, job *record.Job, key record.SlotKey) bool {
	// Extra capacity helps a slot that is moving, or a vacant slot that is waiting for capacity.
	vacancy := w.VacancyOf(key)
	capacityHelps := vacancy == nil || vacancy.WaitsForCapacity

	for node, change := range improved {
		onlyGainedCapacity := change != world.CapabilitiesChanged
		if onlyGainedCapacity && !capacityHelps {
			continue
		}
		if w.MayTake(node, job, key) {
			return true
		}
	}
	return false
}

// endBackoff lets the slot be placed or moved now.
func (au *Auctioneer) endBackoff(key record.SlotKey, now time.Time) {
	memory := au.writableMemory(key)
	memory.MoveRetryAt = now
	if memory.Vacancy != nil && now.Before(memory.Vacancy.RetryAt) {
		memory.Vacancy.RetryAt = now
	}
}

// retryInTurn marks a vacant slot as waiting for capacity, so that [noteSeat] retries it when its turn in the queue comes.
func (au *Auctioneer) retryInTurn(key record.SlotKey, now time.Time) {
	memory := au.writableMemory(key)
	memory.MoveRetryAt = now
	memory.Vacancy.WaitsForCapacity = true
}

// trackImprovedNodes returns the nodes that may accept more tasks than at the last tick, and how each has changed. It
// remembers every node's state for the next call.
func (au *Auctioneer) trackImprovedNodes(w *world.World) map[*world.Node]world.OfferChange {
	improved := map[*world.Node]world.OfferChange{}
	for id, node := range w.Nodes {
		contact := au.peers.contact(id)
		if !node.Alive {
			contact.Offer = nil
			continue
		}
		next := &world.Offer{TakesTasks: node.TakesTasks(), Free: node.Free, Drivers: node.Drivers, Record: node.Record}
		if change := contact.Offer.Change(next); change != world.NoBetter {
			improved[node] = change
		}
		contact.Offer = next
	}
	return improved
}

// waitsForCapacity reports whether freed capacity could get the slot placed. This is true if a node refused for lack of
// capacity, or if there are no refusals, since nodes that were not asked may accept it.
func waitsForCapacity(unplaced bidding.UnplacedSlot) bool {
	for _, response := range unplaced.Refusals {
		if response.Refusal.Retry == bidding.RetryCapacity {
			return true
		}
	}
	return len(unplaced.Refusals) == 0
}
