package bidding

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// maxPreemptions limits the preemption offers in one bid. Any further slots wait for the next auction.
const maxPreemptions = 64

// Preemption is a node's offer to run one more instance by stopping other tasks, the victims. The node chooses the victims again when
// it receives the award.
type Preemption struct {
	Score    float64 `json:"score"`
	Stops    int     `json:"stops"`              // the number of victims; 0 if tasks that are already stopping free enough
	Names    string  `json:"names,omitempty"`    // the victims' names, for display
	Priority int     `json:"priority,omitempty"` // the highest priority among the victims
	HasData  bool    `json:"has_data,omitempty"` // a victim has data on the node
	IsLast   bool    `json:"is_last,omitempty"`  // a victim is the last task of its service
	Repeats  int     `json:"repeats,omitempty"`  // the highest count of recent preemptions among the victims

	Terms []api.Term `json:"terms,omitempty"` // of the score; only the first maxRecordPreemptions offers have them

	Volumes   float64   `json:"volumes,omitempty"`   // as in [Curve]
	Shortfall api.Bytes `json:"shortfall,omitempty"` // see [Shortfall]; what the tasks use beyond their reservations still counts
}

// PreemptionOf summarizes the cost of stopping the victims. Victims that are already stopping cost nothing. The score is left unset.
func PreemptionOf(victims []Victim) Preemption {
	p := Preemption{Priority: -api.MaxPriority}
	var names []string
	for _, v := range victims {
		if v.Leaving {
			continue
		}
		p.Priority = max(p.Priority, v.Priority)
		p.HasData = p.HasData || v.HasData
		p.IsLast = p.IsLast || v.IsLast
		p.Repeats = max(p.Repeats, v.Repeats)
		for _, t := range v.Tasks {
			names = append(names, api.TaskID{Job: t.Job, Index: t.Slot}.Slot())
		}
	}

	const maxListed = 3
	slices.Sort(names)
	p.Stops = len(names)
	p.Names = strings.Join(names[:min(maxListed, len(names))], ", ")
	if len(names) > maxListed {
		p.Names += fmt.Sprintf(" and %d more", len(names)-maxListed)
	}
	return p
}

// String names the victims for users: "in place of worker.1, worker.4".
func (p Preemption) String() string {
	return "in place of " + cmp.Or(p.Names, "tasks that are stopping")
}

// Compare returns a negative number if this offer is better than the other. It compares the harm to the victims, then the memory
// shortfall, then the score.
func (p Preemption) Compare(other Preemption) int {
	order, _ := p.compareLoss(other)
	return cmp.Or(order, cmp.Compare(other.Score, p.Score))
}

// compareLoss compares two offers like Compare, but ignores their scores. It also returns a clause that tells users why the worse offer
// lost, or "" for a tie.
func (p Preemption) compareLoss(q Preemption) (order int, why string) {
	for _, rule := range []struct {
		order int
		why   string
	}{
		{FalseFirst(p.HasData, q.HasData), "which would stop a task with data"},
		{cmp.Compare(p.Priority, q.Priority), "which would stop a higher-priority task"},
		{FalseFirst(p.IsLast, q.IsLast), "which would stop the last task of a service"},
		{cmp.Compare(p.Repeats, q.Repeats), "which would preempt the same task again"},
		{cmp.Compare(p.Stops, q.Stops), "which would stop more tasks"},
		{cmp.Compare(p.Shortfall, q.Shortfall), shortOfMemory},
	} {
		if rule.order != 0 {
			return rule.order, rule.why
		}
	}
	return 0, ""
}

// lacksOnlyCapacity reports whether nothing but CPU or memory could keep the node from taking the claim, so that preemption would help. The
// last argument is the number of new instances that precede this one. A node never preempts to free a port, or while it withholds
// capacity for a more urgent task.
func (b Bidder) lacksOnlyCapacity(claim Claim, preceding int) bool {
	portTaken := preceding > 0 && len(claim.Ports) > 0
	tooMany := claim.MaxPerNode > 0 && b.Ledger.count(claim)+preceding >= claim.MaxPerNode

	// With the resources cleared, Fits checks only ports and the per-node limit.
	claim.Resources = api.Resources{}
	return !portTaken && !tooMany && len(b.Kept.applicableTo(preceding)) == 0 && b.Ledger.Fits(claim) == nil
}

// victims returns the tasks that the node may preempt for the job.
func (b Bidder) victims() []Victim {
	if b.Victims == nil {
		return nil
	}
	return b.Victims()
}

// preemptions returns offers to run the instances that do not fit into free capacity, by stopping lower-priority tasks. It returns nil
// unless the call allows preemption and capacity is what limited the bid.
func (c bidBuilder) preemptions() (offers []Preemption) {
	if !c.call.MayPreempt || c.bid.Refusal == nil || c.bid.Refusal.Code != CodeNoRoom {
		return nil
	}

	// The receiver is a copy. Clone its slices too, so that scoring leaves the real bid unchanged.
	c.bid.Scores = slices.Clone(c.bid.Scores)
	c.bid.LaterTerms = slices.Clone(c.bid.LaterTerms)

	claim := c.claim(c.call.Slots[0])
	candidates := c.bidder.victims()
	wanted := min(len(c.call.Slots)-len(c.ownOldSlots()), c.instances+maxPreemptions)
	for c.instances < wanted && c.bidder.lacksOnlyCapacity(claim, c.instances) {
		c.used = c.used.Add(claim.Resources)
		chosen, rest, ok := ChooseVictims(c.used.Sub(c.bidder.Ledger.capacity), candidates)
		if !ok {
			break
		}

		candidates = rest
		c.used = c.used.Sub(TotalReserved(chosen...))
		terms := c.addScore()

		p := PreemptionOf(chosen)
		if len(offers) < maxRecordPreemptions {
			p.Terms = terms
		}
		p.Score = c.bid.Scores[c.instances-1]
		p.Volumes = c.bid.volumes()
		p.Shortfall = Shortfall(c.call.Size, c.bidder.Ledger.capacity.Sub(c.used).Add(claim.Resources).Memory-c.bidder.Use.total())
		offers = append(offers, p)
	}
	return offers
}

// decideByPreemption accepts a claim that does not fit, provided that the node can preempt enough tasks for it. Otherwise it returns the
// given refusal.
func decideByPreemption(claim Claim, b Bidder, refusal Verdict) Verdict {
	if !b.lacksOnlyCapacity(claim, 0) {
		return refusal
	}
	chosen, _, ok := ChooseVictims(b.Ledger.used.Add(claim.Resources).Sub(b.Ledger.capacity), b.victims())
	if !ok {
		return refusal
	}
	return Verdict{Accept: true, Victims: chosen}
}

// mayPreemptFor reports whether the bidder has an unused preemption offer that may be used for the slot.
func (b *bidder) mayPreemptFor(s *slotState) bool {
	return s.MayPreempt && b.withdrawn == nil && b.usedPreemptions < len(b.bid.Preemptions) && !slices.Contains(s.Barred, b.ID)
}

// volumesByPreempting returns the largest share of the job's new volumes among the nodes that offer to preempt for the first open slot.
// Checking one slot is enough, because slots with such volumes are auctioned one at a time.
func (a *Auction) volumesByPreempting() (most float64) {
	for _, b := range a.order {
		if b.mayPreemptFor(a.slots[a.open[0]]) {
			most = max(most, b.bid.Preemptions[0].Volumes)
		}
	}
	return most
}

// allocatePreempting matches the open slots that may preempt with the bidders' preemption offers. It prefers nodes that already have
// the job's volumes, then the zone with the fewest instances (if the job is spread over a label), and then the better offer.
func (a *Auction) allocatePreempting() (placed []Placement) {
	zones := a.instancesByZone()
	taken := map[*bidder]int{}
	unusedOffers := func(b *bidder) []Preemption { return b.bid.Preemptions[b.usedPreemptions+taken[b]:] }
	for _, slot := range a.open {
		s := a.slots[slot]
		eligible := slices.DeleteFunc(slices.Clone(a.order), func(b *bidder) bool {
			return !b.mayPreemptFor(s) || len(unusedOffers(b)) == 0
		})
		if len(eligible) == 0 {
			continue
		}

		slices.SortFunc(eligible, func(x, y *bidder) int {
			p, q := unusedOffers(x)[0], unusedOffers(y)[0]
			return cmp.Or(cmp.Compare(q.Volumes, p.Volumes), zones[x.Zone]-zones[y.Zone], p.Compare(q),
				cmp.Compare(tieBreak(a.lot.Seed, x.ID), tieBreak(a.lot.Seed, y.ID)))
		})

		best := eligible[0]
		p := Placement{Slot: slot, Node: best.ID, Score: unusedOffers(best)[0].Score, Preemption: &unusedOffers(best)[0]}
		if len(eligible) > 1 {
			second := unusedOffers(eligible[1])[0]
			p.RunnerUp = eligible[1].ID
			p.RunnerUpScore = second.Score
			p.Outranked = p.Preemption.outranks(second, zones[best.Zone] != zones[eligible[1].Zone])
		}
		placed = append(placed, p)

		taken[best]++
		if zones != nil {
			zones[best.Zone]++
		}
	}
	return placed
}

// outranks explains to users why this offer beat the loser for a reason other than its score. The result is a clause to follow the
// losing node's name, or "". The flag tells whether the two nodes' zones have different instance counts.
func (p Preemption) outranks(loser Preemption, zonesDiffer bool) string {
	switch {
	case p.Volumes != loser.Volumes:
		return lacksVolumes
	case zonesDiffer:
		return "whose zone has more tasks of the job"
	}
	_, why := p.compareLoss(loser)
	return why
}
