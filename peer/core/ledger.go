package core

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// ledgerCache is the count of the resources and ports that this node's tasks take. It is made anew when a record of one of them has
// changed or the containers were listed.
type ledgerCache struct {
	ledger   bidding.Ledger
	tasks    int    // attempts in the ledger
	starting int    // how many of these attempts do not run yet
	version  uint64 // Index.Commitments when this was counted
}

// Ledger returns the resources and ports that this node has committed to tasks, and the number of these tasks. It counts the slots that
// the table gives this node, the containers that exist, and the starts under way. Where these differ, the larger counts until the engine
// says that the container is gone.
func (c *Core) Ledger() (bidding.Ledger, int) {
	if c.ledgerCache == nil || c.ledgerCache.version != c.index.Commitments {
		c.ledgerCache = c.countLedger()
	}
	return c.ledgerCache.ledger, c.ledgerCache.tasks
}

// add counts one newly accepted attempt, if the cache was up to date before the index took its record, which raised Index.Commitments to
// version. An award can have hundreds of slots, and counting everything again after each would take too long.
func (n *ledgerCache) add(claim *bidding.Claim, version uint64) {
	if n == nil || claim == nil || n.version != version-1 {
		return
	}
	n.ledger, n.version = n.ledger.With(*claim), version
	n.tasks++
	n.starting++
}

// countLedger counts from scratch what this node's tasks take.
func (c *Core) countLedger() *ledgerCache {
	claims := make([]bidding.Claim, 0, len(c.index.Mine))
	counted := map[record.SlotKey]uint64{} // the epoch of the container that was counted together with the record
	bySlot := action.BySlot(c.listing.Containers)
	starting := 0
	for k, a := range c.index.Mine {
		if e := a.Earlier; e != nil && e.Node == c.cfg.ID && !a.Good() {
			claims = append(claims, c.claimOfEarlier(k, e)...) // it may just be between two starts
		}
		if a.Owner() != c.cfg.ID || a.State.Final() || a.State == record.Awarded {
			continue
		}
		if a.State.Live() && a.State != api.Running && !a.RestartPending() {
			starting++
		}
		j := c.index.Jobs[k.Job]
		if j == nil || j.Incarnation() != k.Incarnation {
			continue
		}
		claim := c.claimOf(j, a)
		if h := action.ContainerOf(a, bySlot[k]); h != nil {
			counted[k] = h.Labels.Epoch
			claim.Resources = claim.Resources.Max(h.Labels.Resources)
			claim.Ports = h.Labels.Ports
		}
		claims = append(claims, claim)
	}
	for _, h := range c.listing.Containers {
		l := h.Labels
		if h.State == runtime.Exited || counted[h.Key()] == l.Epoch {
			continue
		}
		claims = append(claims, bidding.Claim{
			Job: l.Job, Incarnation: l.Incarnation, Slot: l.Slot, Epoch: l.Epoch, Resources: l.Resources, Ports: l.Ports,
		})
	}
	tasks := len(claims)
	for _, m := range c.slots {
		if m.work != nil && m.work.claim != nil {
			claims = append(claims, *m.work.claim) // the ledger counts an attempt only once, even if the claims have it already
		}
	}
	return &ledgerCache{bidding.NewLedger(c.cfg.Capacity, claims), tasks, starting, c.index.Commitments}
}

// claimOfEarlier returns the resources and ports of the old instance e, which serves slot k until the new one has proved itself, or
// nothing if e cannot be started again.
func (c *Core) claimOfEarlier(k record.SlotKey, e *record.Earlier) []bidding.Claim {
	j := c.index.Jobs[k.Job]
	if !j.Wants(k.Slot) || j.Incarnation() != k.Incarnation || j.SpecOf(e.Hash) == nil {
		return nil
	}
	spec := j.SpecOf(e.Hash)
	return []bidding.Claim{
		{Job: k.Job, Incarnation: k.Incarnation, Slot: k.Slot, Epoch: e.Epoch, Resources: spec.Resources, Ports: c.portsHere(spec)},
	}
}

// claimOf returns the resources and ports that the attempt a of this node takes according to its job.
func (c *Core) claimOf(j *record.Job, a *record.Assignment) bidding.Claim {
	spec := j.SpecFor(a)
	return bidding.Claim{
		Job: a.Key.Job, Incarnation: a.Key.Incarnation, Slot: a.Key.Slot,
		Epoch: a.Epoch(), Resources: spec.Resources, Ports: c.portsHere(spec),
	}
}
