package bidding

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// maxPreemptions is for how many instances one bid offers to stop tasks. Further slots wait for the next auction.
const maxPreemptions = 64

// A Preemption is a node's offer to take one more instance in the room of other tasks. The node chooses them anew when it gets the award.
type Preemption struct {
	Score    float64 `json:"score"`
	Stops    int     `json:"stops"`              // how many tasks it would stop; 0 if those that stop anyway leave enough room
	Names    string  `json:"names,omitempty"`    // of these tasks, for people
	Priority int     `json:"priority,omitempty"` // the highest of these tasks
	HasData  bool    `json:"has_data,omitempty"` // one of them has data on the node
	IsLast   bool    `json:"is_last,omitempty"`  // one of them is the last task of its service
	Repeats  int     `json:"repeats,omitempty"`  // how often one of them has been preempted lately, at most

	Terms []api.Term `json:"terms,omitempty"` // of the score; only the first maxRecordPreemptions offers have them

	Volumes   float64   `json:"volumes,omitempty"`   // as in [Curve]
	Shortfall api.Bytes `json:"shortfall,omitempty"` // see [Shortfall]; what the tasks use beyond their reservations still counts
}

// PreemptionOf sums up what it costs to stop the victims. The result has no score.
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

	const few = 3
	slices.Sort(names)
	p.Stops = len(names)
	p.Names = strings.Join(names[:min(few, len(names))], ", ")
	if len(names) > few {
		p.Names += fmt.Sprintf(" and %d more", len(names)-few)
	}
	return p
}

// String says whose room the instance gets: "in place of worker.1, worker.4".
func (p Preemption) String() string {
	return "in place of " + cmp.Or(p.Names, "tasks that are stopping")
}

// Compare is negative if p is the better offer: by what is lost, then by the memory in use, then by score.
func (p Preemption) Compare(q Preemption) int {
	order, _ := p.compareLoss(q)
	return cmp.Or(order, cmp.Compare(q.Score, p.Score))
}

// compareLoss compares the offers without their scores. It also returns a clause that says why the worse one is worse, or "".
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

// lacksOnlyRoom reports whether capacity is all that keeps b from taking the claim, so that preemption would help. After is the number
// of new instances before this one. A node never preempts for a port, or while it reserves capacity for a task that comes first.
func (b Bidder) lacksOnlyRoom(c Claim, after int) bool {
	portTaken := after > 0 && len(c.Ports) > 0
	tooMany := c.MaxPerNode > 0 && b.Ledger.count(c)+after >= c.MaxPerNode
	c.Resources = api.Resources{}
	return !portTaken && !tooMany && len(b.Kept.against(after)) == 0 && b.Ledger.Fits(c) == nil
}

// victims returns what b may stop for the job.
func (b Bidder) victims() []Victim {
	if b.Victims == nil {
		return nil
	}
	return b.Victims()
}

// preemptions returns the offers for instances beyond those that addBeside has found room for. It scores them on a copy of the builder.
func (c bidBuilder) preemptions() (offers []Preemption) {
	if !c.call.MayPreempt || c.bid.Refusal == nil || c.bid.Refusal.Code != CodeNoRoom {
		return nil
	}

	c.bid.Scores = slices.Clone(c.bid.Scores)
	c.bid.LaterTerms = slices.Clone(c.bid.LaterTerms)

	claim := c.claim(c.call.Slots[0])
	candidates := c.bidder.victims()
	wanted := min(len(c.call.Slots)-len(c.ownOldSlots()), c.instances+maxPreemptions)
	for c.instances < wanted && c.bidder.lacksOnlyRoom(claim, c.instances) {
		c.used = c.used.Add(claim.Resources)
		chosen, rest, ok := ChooseVictims(c.used.Sub(c.bidder.Ledger.capacity), candidates)
		if !ok {
			break
		}

		candidates = rest
		c.used = c.used.Sub(RoomOf(chosen...))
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

// decideByVictims accepts a claim for which b has no room if b can stop enough tasks. Otherwise it returns refused.
func decideByVictims(claim Claim, b Bidder, refused Verdict) Verdict {
	if !b.lacksOnlyRoom(claim, 0) {
		return refused
	}
	chosen, _, ok := ChooseVictims(b.Ledger.used.Add(claim.Resources).Sub(b.Ledger.capacity), b.victims())
	if !ok {
		return refused
	}
	return Verdict{Accept: true, Victims: chosen}
}

// mayPreemptFor reports whether b has an offer left to stop tasks, which counts for the slot.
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

// allocatePreempting places the open slots that may preempt: by existing volumes, then in the zone with the fewest instances if the job is
// spread over a label, and then by the better offer.
func (a *Auction) allocatePreempting() (placed []Placement) {
	zones := a.instancesByZone()
	taken := map[*bidder]int{}
	offers := func(b *bidder) []Preemption { return b.bid.Preemptions[b.usedPreemptions+taken[b]:] }
	for _, slot := range a.open {
		s := a.slots[slot]
		able := slices.DeleteFunc(slices.Clone(a.order), func(b *bidder) bool {
			return !b.mayPreemptFor(s) || len(offers(b)) == 0
		})
		if len(able) == 0 {
			continue
		}

		slices.SortFunc(able, func(x, y *bidder) int {
			p, q := offers(x)[0], offers(y)[0]
			return cmp.Or(cmp.Compare(q.Volumes, p.Volumes), zones[x.Zone]-zones[y.Zone], p.Compare(q),
				cmp.Compare(tieBreak(a.lot.Seed, x.ID), tieBreak(a.lot.Seed, y.ID)))
		})

		best := able[0]
		p := Placement{Slot: slot, Node: best.ID, Score: offers(best)[0].Score, Preemption: &offers(best)[0]}
		if len(able) > 1 {
			second := offers(able[1])[0]
			p.RunnerUp = able[1].ID
			p.RunnerUpScore = second.Score
			p.Outranked = p.Preemption.outranks(second, zones[best.Zone] != zones[able[1].Zone])
		}
		placed = append(placed, p)

		taken[best]++
		if zones != nil {
			zones[best.Zone]++
		}
	}
	return placed
}

// outranks returns a clause that says why q has lost against p whatever their scores, or "". ByZone says that the zones of their nodes
// have different numbers of instances.
func (p Preemption) outranks(q Preemption, byZone bool) string {
	switch {
	case p.Volumes != q.Volumes:
		return lacksVolumes
	case byZone:
		return "whose zone has more tasks of the job"
	}
	_, why := p.compareLoss(q)
	return why
}
