package core

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Phase holds whether this node is starting, ready, draining or leaving. Most parts read it, so it is separate from the
// parts that change it: [Membership], [CloneCheck], [Freshness] and [Departure].
type Phase struct {
	*basis

	notReady    *reason.Reason // why the node does not act yet; nil once it does
	activeSince time.Time      // when the node began to act, or went on after a stall
	leaving     bool           // a user has told the node to leave the cluster
}

// CheckReady returns nil if this node is ready, and otherwise an error that explains why it is not.
func (p *Phase) CheckReady() error { return world.NotReadyError(p.cfg.Name, p.notReady) }

// isOperating reports whether the node is ready to schedule, bid and run tasks. A ready node stays ready, unless it turns
// out to be a clone.
func (p *Phase) isOperating() bool { return p.notReady == nil }

// state returns the state that this node gossips about itself.
func (p *Phase) state() string {
	member := p.index.Members[p.cfg.ID]
	switch {
	case !p.isOperating():
		return world.StateStarting
	case p.leaving:
		return world.StateLeaving
	case member != nil && member.Draining:
		return world.StateDraining
	}
	return world.StateReady
}

// Started returns when this boot of the agent began.
func (p *Phase) Started() time.Time { return p.cfg.Started }

// drainExpired reports whether the deadline of this node's drain has passed.
func (p *Phase) drainExpired(now time.Time) bool {
	self := p.index.Members[p.cfg.ID]
	return self != nil && self.Draining && deadlineReached(self.DrainDeadline, now)
}
