package core

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// Ledger accounts for the resources and ports that this node has committed to tasks. It also owns the marks of busy slots, since a start
// takes resources before any container shows them.
type Ledger struct {
	*basis
	table   *Table
	machine *Machine

	busy  map[record.SlotKey]*work // the slots on whose containers flows are working
	cache *ledgerCache             // nil if the resources have to be counted again
}

// ledgerCache is the count of the resources and ports that this node's tasks take. It is made anew when a record of one of them has
// changed or the containers were listed.
type ledgerCache struct {
	ledger   bidding.Ledger
	tasks    int    // attempts in the ledger
	starting int    // how many of these attempts do not run yet
	version  uint64 // Index.Commitments when this was counted
	listings uint64 // Machine.listings then
}

// Committed returns the resources and ports that this node has committed to tasks, and the number of these tasks. It counts the slots that
// the table gives this node, the containers that exist, and the starts under way. Where these differ, the larger counts until the engine
// says that the container is gone.
func (l *Ledger) Committed() (bidding.Ledger, int) {
	if l.cache == nil || l.cache.version != l.index.Commitments || l.cache.listings != l.machine.listings {
		l.cache = l.countLedger()
	}
	return l.cache.ledger, l.cache.tasks
}

// noteAccepted counts the attempt at slot k of j that this node has just accepted, if the cache was up to date before the index took its
// record. An award can have hundreds of slots, and counting everything again after each would take too long.
func (l *Ledger) noteAccepted(j *record.Job, k record.SlotKey) {
	cache := l.cache
	if cache == nil || cache.version != l.index.Commitments-1 {
		return
	}

	cache.ledger = cache.ledger.With(l.claimOf(j, l.index.Slot(k)))
	cache.version = l.index.Commitments
	cache.tasks++
	cache.starting++
}

// countLedger counts from scratch what this node's tasks take.
func (l *Ledger) countLedger() *ledgerCache {
	claims := make([]bidding.Claim, 0, len(l.index.Mine))
	counted := map[record.SlotKey]uint64{} // the epoch of the container that was counted together with the record
	bySlot := action.BySlot(l.machine.listing.Containers)
	starting := 0
	for k, a := range l.index.Mine {
		if e := a.Earlier; e != nil && e.Node == l.cfg.ID && !a.Good() {
			claims = append(claims, l.claimOfEarlier(k, e)...) // it may just be between two starts
		}
		if a.Owner() != l.cfg.ID || a.State.Final() || a.State == record.Awarded {
			continue
		}
		if a.State.Live() && a.State != api.Running && !a.RestartPending() {
			starting++
		}

		j := l.index.Jobs[k.Job]
		if j == nil || j.Incarnation() != k.Incarnation {
			continue
		}

		claim := l.claimOf(j, a)
		if container := action.ContainerOf(a, bySlot[k]); container != nil {
			counted[k] = container.Labels.Epoch
			claim.Resources = claim.Resources.Max(container.Labels.Resources)
			claim.Ports = container.Labels.Ports
		}
		claims = append(claims, claim)
	}

	for _, container := range l.machine.listing.Containers {
		labels := container.Labels
		if container.State == runtime.Exited || counted[container.Key()] == labels.Epoch {
			continue
		}
		claims = append(claims, bidding.Claim{
			Job: labels.Job, Incarnation: labels.Incarnation, Slot: labels.Slot, Epoch: labels.Epoch,
			Resources: labels.Resources, Ports: labels.Ports,
		})
	}

	tasks := len(claims)
	for _, w := range l.busy {
		if w.claim != nil {
			claims = append(claims, *w.claim) // the ledger counts an attempt only once, even if the claims have it already
		}
	}
	return &ledgerCache{bidding.NewLedger(l.cfg.Capacity, claims), tasks, starting, l.index.Commitments, l.machine.listings}
}

// claimOfEarlier returns the resources and ports of the old instance e, which serves slot k until the new one has proved itself, or
// nothing if e cannot be started again.
func (l *Ledger) claimOfEarlier(k record.SlotKey, e *record.Earlier) []bidding.Claim {
	j := l.index.Jobs[k.Job]
	if !j.Wants(k.Slot) || j.Incarnation() != k.Incarnation || j.SpecOf(e.Hash) == nil {
		return nil
	}
	spec := j.SpecOf(e.Hash)
	return []bidding.Claim{
		{Job: k.Job, Incarnation: k.Incarnation, Slot: k.Slot, Epoch: e.Epoch, Resources: spec.Resources, Ports: l.machine.portsHere(spec)},
	}
}

// claimOf returns the resources and ports that the attempt a of this node takes according to its job.
func (l *Ledger) claimOf(j *record.Job, a *record.Assignment) bidding.Claim {
	spec := j.SpecFor(a)
	return bidding.Claim{
		Job: a.Key.Job, Incarnation: a.Key.Incarnation, Slot: a.Key.Slot,
		Epoch: a.Epoch(), Resources: spec.Resources, Ports: l.machine.portsHere(spec),
	}
}

// work marks a slot as busy: flows are working on its containers, and the reconciler leaves them alone meanwhile.
type work struct {
	count int            // how many flows are under way
	claim *bidding.Claim // the resources of a task being started; it may come to run even if the slot is lost meanwhile
}

// worksOn reports whether a flow is working on the containers of a slot.
func (l *Ledger) worksOn(k record.SlotKey) bool { return l.busy[k] != nil }

// busySlots returns a new set of the slots on whose containers flows are working.
func (l *Ledger) busySlots() map[record.SlotKey]bool {
	slots := make(map[record.SlotKey]bool, len(l.busy))
	for k := range l.busy {
		slots[k] = true
	}
	return slots
}

// beginWork marks a slot as busy until the matching endWork, so that the reconciler leaves its containers alone.
func (l *Ledger) beginWork(k record.SlotKey) {
	if l.busy[k] == nil {
		l.busy[k] = &work{}
	}
	l.busy[k].count++
}

// endWork undoes one beginWork.
func (l *Ledger) endWork(k record.SlotKey) {
	if !l.worksOn(k) {
		return
	}

	l.busy[k].count--
	if l.busy[k].count == 0 {
		delete(l.busy, k)
		l.cache = nil
		l.table.slotsStale = l.table.slotsStale || l.index.Slot(k) == nil
	}
}

// noteStart reserves the resources of the task that s starts, until the work on its slot ends.
func (l *Ledger) noteStart(s action.Start) {
	if l.faults.Bug == planted.ForgetsStarts {
		return
	}

	k := s.Key
	if a, j := l.index.Slot(k), l.index.Jobs[k.Job]; a != nil && j != nil {
		claim := l.claimOf(j, a)
		claim.Epoch = s.Epoch
		l.busy[k].claim = &claim
	}
}
