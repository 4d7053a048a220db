package core

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file interprets a node's answer to an award.

// AnswerRecords returns the records in a node's answer to an award. They have to be merged into the table before
// [Auctioneer.Outcomes] is called.
func AnswerRecords(answer bidding.Answer) []gossip.Record {
	var records []gossip.Record
	if job, err := record.Unmarshal(answer.Job); err == nil {
		records = append(records, job)
	}

	for _, slot := range answer.Slots {
		slotRecord, assignment := decodeAnswerSlot(slot)
		if assignment != nil {
			records = append(records, slotRecord)
		}
	}
	return records
}

// decodeAnswerSlot returns the task's record from an auction winner's answer, both raw and decoded. The assignment is nil
// if the record is missing or invalid.
func decodeAnswerSlot(answer bidding.AnswerSlot) (gossip.Record, *record.Assignment) {
	raw, err := record.Unmarshal(answer.Record)
	if err != nil {
		return gossip.Record{}, nil
	}

	assignment, err := record.DecodeAssignment(raw)
	if err != nil {
		assignment = record.UnreadableSlot(raw, err) // a placeholder, or nil
	}
	if assignment == nil || assignment.Key.Slot != answer.Slot {
		return gossip.Record{}, nil
	}
	return raw, assignment
}

// Outcomes interprets a node's response to an award. For each slot, it reports whether the node accepted it, and whether
// the slot still needs a task.
func (au *Auctioneer) Outcomes(
	bidder api.NodeID, award bidding.Award, answer bidding.Answer, now time.Time,
) []bidding.Outcome {
	responses := map[int]bidding.AnswerSlot{}
	for _, response := range answer.Slots {
		responses[response.Slot] = response
	}

	nodes := au.peers.nodes(now)
	job, atMostOnce := au.atMostOnceJob(award)

	outcomes := make([]bidding.Outcome, len(award.Slots))
	for i, awarded := range award.Slots {
		response := responses[awarded.Slot]
		if atMostOnce {
			outcomes[i] = au.atMostOnceOutcome(bidder, job.Slot(awarded.Slot), awarded, response.Refusal)
		} else {
			outcomes[i] = au.outcome(bidder, awarded, response, nodes)
		}
	}
	return append(outcomes, award.Withdrawn...)
}

// outcome determines from the winning bidder's response whether it accepted a task, and whether the task still needs a
// node.
func (au *Auctioneer) outcome(
	bidder api.NodeID, awarded bidding.AwardSlot, response bidding.AnswerSlot, nodes map[api.NodeID]*world.Node,
) bidding.Outcome {
	outcome := bidding.Outcome{
		Slot:     awarded.Slot,
		Refusal:  response.Refusal,
		Spare:    response.Spare,
		Headroom: response.Headroom,
	}
	_, assignment := decodeAnswerSlot(response)
	if assignment == nil {
		return outcome
	}

	// A task that has already failed still counts as accepted, so that the scheduler backs off before the next attempt.
	outcome.Accepted = assignment.Epoch() == awarded.Epoch && assignment.Owner() == bidder
	outcome.Epoch = assignment.Epoch()
	outcome.Unserved = !au.isServed(assignment, nodes[assignment.Owner()])
	return outcome
}

// isServed reports whether the assignment's task has completed, or is assumed to be running on its owner.
func (au *Auctioneer) isServed(assignment *record.Assignment, owner *world.Node) bool {
	if assignment.State == api.Complete {
		return true
	}
	if owner == nil || !assignment.State.Live() {
		return false
	}
	if owner.Up() {
		return true
	}

	// An unreachable member is assumed to be still running a frozen task.
	key := assignment.Key
	job := au.index.Job(key.Job)
	return job != nil && owner.IsMember() && record.IsFrozen(&job.Spec, key.Slot, au.index.VolumesNamed, au.index.Pins[key.PinKey()])
}
