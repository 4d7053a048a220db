package core

// This file delays the next attempt to move a running task, after an auction has failed.

import (
	"time"

	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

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
