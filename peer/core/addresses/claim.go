// Package addresses decides which node holds a floating address.
//
// The holder is not recorded in the table. It is elected over ARP, much as in RFC 5227: the holder announces the address every second. When
// the announcements stop, the other nodes send probes, and the node with the lowest MAC address takes over unless a probe is answered.
// Gossip would take twice as long to detect a failure, and would produce two holders whenever only the gossip ports are blocked.
//
// The holder assigns the address for one [Lifetime] and keeps renewing it, so the kernel removes the address if the agent is frozen or
// killed. Until then the kernel still answers probes, which keeps other nodes from taking over early.
//
// A draining node probes later than the others. If it holds the address, it offers the address and yields as soon as another node probes. A
// node does the same if it refuses connections that another node would accept; see [Deference].
//
// If the LAN is partitioned, each side elects a holder. When the partition heals, a holder yields immediately if its router has recently
// failed to answer. Otherwise the holders yield after two seconds, and probing starts over.
//
// # Terms
//
// A standby is a node that would take the address over. A rival is another device that uses the address.
package addresses

import "time"

// Lifetime is how long the kernel keeps an address that is not renewed, and how long its holder may be silent.
const Lifetime = 3 * time.Second

const (
	announceEvery = time.Second
	probeEvery    = 100 * time.Millisecond
	probeCount    = 3
	retryAfter    = time.Second            // the delay after a failed round of probes
	drainDelay    = 500 * time.Millisecond // how much longer a draining node waits; more than all probes take

	cutOffFor    = 10 * time.Second        // how long a holder counts as cut off after its router has failed to answer
	defendEvery  = 500 * time.Millisecond  // keeps two holders from answering each other in a loop
	conflictGap  = 1500 * time.Millisecond // a conflict is over after this long without a rival claim
	conflictTime = 2 * time.Second         // a holder yields once a conflict has lasted this long
	rivalGap     = 30 * time.Second        // a rival is forgotten after this much silence
)

// A MAC is a MAC address as formatted by package net. These strings sort in the same order as the addresses.
type MAC string

// A Signal is what an ARP packet says about one address.
type Signal int

// The signals.
const (
	Probe        Signal = iota + 1 // the sender asks whether anybody has the address
	Release                        // the sender has given up the address
	Announce                       // the sender broadcasts that it has the address
	Offer                          // like Announce, but the sender is draining
	Use                            // the sender has the address, and answers a probe or asks for another address
	AskRouter                      // the holder asks for its router; others hear this as Use
	RouterAnswer                   // the router has heard the holder
)

// Claims reports whether the signal means that its sender has the address.
func (s Signal) Claims() bool { return s == Announce || s == Offer || s == Use }

// A Packet is a signal from another machine.
type Packet struct {
	Signal Signal
	From   MAC
}

// A Change is an operation to apply to the address on the network interface.
type Change int

// The changes.
const (
	Keep     Change = iota
	Assign          // add the address, or renew it, for a Lifetime
	Unassign        // delete it
)

// A Step tells the caller what to do: first apply the change, then send the signals.
type Step struct {
	Change Change
	Send   []Signal
}

// A Claim is one node's state machine for one floating address. The node is standing by, probing, or holding the address.
type Claim struct {
	HasRouter bool // the subnet has a router to ask

	self     MAC
	draining bool
	due      time.Time
	probes   int          // the number of probes sent in this round
	holding  *holderState // nil unless the node holds the address
	holder   packetBurst  // the announcements of another machine
	rival    packetBurst  // the packets of a machine that uses the address, and is not its only announcer
}

// A holderState is the state that a node keeps only while it holds the address.
type holderState struct {
	since, renewedAt, defendedAt time.Time

	awaitsRouter bool
	cutOffUntil  time.Time
	conflict     packetBurst
}

// A packetBurst is a series of packets without a long gap.
type packetBurst struct {
	from        MAC // the sender of the last packet
	first, last time.Time
}

// add records a packet. If more than gap has passed since the previous packet, a new series starts.
func (s *packetBurst) add(from MAC, now time.Time, gap time.Duration) {
	if now.Sub(s.last) > gap {
		s.first = now
	}
	s.from = from
	s.last = now
}

func (s *packetBurst) duration() time.Duration { return s.last.Sub(s.first) }

// NewClaim returns a claim in the standby state for the interface with the given MAC address.
func NewClaim(self MAC, draining bool, now time.Time) *Claim {
	c := &Claim{self: self, draining: draining}
	c.standBy(now, Lifetime)
	return c
}

// Due returns when Tick has to be called next.
func (c *Claim) Due() time.Time { return c.due }

// Holds reports whether the node holds the address.
func (c *Claim) Holds() bool { return c.holding != nil }

// Take makes the node the holder without further probing. Call it if a previous agent left the address on the interface.
func (c *Claim) Take(now time.Time) Step {
	c.holding = &holderState{since: now}
	c.holder = packetBurst{}
	c.rival = packetBurst{}
	return c.renew(now)
}

// Yield releases the address and returns to standby. It does nothing if the node is not the holder.
func (c *Claim) Yield(now time.Time) Step {
	if !c.Holds() {
		return Step{}
	}
	c.standBy(now, probeEvery)
	return Step{Unassign, []Signal{Release}}
}

// SetDraining sets whether the node is draining. A draining node holds the address only if no other node wants it, so a holder offers the
// address as soon as it starts draining.
func (c *Claim) SetDraining(draining bool, now time.Time) Step {
	startsDraining := draining && !c.draining
	c.draining = draining
	if startsDraining && c.Holds() && !c.HasExpired(now) {
		return Step{Send: []Signal{Offer}}
	}
	return Step{}
}

// Tick does the periodic work for a floating IP address. The node that holds the address renews it, or releases it if it
// has expired. Any other node sends ARP probes, and takes the address if none is answered.
func (c *Claim) Tick(now time.Time) Step {
	if now.Before(c.due) {
		return Step{}
	}
	if c.HasExpired(now) {
		return c.Yield(now)
	}
	if c.Holds() {
		return c.renew(now)
	}

	if now.Sub(c.due) >= retryAfter {
		// The agent has stalled, so the earlier probes are out of date. Start the round again.
		c.probes = 0
	}
	if c.probes == probeCount {
		return c.Take(now)
	}

	c.probes++
	c.due = now.Add(probeEvery)
	return Step{Send: []Signal{Probe}}
}

// HandlePacket handles an ARP packet from another host and returns the node's response.
func (c *Claim) HandlePacket(p Packet, now time.Time) Step {
	if c.Holds() {
		return c.handleAsHolder(p, now)
	}

	c.handleAsStandby(p, now)
	if p.Signal == Offer && !c.draining {
		// The sender wants to hand over the address, and releases it when it receives a probe.
		return Step{Send: []Signal{Probe}}
	}
	return Step{}
}

// handleAsHolder handles a packet while this node holds the address.
func (c *Claim) handleAsHolder(p Packet, now time.Time) Step {
	if c.HasExpired(now) {
		return c.Yield(now)
	}
	if c.draining && p.Signal == Probe {
		// Another node is ready to take over.
		return c.Yield(now)
	}
	if p.Signal.Claims() {
		return c.defend(p.From, now)
	}

	if p.Signal == RouterAnswer {
		c.holding.awaitsRouter = false
	}
	return Step{}
}

// handleAsStandby handles a packet while this node does not hold the address. It records who uses the address and
// reschedules the next round of probes.
func (c *Claim) handleAsStandby(p Packet, now time.Time) {
	switch p.Signal {
	case Announce, Offer:
		c.holder.add(p.From, now, Lifetime)
		c.rival = packetBurst{}
		c.standBy(now, Lifetime)
	case Release:
		// The address is free, so probe without waiting.
		c.holder = packetBurst{}
		c.standBy(now, 0)
	case Use:
		if c.isProbing() {
			c.rival.add(p.From, now, rivalGap)
			c.standBy(now, retryAfter)
		}
	case Probe:
		if c.defersTo(p.From) {
			c.standBy(now, retryAfter)
		}
	}
}

// isProbing reports whether a round of probes is in progress.
func (c *Claim) isProbing() bool { return c.probes > 0 }

// defersTo reports whether this standby lets another node that is probing go first.
func (c *Claim) defersTo(other MAC) bool {
	if c.isProbing() {
		// If two nodes probe at once, the lower MAC address wins.
		return other < c.self
	}
	return c.draining
}

// standBy enters the standby state and schedules the first probe after the given wait. A draining node waits longer.
func (c *Claim) standBy(now time.Time, wait time.Duration) {
	if c.draining {
		wait += drainDelay
	}
	c.holding = nil
	c.probes = 0
	c.due = now.Add(wait)
}

// HasExpired reports whether the holder has stalled for so long that another node may have the address.
func (c *Claim) HasExpired(now time.Time) bool {
	return c.Holds() && now.Sub(c.holding.renewedAt) >= Lifetime
}

// renew extends the address for another Lifetime and announces it. It also queries the router, if there is one, to detect whether this node
// is cut off from the rest of the LAN.
func (c *Claim) renew(now time.Time) Step {
	if c.holding.awaitsRouter {
		// The router did not answer the query of the previous renewal.
		c.holding.cutOffUntil = now.Add(cutOffFor)
	}
	c.holding.awaitsRouter = c.HasRouter
	c.holding.renewedAt = now
	c.due = now.Add(announceEvery)

	announcement := Announce
	if c.draining {
		announcement = Offer
	}
	signals := []Signal{announcement}
	if c.HasRouter {
		signals = append(signals, AskRouter)
	}
	return Step{Change: Assign, Send: signals}
}

// defend handles another host's claim to the address that this node holds. The node yields if it was recently cut off from its router or if
// the conflict persists. Otherwise it announces the address again, at a limited rate.
func (c *Claim) defend(from MAC, now time.Time) Step {
	c.holding.conflict.add(from, now, conflictGap)
	c.rival.add(from, now, rivalGap)

	wasCutOff := now.Before(c.holding.cutOffUntil)
	conflictPersists := c.holding.conflict.duration() >= conflictTime
	if wasCutOff || conflictPersists {
		return c.Yield(now)
	}
	if now.Sub(c.holding.defendedAt) < defendEvery {
		return Step{}
	}

	// Clients have heard the rival's claim too, so their ARP caches need to be corrected.
	c.holding.defendedAt = now
	return Step{Send: []Signal{Announce}}
}
