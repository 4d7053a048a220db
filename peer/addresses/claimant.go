package addresses

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/addresses/lan"
	"github.com/exitae337/orchestergo/peer/core/addresses"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	lookEvery    = time.Second      // between two looks at the interfaces
	handOverTime = time.Second      // how long an agent that ends waits for another node to take an address
	restartTime  = 10 * time.Second // how long the address stays if none does; the gateway keeps the ports meanwhile
	reloadTime   = 20 * time.Second // how long it stays for a successor; a reload is given up earlier
)

// A claimant looks after one address on this node.
type claimant struct {
	cfg *state.Config
	log logrus.FieldLogger
	ip  netip.Addr

	nodeStates chan string
	endings    chan Ending
	ended      chan struct{}
	report     atomic.Pointer[report]
	deference  atomic.Pointer[addresses.Deference]

	// Only the claimant's goroutine uses these.
	nodeState string
	link      lan.Link
	missed    bool             // the last look has not found the link
	port      lan.Port         // nil while the node cannot hold the address
	claim     *addresses.Claim // likewise
	why       error            // why it cannot
}

// A report is what a claimant has last said of itself.
type report struct {
	role           addresses.Role
	made, lastHeld time.Time
}

// at returns the role at a later time.
func (r *report) at(now time.Time) addresses.Role {
	role := r.role
	if role.State == api.AddressHolds {
		role.HeldFor += now.Sub(r.made)
	}
	return role
}

func startClaimant(s *state.State, ip netip.Addr, nodeState string) *claimant {
	c := &claimant{
		cfg: &s.Config, log: s.Log.WithField("address", ip), ip: ip, nodeState: nodeState,
		nodeStates: make(chan string), endings: make(chan Ending), ended: make(chan struct{}),
	}
	c.report.Store(&report{role: notHeard})
	c.deference.Store(&addresses.Deference{})
	go c.run()
	return c
}

func (c *claimant) setNodeState(s string) { c.nodeStates <- s }

// end returns when c has ended.
func (c *claimant) end(how Ending) {
	c.endings <- how
	<-c.ended
}

func (c *claimant) run() {
	defer close(c.ended)
	looks := timing.NewTicker(lookEvery)
	defer looks.Stop()
	c.look()
	for {
		c.publish()
		var packets <-chan addresses.Packet
		var due <-chan time.Time
		if c.port != nil {
			packets = c.port.Packets()
			due = time.After(time.Until(c.claim.Due()))
		}
		select {
		case p := <-packets:
			c.hear(p)
		case <-due:
			c.tick()
		case <-looks.C():
			c.look()
		case s := <-c.nodeStates:
			if s != c.nodeState {
				c.nodeState = s
				c.look()
			}
		case how := <-c.endings:
			c.finish(how)
			return
		}
	}
}

func (c *claimant) hear(p addresses.Packet) {
	if !slices.Contains(c.link.Own, p.From) {
		c.do(c.claim.HandlePacket(p, time.Now()))
	}
}

func (c *claimant) tick() {
	for range len(c.port.Packets()) { // one of these may answer the last probe
		c.hear(<-c.port.Packets())
	}
	c.do(c.claim.Tick(time.Now()))
}

// look opens or closes the port, as the node and its interfaces now allow.
func (c *claimant) look() {
	link, err := c.cfg.LAN.Find(c.ip)
	firstMiss := err != nil && !c.missed
	c.missed = err != nil
	if firstMiss && c.port != nil { // a DHCP client may just be replacing the machine's address
		return
	}
	why := cmp.Or(err, whyUnfit(c.cfg, c.nodeState))
	if link.Index != c.link.Index || link.MAC != c.link.MAC {
		c.giveUp(why)
	}
	c.link = link
	// An agent with other flags than its predecessor opens the port only to hand the address over.
	inherits := link.Assigned && !errors.Is(why, errNotReady)
	if c.port == nil && (why == nil || inherits) {
		c.open()
	}
	if why != nil {
		c.giveUp(why)
	}
	if c.port != nil {
		c.claim.HasRouter = link.Router.IsValid()
		c.do(c.claim.SetDraining(c.defers(c.claim.Holds()), time.Now()))
	}
}

// defers reports whether the node wants the address only if no other node does.
func (c *claimant) defers(holds bool) bool {
	switch {
	case isDraining(c.nodeState):
		return true
	case holds:
		return c.deference.Load().AsHolder
	}
	return c.deference.Load().AsStandby
}

func isDraining(nodeState string) bool {
	return nodeState == world.StateDraining || nodeState == world.StateLeaving
}

func (c *claimant) open() {
	c.port, c.why = c.cfg.LAN.Open(c.ip, c.link)
	if c.why != nil {
		return
	}
	c.claim = addresses.NewClaim(c.link.MAC, c.defers(c.link.Assigned), time.Now())
	if c.link.Assigned {
		c.do(c.claim.Take(time.Now()))
	}
}

// giveUp hands the address over if the node holds it, and closes the port.
func (c *claimant) giveUp(why error) {
	c.why = why
	if c.port == nil {
		return
	}
	c.do(c.claim.Yield(time.Now()))
	c.port.Close()
	c.port, c.claim = nil, nil
}

// do executes a step. It closes the port if the address cannot be assigned.
func (c *claimant) do(step addresses.Step) {
	switch step.Change {
	case addresses.Assign:
		if err := c.assign(addresses.Lifetime); err != nil {
			c.giveUp(fmt.Errorf("cannot assign the address to %s: %w", c.link.Name, err))
			return
		}
	case addresses.Unassign:
		if err := c.port.Unassign(); err != nil {
			c.log.WithError(err).Warn("failed to remove the floating address; it stays assigned until it expires")
		}
	}
	for _, s := range step.Send {
		if err := c.port.Send(s, c.link.Router); err != nil {
			c.log.WithError(err).Debug("failed to send an ARP packet")
		}
	}
}

func (c *claimant) assign(lifetime time.Duration) error {
	err := c.port.Assign(lifetime)
	if err != nil {
		c.log.WithError(err).Warn("failed to assign the floating address")
	}
	return err
}

func (c *claimant) finish(how Ending) {
	if c.port == nil {
		return
	}
	defer c.port.Close()
	switch {
	case !c.claim.Holds():
	case how == removed:
		c.do(addresses.Step{Change: addresses.Unassign})
	case how == Reloads && !c.claim.HasExpired(time.Now()):
		_ = c.assign(reloadTime) // otherwise another node may take over
	default:
		taken := c.handOver()
		if !taken && how == Stops {
			_ = c.assign(restartTime) // otherwise clients wait for the next agent
		}
	}
}

// handOver yields the address, and reports whether another machine takes it in time.
func (c *claimant) handOver() (taken bool) {
	c.do(c.claim.Yield(time.Now()))
	c.publish()
	limit := time.After(handOverTime)
	for {
		select {
		case <-limit:
			return false
		case p := <-c.port.Packets():
			if p.Signal.Claims() && !slices.Contains(c.link.Own, p.From) {
				return true
			}
		}
	}
}

// publish renews the report, and logs a change of state.
func (c *claimant) publish() {
	before := c.report.Load()
	r := &report{made: time.Now(), lastHeld: before.lastHeld}
	if c.port == nil {
		r.role = addresses.Role{State: api.AddressCannot, Why: c.why.Error(), Pending: errors.Is(c.why, errNotReady)}
	} else {
		r.role = c.claim.Role(r.made)
		r.role.Interface = c.link.Name
	}
	if r.role.State == api.AddressHolds {
		r.lastHeld = r.made
	}
	c.report.Store(r)
	switch r.role.State {
	case before.role.State:
	case api.AddressHolds:
		c.log.WithField("interface", c.link.Name).Info("holding the floating address")
	case api.AddressStandsBy:
		c.log.Info("standing by for the floating address")
	default:
		c.log.WithField("why", c.why).Info("cannot hold the floating address")
	}
}
