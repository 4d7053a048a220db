package core

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/flow"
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
