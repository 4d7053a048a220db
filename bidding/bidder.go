package bidding

import (
	"net/netip"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// driverRetry is how long to wait before asking a node again whose driver does not work. An engine that hangs can
// recover without any sign that other nodes would see.
const driverRetry = 10 * time.Second

// addressRetry is how long to wait before asking a node again that lacks the IP address on which a job publishes a
// port. Machines gain and lose addresses while they run.
const addressRetry = 10 * time.Second

// Bidder is the state of a node at one moment, as far as a bid for one job depends on it.
type Bidder struct {
	ID             api.NodeID
	Name           string
	Drivers        map[string]string // driver -> "" if it works, or else why not
	Allow          []string          // the special rights that its owner allows tasks
	Addresses      []netip.Addr      // of its machine, to publish ports on; nil if they are not known
	Zone           string            // as in [Call]; "" if it has no such label
	HasImage       bool              // the job's image is here
	HasVolumes     int               // how many of NewVolumes are here
	NewVolumes     int               // the job's named volumes that the cluster does not know yet
	Starting       int               // tasks being pulled or started
	MaxStarts      int               // how many the node starts at once
	GPUs           int               // that its containers can use
	UsingGPUs      int               // tasks that use some of them
	RecentFailures int               // of the job's current template on this node
	NotAccepting   *api.Refusal      // why the node accepts no tasks at all, or nil
	Excluded       *api.Refusal      // why the node refuses this job for now, since its tasks have failed here; nil if it does not
	// Misfit says why the job does not fit the node: it does not meet a constraint, the image does not exist for
	// its platform, or another job has the port on every node. It is nil if the job fits.
	Misfit       *api.Refusal
	MaxPerNode   int            // how many tasks of the job the node may have; 0 is no limit
	OldInstances map[int]uint64 // by slot: the epoch of the instance that the node runs already
	Taken        map[int]uint64 // as in [Bid]
	Found        []Found        // as in [Bid]
	Ledger       Ledger
	Kept         KeptRoom
	Victims      func() []Victim // what the node may stop for the job, which is asked only if room lacks; it may be nil
	Use          Use
}

// MakeBid returns b's answer to call. It reserves nothing.
//
// Each score is for one more instance, assuming that those before it are in place. Scores never rise. Where a
// later instance would fit better than the first, as when a job packs, it gets the score of the first, since it
// cannot be placed without that one.
//
// b may run old instances of some slots. Those that fit only if the old instance is gone, or that
// must not run twice, have their scores at the end of the list, each as if its old instance
// were gone.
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
	bid.Refusal = b.whyNot(call.Job)
	if bid.Refusal != nil {
		return bid
	}

	if call.Size > 0 {
		bid.Spare = b.spareFor(&call)
	} else {
		b.Use = Use{}
	}

	c := bidBuilder{call: call, bidder: b, bid: bid, used: b.Ledger.Used()}
	c.addBeside()
	c.bid.Contested = c.instances > 0 && b.Kept.refusal(call.Job.Resources, bid.Free, 1) != nil
	c.bid.Preemptions = c.preemptions()
	c.addStopFirst()
	return c.bid
}

// whyNot says why b takes no task of job, even if there is room; nil if it does.
func (b Bidder) whyNot(job api.Job) *api.Refusal {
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

// missingAddress returns the first port that is to be published on an address which b's
// machine does not have, or nil.
func (b Bidder) missingAddress(ports []api.Port) *api.Port {
	for _, p := range ports {
		if ip, some := machineAddress(p); some && b.Addresses != nil && !slices.Contains(b.Addresses, ip) {
			return &p
		}
	}
	return nil
}

// machineAddress returns the address on which p is to be published. ok is false if every
// machine has such an address, as with 127.0.0.1, or if p names none.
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

// addBeside adds scores for the instances that fit in addition to all that runs on the node. They are all alike,
// so a running total is enough; there is no need for a ledger with each of them in it.
func (c *bidBuilder) addBeside() {
	wanted := len(c.call.Slots)
	if c.call.Job.StopFirst() {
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

// addStopFirst adds the slots whose old instance here would have to stop first.
func (c *bidBuilder) addStopFirst() {
	job := c.call.Job
	if c.instances == len(c.call.Slots) {
		return
	}

	ledger := c.bidder.Ledger
	added := make([]Claim, c.instances) // by addBeside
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

		// If the old instance is larger than the new one, the next slot does not get the
		// difference: it may be the only one that is awarded.
		claim.Resources = claim.Resources.Max(ledger.used.Sub(without.used))
		ledger = without.With(claim)
	}
	if c.instances >= len(c.call.Slots) {
		c.bid.Refusal = nil
	}
}

// ownOldSlots lists the slots of the call of which the bidder runs an old instance, ascending.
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

// claim is what an instance of slot would take. Its epoch is 0, which no claim in the ledger
// has.
func (c *bidBuilder) claim(slot int) Claim {
	return Claim{
		Job: c.call.Job.Name, Incarnation: c.call.Incarnation, Slot: slot, Resources: c.call.Job.Resources, Ports: c.call.Job.Ports,
		MaxPerNode: c.bidder.MaxPerNode,
	}
}

// addScore adds the score of one more instance. c.used includes that instance. It returns the terms of the score.
func (c *bidBuilder) addScore() []api.Term {
	b, call := &c.bidder, &c.call
	added := c.instances + 1 - len(c.bid.StopFirst) // the others use what their old instances do now
	in := fitnessInput{
		job:        &call.Job,
		weights:    call.Weights,
		capacity:   b.Ledger.capacity,
		used:       c.used,
		unreserved: b.Use.total() + b.presumed() + api.Bytes(added)*call.excess(),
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
		s = min(s, c.bid.Scores[c.instances-1])
	}
	if c.instances > 0 && c.instances < maxRecordScores {
		c.bid.LaterTerms = append(c.bid.LaterTerms, valuesOf(terms))
	}

	c.bid.Scores = append(c.bid.Scores, s)
	c.instances++
	return terms
}
