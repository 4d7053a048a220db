package bidding

import (
	"cmp"
	"slices"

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
	cost := Preemption{Priority: -api.MaxPriority} // start from the lowest priority
	var names []string
	for _, victim := range victims {
		if victim.Stopping {
			continue
		}

		cost.Priority = max(cost.Priority, victim.Priority)
		cost.Repeats = max(cost.Repeats, victim.Repeats)
		cost.HasData = cost.HasData || victim.HasData
		cost.IsLast = cost.IsLast || victim.IsLast
		for _, task := range victim.Tasks {
			id := api.TaskID{Job: task.Job, Index: task.Slot}
			names = append(names, id.Slot())
		}
	}

	const maxListed = 3
	slices.Sort(names)
	cost.Stops = len(names)
	cost.Names = joinNames(names, maxListed)
	return cost
}

// String names the victims for users: "in place of worker.1, worker.4".
func (p Preemption) String() string {
	return "in place of " + cmp.Or(p.Names, "tasks that are stopping")
}

// compareLoss returns a negative number if this offer does less harm than the other, and a positive number if it does
// more. It also returns a clause that tells users why the worse offer lost, or "" for a tie.
func (p Preemption) compareLoss(other Preemption) (int, string) {
	if order := FalseFirst(p.HasData, other.HasData); order != 0 {
		return order, "which would stop a task with data"
	}
	if order := cmp.Compare(p.Priority, other.Priority); order != 0 {
		return order, "which would stop a higher-priority task"
	}
	if order := FalseFirst(p.IsLast, other.IsLast); order != 0 {
		return order, "which would stop the last task of a service"
	}
	if order := cmp.Compare(p.Repeats, other.Repeats); order != 0 {
		return order, "which would preempt the same task again"
	}
	if order := cmp.Compare(p.Stops, other.Stops); order != 0 {
		return order, "which would stop more tasks"
	}
	if order := cmp.Compare(p.Shortfall, other.Shortfall); order != 0 {
		return order, outrankedClauses[byMemory]
	}
	return 0, ""
}

// lacksOnlyCapacity reports whether the node could run the task if it had more CPU and memory. Only then can preemption
// help. precedingInstances is the number of the job's tasks that the node gets before this one.
func (b Bidder) lacksOnlyCapacity(claim Claim, precedingInstances int) bool {
	// A preceding instance takes the host ports, and a node never preempts to free a port.
	if precedingInstances > 0 && len(claim.Ports) > 0 {
		return false
	}

	tasks := b.Ledger.countSiblings(claim) + precedingInstances
	if claim.isAtNodeLimit(tasks) || b.Ledger.checkTaskCount(precedingInstances) != nil {
		return false
	}
	if b.withholdsCapacity(precedingInstances) {
		return false
	}

	// With the resources cleared, CheckFit checks only the group, ports and the per-node limit.
	claim.Resources = api.Resources{}
	return b.Ledger.CheckFit(claim) == nil
}

// victims returns the tasks that the node may preempt for the job.
func (b Bidder) victims() []Victim {
	if b.Victims == nil {
		return nil
	}
	return b.Victims()
}

// preemptions returns the node's offers to run more tasks by stopping lower-priority ones. It makes none unless the
// auction allows preemption and the node has run out of capacity.
func (c *bidBuilder) preemptions() []Preemption {
	if !c.call.MayPreempt {
		return nil
	}
	limitedByCapacity := c.bid.Refusal != nil && c.bid.Refusal.Code == CodeNoRoom
	if !limitedByCapacity {
		return nil
	}

	// Score on a copy, so that the real bid is unchanged.
	trial := *c
	trial.bid.Scores = slices.Clone(c.bid.Scores)
	trial.bid.LaterTerms = slices.Clone(c.bid.LaterTerms)
	return trial.addByPreempting()
}

// addByPreempting returns an offer for each further task that this node could run by stopping lower-priority tasks.
func (c *bidBuilder) addByPreempting() []Preemption {
	claim := c.claim(c.call.Slots[0]) // all tasks are the same size
	candidates := c.bidder.victims()
	newSlots := len(c.call.Slots) - len(c.ownOldSlots())

	var offers []Preemption
	for c.instances < newSlots && len(offers) < maxPreemptions {
		if !c.bidder.lacksOnlyCapacity(claim, c.instances) {
			break
		}

		shortage := c.used.Add(claim.Resources).Sub(c.bidder.Ledger.capacity)
		victims, spared, ok := ChooseVictims(shortage, candidates)
		if !ok {
			break
		}
		candidates = spared

		preemption := c.addInPlaceOf(victims)
		if len(offers) >= maxRecordPreemptions {
			preemption.Terms = nil // the auction record would not keep them
		}
		offers = append(offers, preemption)
	}
	return offers
}

// addInPlaceOf scores one more instance as if the victims were stopped, and returns the resulting offer.
func (c *bidBuilder) addInPlaceOf(victims []Victim) Preemption {
	usedAfterStop := c.used.Sub(TotalReserved(victims...))
	freeAfterStop := c.bidder.Ledger.capacity.Sub(usedAfterStop)
	spareMemory := freeAfterStop.Memory - c.bidder.Use.total()

	c.used = usedAfterStop.Add(c.call.Job.Resources)
	terms := c.addScore()

	preemption := PreemptionOf(victims)
	preemption.Terms = terms
	preemption.Score = c.lastScore()
	preemption.Volumes = c.bid.volumeShare()
	preemption.Shortfall = Shortfall(c.call.TaskSize, spareMemory)
	return preemption
}

// victimsFor chooses the tasks to preempt so that the claim fits. It returns false if preemption cannot make it fit.
func (b Bidder) victimsFor(claim Claim) ([]Victim, bool) {
	const precedingInstances = 0 // slots that were accepted earlier are already in the ledger
	if !b.lacksOnlyCapacity(claim, precedingInstances) {
		return nil, false
	}

	shortage := b.Ledger.used.Add(claim.Resources).Sub(b.Ledger.capacity)
	victims, _, ok := ChooseVictims(shortage, b.victims())
	return victims, ok
}

// mayPreemptFor reports whether the bidder has an unused preemption offer that may be used for the slot.
func (b *bidder) mayPreemptFor(slot *slotState) bool {
	if !slot.MayPreempt {
		return false
	}
	if b.exclusion != nil || slices.Contains(slot.Barred, b.ID) {
		return false
	}
	return b.usedPreemptions < len(b.bid.Preemptions)
}

// maxPreemptorVolumeShare looks at the nodes that offer to stop other tasks for this job. It returns the largest fraction
// of the job's new volumes that one of them already has.
func (a *Auction) maxPreemptorVolumeShare() float64 {
	// Checking one slot is enough, because slots with such volumes are auctioned one at a time.
	slot := a.slots[a.openSlots[0]]

	largest := 0.0
	for _, node := range a.bidderList {
		if node.mayPreemptFor(slot) {
			largest = max(largest, node.bid.Preemptions[0].Volumes)
		}
	}
	return largest
}

// preemptor is a bidder together with its next unused preemption offer.
type preemptor struct {
	node     *bidder
	offer    *Preemption
	standing Standing
}

// allocatePreempting places the remaining tasks on nodes that offer to stop lower-priority tasks for them. Each task gets
// the best offer that is left, if any.
func (a *Auction) allocatePreempting() []Placement {
	spread := a.spread()
	wins := map[*bidder]int{}

	var placed []Placement
	for _, slot := range a.openSlots {
		ranked := a.rankPreemptors(a.slots[slot], wins, spread)
		if len(ranked) == 0 {
			continue
		}

		winner := ranked[0]
		placement := Placement{Slot: slot, Node: winner.node.ID, Score: winner.offer.Score, Preemption: winner.offer}
		if len(ranked) > 1 {
			runnerUp := ranked[1]
			placement.RunnerUp = runnerUp.node.ID
			placement.RunnerUpScore = runnerUp.offer.Score
			_, placement.Outranked = winner.offer.Rank(winner.standing, *runnerUp.offer, runnerUp.standing)
		}
		placed = append(placed, placement)

		wins[winner.node]++
		spread.add(winner.node.ID, winner.node.Zone)
	}
	return placed
}

// rankPreemptors returns the nodes that offer to stop other tasks for this one, best first. pendingWins counts the offers
// of each node that the caller has already picked.
func (a *Auction) rankPreemptors(slot *slotState, pendingWins map[*bidder]int, spread Spread) []preemptor {
	var ranked []preemptor
	for _, node := range a.bidderList {
		if !node.mayPreemptFor(slot) {
			continue
		}

		used := node.usedPreemptions + pendingWins[node]
		unused := node.bid.Preemptions[used:]
		if len(unused) > 0 {
			standing := spread.count(Standing{Volumes: unused[0].Volumes, NoNetwork: node.NoNetwork}, node.ID, node.Zone)
			ranked = append(ranked, preemptor{node: node, offer: &unused[0], standing: standing})
		}
	}

	slices.SortFunc(ranked, a.comparePreemptors)
	return ranked
}

// comparePreemptors puts the better offer first, and orders equal ones at random.
func (a *Auction) comparePreemptors(x, y preemptor) int {
	order, _ := x.offer.Rank(x.standing, *y.offer, y.standing)
	return cmp.Or(order, cmp.Compare(tieBreak(a.lot.Seed, x.node.ID), tieBreak(a.lot.Seed, y.node.ID)))
}

// Rank returns a negative number if this offer, from a node with the standing own, is better than the other. It also
// returns a clause for [api.SheetRow.Outranked]. The order is that of [Standing.Compare], with the harm to the victims in
// place of the memory shortfall: no task is stopped merely to keep replicas apart.
func (p Preemption) Rank(own Standing, other Preemption, others Standing) (int, string) {
	beforeHarm := func(s Standing) Standing {
		return Standing{Volumes: s.Volumes, NoNetwork: s.NoNetwork, LabelTasks: s.LabelTasks}
	}
	if order, by := beforeHarm(own).decide(beforeHarm(others)); order != 0 {
		return order, outrankedClauses[by]
	}
	if order, clause := p.compareLoss(other); order != 0 {
		return order, clause
	}

	order, by := own.decide(others)
	return cmp.Or(order, cmp.Compare(other.Score, p.Score)), outrankedClauses[by]
}
