package core

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// Ledger accounts for the resources and ports that this node has committed to tasks. It also tracks which slots have an operation in
// progress, because a starting task needs resources before its container exists.
type Ledger struct {
	*basis
	table   *Table
	machine *Machine

	busy  map[record.SlotKey]*work // the slots on whose containers flows are working
	cache *ledgerCache             // nil if the resources have to be counted again
}

// ledgerCache holds the last count of this node's committed resources. It is rebuilt after a task's record changes or the containers
// are listed.
type ledgerCache struct {
	ledger   bidding.Ledger
	tasks    int    // attempts in the ledger
	starting int    // how many of these attempts do not run yet
	version  uint64 // Index.Commitments when this was counted
	listings uint64 // Machine.listings when this was counted
}

// Committed returns the resources and ports that this node has committed to tasks, and the number of tasks. It includes assigned slots,
// existing containers, and starts in progress. If a record and its container disagree, the larger value counts until the engine reports
// the container gone.
func (l *Ledger) Committed() (bidding.Ledger, int) {
	if l.cache == nil || l.cache.version != l.index.Commitments || l.cache.listings != l.machine.listings {
		l.cache = l.countLedger()
	}
	return l.cache.ledger, l.cache.tasks
}

// noteAccepted adds a just accepted slot to the cached ledger. An award can have hundreds of slots, and a full recount after each would
// be too slow.
func (l *Ledger) noteAccepted(j *record.Job, k record.SlotKey) {
	cache := l.cache
	if cache == nil || cache.version != l.index.Commitments-1 {
		// The slot's record is not the only change since the last count, so a full recount is needed.
		return
	}

	cache.ledger = cache.ledger.With(l.claimOf(j, l.index.Slot(k)))
	cache.version = l.index.Commitments
	cache.tasks++
	cache.starting++
}

// countLedger rebuilds the ledger from this node's assignments, its containers, and the starts in progress.
func (l *Ledger) countLedger() *ledgerCache {
	claims := make([]bidding.Claim, 0, len(l.index.Mine))
	counted := map[record.SlotKey]uint64{} // the epoch of the container that was counted together with the record
	bySlot := action.BySlot(l.machine.listing.Containers)
	starting := 0
	for k, a := range l.index.Mine {
		if e := a.Earlier; e != nil && e.Node == l.cfg.ID && !a.Good() {
			claims = append(claims, l.claimOfEarlier(k, e)...) // an old instance keeps its capacity while it restarts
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

	// Add the live containers that no assignment accounts for.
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
			claims = append(claims, *w.claim) // the ledger merges duplicate claims for an attempt
		}
	}
	return &ledgerCache{bidding.NewLedger(l.cfg.Capacity, claims), tasks, starting, l.index.Commitments, l.machine.listings}
}

// claimOfEarlier returns the resources and ports of an old instance that serves a slot until its replacement is ready. It returns nil
// if the instance could not be restarted, because the slot is unwanted or the old spec is unknown.
func (l *Ledger) claimOfEarlier(k record.SlotKey, earlier *record.Earlier) []bidding.Claim {
	j := l.index.Jobs[k.Job]
	if !j.Wants(k.Slot) || j.Incarnation() != k.Incarnation || j.SpecOf(earlier.Hash) == nil {
		return nil
	}
	spec := j.SpecOf(earlier.Hash)
	return []bidding.Claim{
		{
			Job: k.Job, Incarnation: k.Incarnation, Slot: k.Slot, Epoch: earlier.Epoch,
			Resources: spec.Resources, Ports: l.machine.portsHere(spec),
		},
	}
}

// claimOf returns the resources and ports that an assignment needs on this node, according to its job's spec.
func (l *Ledger) claimOf(j *record.Job, a *record.Assignment) bidding.Claim {
	spec := j.SpecFor(a)
	return bidding.Claim{
		Job: a.Key.Job, Incarnation: a.Key.Incarnation, Slot: a.Key.Slot,
		Epoch: a.Epoch(), Resources: spec.Resources, Ports: l.machine.portsHere(spec),
	}
}

// work marks a slot as busy: flows are working on its containers, and the reconciler leaves them alone meanwhile.
type work struct {
	count int            // how many flows are in progress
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

// noteStart reserves resources for a starting task until the work on its slot ends. The slot must already be marked as busy.
func (l *Ledger) noteStart(s action.Start) {
	// Only the simulator sets the planted bug.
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
