package core

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// committed is what a node has promised. It is counted again when a record about that has changed or the
// containers were listed.
type committed struct {
	ledger   bidding.Ledger
	tasks    int    // attempts in the ledger
	starting int    // of them, those that do not run yet
	promises uint64 // of the index, when this was counted
}

// Ledger returns what this node has promised, and to how many attempts: the slots that its records
// say it has, the containers that exist, and the starts under way. Where these differ, the larger
// counts until the engine says that the container is gone.
func (c *Core) Ledger() (bidding.Ledger, int) {
	if c.committed == nil || c.committed.promises != c.index.Commitments {
		c.committed = c.count()
	}
	return c.committed.ledger, c.committed.tasks
}

// add counts the attempt that was accepted with the last change of the index, if the figures were
// up to date before that change. An award can have hundreds of slots, and counting everything again
// after each would take too long.
func (n *committed) add(claim *bidding.Claim, promises uint64) {
	if n == nil || claim == nil || n.promises != promises-1 {
		return
	}
	n.ledger, n.promises = n.ledger.With(*claim), promises
	n.tasks++
	n.starting++
}

func (c *Core) count() *committed {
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
			claim.Resources, claim.Ports = claim.Resources.Max(h.Labels.Resources), h.Labels.Ports
		}
		claims = append(claims, claim)
	}
	for _, h := range c.listing.Containers {
		l := h.Labels
		if h.State == runtime.Exited || counted[h.Key()] == l.Epoch {
			continue
		}
		claims = append(claims, bidding.Claim{Job: l.Job, Life: l.Life, Slot: l.Slot, Epoch: l.Epoch, Resources: l.Resources, Ports: l.Ports})
	}
	tasks := len(claims)
	for _, m := range c.slots {
		if m.work != nil && m.work.claim != nil {
			claims = append(claims, *m.work.claim) // the ledger counts an attempt only once, even if the claims have it already
		}
	}
	return &committed{bidding.NewLedger(c.cfg.Capacity, claims), tasks, starting, c.index.Commitments}
}

// claimOfEarlier returns what the copy takes that serves slot k until the next one is good, or nothing if it
// cannot be started again.
func (c *Core) claimOfEarlier(k record.SlotKey, e *record.Earlier) []bidding.Claim {
	j := c.index.Jobs[k.Job]
	if !j.Wants(k.Slot) || j.Incarnation() != k.Incarnation || j.SpecOf(e.Hash) == nil {
		return nil
	}
	spec := j.SpecOf(e.Hash)
	return []bidding.Claim{{Job: k.Job, Life: k.Incarnation, Slot: k.Slot, Epoch: e.Epoch, Resources: spec.Resources, Ports: c.portsHere(spec)}}
}

// claimOf returns what an attempt of this node takes by its specification.
func (c *Core) claimOf(j *record.Job, a *record.Assignment) bidding.Claim {
	spec := j.SpecFor(a)
	return bidding.Claim{Job: a.Key.Job, Life: a.Key.Incarnation, Slot: a.Key.Slot, Epoch: a.Epoch(), Resources: spec.Resources, Ports: c.portsHere(spec)}
}
