package bidding

import "cmp"

// This file ranks nodes without asking them, for predictions that are too many to hold dry auctions for.

// A Prediction is a node's expected offer for one task.
type Prediction struct {
	Standing Standing
	score    float64 // the weighted sum of the terms that the table shows
}

// Predict returns the offer that the candidate would make for one task of the call, which must fit. The nodes are taken to
// be alike in what only they know: images, volumes, GPUs in use, starts and failures.
func (c *Candidate) Predict(call *Call) Prediction {
	input := c.fitnessInput(call)
	fit := call.Weights.of(fitTerm, fitWeight) * input.fit()
	balance := call.Weights.of(balanceTerm, balanceWeight) * input.balance()
	siblings := call.Weights.of(siblingsTerm, siblingsWeight*input.spread()) * input.siblingsValue()
	zone := call.Weights.of(zoneTerm, zoneWeight*input.spread()) * input.zoneValue()

	spreading := siblings + zone
	return Prediction{
		Standing: c.estimateStanding(call, call.Spread()),
		score:    fit + balance + spreading,
	}
}

// Compare returns a negative number if this offer would beat the other, a positive number if it would lose, and 0 for a tie.
func (p Prediction) Compare(other Prediction) int {
	return cmp.Or(p.Standing.Compare(other.Standing), cmp.Compare(other.score, p.score))
}

// fitnessInput returns what gossip shows of the inputs for the candidate's first score.
func (c *Candidate) fitnessInput(call *Call) fitnessInput {
	reserved := c.Capacity.Sub(c.Free)
	input := fitnessInput{
		job:      &call.Job,
		capacity: c.Capacity,
		used:     reserved.Add(call.Job.Resources),
		siblings: call.Siblings[c.ID],
		zone:     c.Zone,
		zones:    call.Zones,
	}
	if call.TaskSize > 0 {
		input.unreserved = c.Use.total() + call.memoryOverReservation()
		input.busyCPUs = c.Use.CPUs
	}
	return input
}
