package world

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A slot that found no taker is tried again after a pause, which grows. The pause ends early if a node changes so
// that it may take the slot now. In a large cluster, some task ends or starts all the time, so other changes must
// not end any pause.

// Offer is what a node could do for tasks when this one last looked.
type Offer struct {
	Open    bool // it took new tasks
	Free    api.Resources
	Drivers []string
	Record  *record.Member
}

// OfferChange says what has become of an offer.
type OfferChange int

const (
	NoBetter OfferChange = iota
	moreRoom
	Different // the node is new, takes tasks again, or has other labels or drivers
)

func (o *Offer) Change(next *Offer) OfferChange {
	switch {
	case o == nil, next.Open && !o.Open, next.Record != o.Record, !slices.Equal(next.Drivers, o.Drivers):
		return Different
	case next.Free.CPUs > o.Free.CPUs, next.Free.Memory > o.Free.Memory:
		return moreRoom
	}
	return NoBetter
}

// SomeFits reports whether some node that could take slot k of j seems to have room for it.
func (w *World) SomeFits(j *record.Job, k record.SlotKey) bool {
	for _, n := range w.Nodes {
		if j.Spec.Resources.Fits(n.Free) && w.MayTake(n, j, k) {
			return true
		}
	}
	return false
}

// MayTake reports whether n could take slot k of j as far as gossip says. If it has a copy of the slot, that may have
// to stop first, so n needs no room for both.
func (w *World) MayTake(n *Node, j *record.Job, k record.SlotKey) bool {
	if !n.Alive || !slices.Contains(n.Drivers, j.Spec.Driver) {
		return false
	}
	if a := w.Slots(k); !j.Spec.Resources.Fits(n.Free) && (a == nil || a.Owner() != n.ID && (a.Earlier == nil || a.Earlier.Node != n.ID)) {
		return false
	}
	if h := w.PreferredNodes(j, k); h != nil {
		return slices.Contains(w.Candidates(h), n.ID)
	}
	return n.State == StateReady && !n.Cordoned() && w.Misfit(j, n) == nil && w.LacksReplicas(j, k, n.ID) == nil
}
