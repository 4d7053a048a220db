package bidding

import (
	"net/netip"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// driverRetry is the retry delay for a node whose driver is not working. A hung engine can recover without other nodes noticing.
const driverRetry = 10 * time.Second

// addressRetry is the retry delay for a node that lacks the IP address on which a job publishes a port. A host's addresses can change
// at any time.
const addressRetry = 10 * time.Second

// Bidder is a snapshot of the node state that determines a bid for one job.
type Bidder struct {
	ID             api.NodeID
	Name           string
	Drivers        map[string]string // driver -> "" if it works, or else why not
	Allow          []string          // the privileges that the node's owner grants to tasks
	Addresses      []netip.Addr      // the host's addresses for publishing ports; nil if unknown
	Zone           string            // as in [Call]; "" if it has no such label
	HasImage       bool              // the job's image is here
	HasVolumes     int               // how many of NewVolumes are here
	NewVolumes     int               // the job's named volumes that the cluster does not know yet
	Starting       int               // tasks being pulled or started
	MaxStarts      int               // how many the node starts at once
	GPUs           int               // the number of GPUs available to containers
	UsingGPUs      int               // the number of tasks that use a GPU
	RecentFailures int               // how often the job's current template recently failed on this node
	NotAccepting   *api.Refusal      // why the node accepts no tasks at all, or nil
	Excluded       *api.Refusal      // set while the node refuses the job because its tasks failed here
	// Misfit is why the node is unsuitable for the job, or nil. The node may fail a constraint, the image may not exist for its
	// platform, or another job may publish the same port on every node.
	Misfit       *api.Refusal
	MaxPerNode   int            // how many tasks of the job the node may have; 0 is no limit
	OldInstances map[int]uint64 // by slot: the epoch of the instance that the node runs already
	Taken        map[int]uint64 // as in [Bid]
	Found        []Found        // as in [Bid]
	Ledger       Ledger
	Kept         WithheldCapacity
	Victims      func() []Victim // lists the preemptible tasks; called only when capacity is short; may be nil
	Use          Use
}

// MakeBid computes a node's bid in response to a call. It does not reserve any capacity.
//
// Each score is for one more instance, assuming that the preceding instances have been placed. Scores never increase. If a later
// instance would score higher, as in a job that packs its tasks, it gets the preceding score, because it cannot be placed alone.
//
// The node may already run old instances of some slots. If an old instance has to stop first, to free capacity or because the task must
// not run twice, the slot is scored as if that instance were gone. These scores come last.
func MakeBid(call Call, b Bidder) Bid {
	bid := Bid{
		Wire:      wire.MaxVersion,
		Scores:    []float64{},
		Terms:     []api.Term{},
		Free:      b.Ledger.Free(),
		HasImage:  b.HasImage || call.Job.Image == "",
		StopFirst: []int{},
		Taken:     b.Taken,
		Found:     b.Found,
	}

	bid.Refusal = CheckWire(call.Wire)
	if bid.Refusal != nil {
		return bid
	}
	bid.Refusal = b.whyIneligible(call.Job)
	if bid.Refusal != nil {
		return bid
	}

	// A call without a task size is scored by reservations alone.
	if call.Size > 0 {
		bid.Spare = b.spareMemoryFor(&call)
	} else {
		b.Use = Use{}
	}

	builder := bidBuilder{call: call, bidder: b, bid: bid, used: b.Ledger.Used()}
	builder.addWithoutStopping()
	builder.bid.Contested = builder.instances > 0 && b.Kept.refusal(call.Job.Resources, bid.Free, 1) != nil
	builder.bid.Preemptions = builder.preemptions()
	builder.addStopFirst()
	return builder.bid
}

// whyIneligible returns why the node refuses the job regardless of free capacity, or nil if the node is eligible.
func (b Bidder) whyIneligible(job api.Job) *api.Refusal {
	if b.NotAccepting != nil {
		return b.NotAccepting
	}

	why, has := b.Drivers[job.Driver]
	switch {
	case !has:
		return refuse(CodeNoDriver, RetryNever, "no driver %s", job.Driver)
	case why != "":
		return refuseFor(driverRetry, CodeNoDriver, "driver %s: %s", job.Driver, why)
	}

	if lacks := api.Lacks(job.Access().Needs(), b.Allow); lacks != "" {
		return refuse(CodeNotAllowed, RetryNever, "%s", lacks)
	}
	if b.Misfit != nil {
		return b.Misfit
	}
	if p := b.missingAddress(job.Ports); p != nil {
		return refuseFor(addressRetry, CodeNoAddress, "has no address %s to publish port %d/%s on", p.HostIP, p.Published, transport(*p))
	}
	return b.Excluded
}

// missingAddress returns the first port that would be published on an IP address that the node does not have. It returns nil if there
// is no such port, or if the node's addresses are unknown.
func (b Bidder) missingAddress(ports []api.Port) *api.Port {
	for _, p := range ports {
		if ip, specific := machineAddress(p); specific && b.Addresses != nil && !slices.Contains(b.Addresses, ip) {
			return &p
		}
	}
	return nil
}

// machineAddress returns the host IP on which the port is published. It reports false if the port has no host IP, or an address that
// every host has, such as 127.0.0.1.
func machineAddress(p api.Port) (ip netip.Addr, ok bool) {
	ip, err := netip.ParseAddr(p.HostIP)
	return ip.Unmap(), err == nil && !ip.IsLoopback() && !ip.IsUnspecified()
}

// bidBuilder makes a bid, instance by instance.
type bidBuilder struct {
	call      Call
	bidder    Bidder
	bid       Bid
	used      api.Resources // resources in use, including the instances added so far
	instances int           // how many the bid has scores for so far
}

// addWithoutStopping adds a score for each new instance that fits on the node without stopping anything. If fewer instances fit than the
// call asks for, it records the reason in the bid. All instances are the same size, so it keeps a running total instead of adding them to a
// ledger.
func (c *bidBuilder) addWithoutStopping() {
	wanted := len(c.call.Slots)
	if c.call.Job.StopFirst() {
		// These slots cannot run next to their old instances. addStopFirst scores them.
		wanted -= len(c.ownOldSlots())
	}
	if wanted == 0 {
		return
	}

	claim := c.claim(c.call.Slots[0])
	c.bid.Refusal = c.bidder.Ledger.Fits(claim)
	existing := c.bidder.Ledger.count(claim)
	for c.bid.Refusal == nil {
		c.bid.Refusal = c.bidder.Kept.refusal(claim.Resources, c.bidder.Ledger.capacity.Sub(c.used), c.instances)
		if c.bid.Refusal != nil {
			return
		}

		c.used = c.used.Add(claim.Resources)
		c.addScore()

		// Check whether one more instance would fit.
		rest := Ledger{capacity: c.bidder.Ledger.capacity, used: c.used}
		switch {
		case c.instances == wanted:
			return
		case len(claim.Ports) > 0:
			c.bid.Refusal = refuse(CodePortTaken, RetryCapacity, "limited to one task per node: each task needs port %s/%s",
				claim.Ports[0].HostPort(), transport(claim.Ports[0]))
		case claim.MaxPerNode > 0 && existing+c.instances >= claim.MaxPerNode:
			c.bid.Refusal = refuseMaxPerNode(claim)
		default:
			c.bid.Refusal = rest.fitsFree(claim.Resources)
		}
	}
}

// addStopFirst adds a score for each slot that the node could take after stopping its own old instance of that slot. It does nothing if
// the bid already covers all slots.
func (c *bidBuilder) addStopFirst() {
	job := c.call.Job
	if c.instances == len(c.call.Slots) {
		return
	}

	// Account for the instances that addWithoutStopping offered. Negative slot numbers cannot collide with real claims.
	ledger := c.bidder.Ledger
	added := make([]Claim, c.instances) // placeholders
	for i := range added {
		added[i] = c.claim(-1 - i)
	}
	ledger = ledger.With(added...)

	for _, slot := range c.ownOldSlots() {
		claim := c.claim(slot)
		without := ledger.Without(job.Name, c.call.Incarnation, slot)
		if refusal := without.Fits(claim); refusal != nil {
			if c.bid.Refusal == nil {
				c.bid.Refusal = refusal
			}
			continue
		}

		c.bid.StopFirst = append(c.bid.StopFirst, slot)
		c.used = without.used.Add(claim.Resources)
		c.addScore()

		// If the old instance is larger than the new one, do not offer the difference to the next slot. The node may win only the next
		// slot, in which case this old instance keeps running.
		claim.Resources = claim.Resources.Max(ledger.used.Sub(without.used))
		ledger = without.With(claim)
	}
	if c.instances >= len(c.call.Slots) {
		c.bid.Refusal = nil
	}
}

// ownOldSlots returns the slots in the call for which the node already runs an instance, in ascending order.
func (c *bidBuilder) ownOldSlots() []int {
	var slots []int
	for _, slot := range c.call.Slots {
		if _, ok := c.bidder.OldInstances[slot]; ok {
			slots = append(slots, slot)
		}
	}
	slices.Sort(slots)
	return slots
}

// claim returns the resources and ports that a new instance of the slot would need. Its epoch is 0, so it never matches a claim in the
// ledger.
func (c *bidBuilder) claim(slot int) Claim {
	return Claim{
		Job: c.call.Job.Name, Incarnation: c.call.Incarnation, Slot: slot, Resources: c.call.Job.Resources, Ports: c.call.Job.Ports,
		MaxPerNode: c.bidder.MaxPerNode,
	}
}

// addScore appends the score for one more instance to the bid, and returns the terms of that score. The caller must already have added
// the instance's resources to c.used.
func (c *bidBuilder) addScore() []api.Term {
	b, call := &c.bidder, &c.call

	// Stop-first instances add no memory use, because they replace instances that are already counted.
	added := c.instances + 1 - len(c.bid.StopFirst)
	in := fitnessInput{
		job:        &call.Job,
		weights:    call.Weights,
		capacity:   b.Ledger.capacity,
		used:       c.used,
		unreserved: b.Use.total() + b.presumedMemory() + api.Bytes(added)*call.excess(),
		busy:       b.Use.CPUs,
		siblings:   call.Siblings[b.ID] + c.instances,
		zone:       b.Zone,
		zones:      call.Zones,
		inZone:     c.instances,
		hasImage:   b.HasImage,
		volumes:    [2]int{b.HasVolumes, b.NewVolumes},
		starting:   b.Starting,
		gpus:       [2]int{b.UsingGPUs + c.instances, b.GPUs},
		maxStarts:  b.MaxStarts,
		failures:   b.RecentFailures,
	}

	terms := in.terms()
	s := score(terms)
	if c.instances == 0 {
		terms[0].Note = b.describeUse(call)
		c.bid.Terms = terms
	} else {
		// Scores must never increase.
		s = min(s, c.bid.Scores[c.instances-1])
	}
	if c.instances > 0 && c.instances < maxRecordScores {
		c.bid.LaterTerms = append(c.bid.LaterTerms, valuesOf(terms))
	}

	c.bid.Scores = append(c.bid.Scores, s)
	c.instances++
	return terms
}
