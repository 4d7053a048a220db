package bidding

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// This file lets a dry auction build on earlier ones: each node bids as if their results had been carried out.

// An Assumption is what earlier dry auctions would have changed on one node.
type Assumption struct {
	Stopped  []AssumedClaim `json:"stopped,omitempty"`
	Started  []AssumedClaim `json:"started,omitempty"`
	Unsized  int            `json:"unsized,omitempty"`   // how many of the started tasks count towards [Use.Unsized]
	HasImage bool           `json:"has_image,omitempty"` // a started task has pulled the job's image
}

// An AssumedClaim is the [Claim] of a task in an [Assumption].
type AssumedClaim struct {
	Job         string        `json:"job"`
	Incarnation int64         `json:"life"`
	Slot        int           `json:"slot"`
	Resources   api.Resources `json:"resources"`
	Ports       []api.Port    `json:"ports,omitempty"`
	Apart       bool          `json:"apart,omitempty"` // the auctioned job must stay apart from this task
}

// Free returns the node's unreserved resources under the assumption, given those that it has now.
func (a *Assumption) Free(free api.Resources) api.Resources {
	for _, task := range a.Stopped {
		free = free.Add(task.Resources)
	}
	for _, task := range a.Started {
		free = free.Sub(task.Resources)
	}
	return nonNegative(free)
}

// stops reports whether the claim's task is assumed to have stopped.
func (a *Assumption) stops(claim Claim) bool {
	return slices.ContainsFunc(a.Stopped, func(task AssumedClaim) bool { return task.Job == claim.Job && task.Slot == claim.Slot })
}

// assuming returns the node's state under the assumption.
func (b Bidder) assuming(a *Assumption) Bidder {
	for _, task := range a.Stopped {
		b.Ledger = b.Ledger.Without(task.Job, task.Incarnation, task.Slot)
	}
	for _, task := range a.Started {
		claim := Claim{Job: task.Job, Incarnation: task.Incarnation, Slot: task.Slot, Epoch: MaxEpoch}
		claim.Resources = task.Resources
		claim.Ports = task.Ports
		b.Ledger = b.Ledger.With(claim)
		b.Apart = b.Apart.assuming(task)
	}
	b.Use.Unsized += max(0, a.Unsized)
	b.HasImage = b.HasImage || a.HasImage

	// A stopped task cannot free its capacity a second time.
	allVictims := b.victims
	b.Victims = func() []Victim {
		return slices.DeleteFunc(slices.Clone(allVictims()), func(v Victim) bool { return slices.ContainsFunc(v.Tasks, a.stops) })
	}
	return b
}

// callTo returns the message that asks a node for its bid.
func (a *Auction) callTo(node api.NodeID) Effect {
	assumed := a.lot.Assumed[node]
	if assumed == nil {
		return Effect{To: node, Call: &a.lot.Call}
	}

	call := a.lot.Call
	call.Assumed = assumed
	return Effect{To: node, Call: &call}
}
