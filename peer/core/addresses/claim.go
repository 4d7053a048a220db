// Package addresses decides which node holds a floating address.
//
// The table does not say that. ARP does, much as in RFC 5227: the holder announces the address each second. When it falls silent,
// the others probe, and the one with the lowest MAC address takes over unless somebody answers. Gossip would take twice as long to miss
// a machine, and would give two holders whenever only its ports are blocked.
//
// The holder has the address for a [Lifetime], and renews it. So the kernel takes it from an agent that is frozen or killed. Until
// then that kernel answers probes, and nobody else takes the address early.
//
// A node that drains probes later than the others. While it holds the address, it offers it, and yields when one of them asks.
// A node that refuses connections which another would accept does the same, see [Deference].
//
// If the LAN is cut, each side has a holder. When the two meet, one yields at once if its router has lately failed to answer. Otherwise
// they yield after two seconds, and probes decide anew.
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
	retryAfter    = time.Second            // from probes that have failed to the next ones
	drainDelay    = 500 * time.Millisecond // how much longer a draining node waits; more than all probes take

	cutOffFor    = 10 * time.Second        // how long a holder counts as cut off after its router has failed to answer
	defendEvery  = 500 * time.Millisecond  // keeps two holders from answering each other without end
	conflictGap  = 1500 * time.Millisecond // without a claim, after which a conflict is over
	conflictTime = 2 * time.Second         // after which a holder yields
	rivalGap     = 30 * time.Second        // after which a silent rival is forgotten
)

// A MAC is a MAC address as package net prints it, so that texts compare as the addresses do.
type MAC string

// A Signal is what an ARP packet says about one address.
type Signal int

// The signals.
const (
	Probe        Signal = iota + 1 // the sender asks whether anybody has the address
	Release                        // the sender has given it up
	Announce                       // the sender tells all that it has the address
	Offer                          // likewise, and it drains
	Use                            // the sender has the address, and answers a probe or asks for another address
	AskRouter                      // the holder asks for its router; others hear this as Use
	RouterAnswer                   // the router has heard the holder
)

// Claims reports whether the sender of s has the address.
func (s Signal) Claims() bool { return s == Announce || s == Offer || s == Use }

// A Packet is a signal from another machine.
type Packet struct {
	Signal Signal
	From   MAC
}

// A Change is what has to become of the address on the interface.
type Change int

// The changes.
const (
	Keep     Change = iota
	Assign          // add the address, or renew it, for a Lifetime
	Unassign        // delete it
)

// A Step is what a node has to do, in this order.
type Step struct {
	Change Change
	Send   []Signal
}

// A Claim is the state of one node for one address: it stands by, probes or holds.
type Claim struct {
	HasRouter bool // the subnet has a router to ask

	self     MAC
	draining bool
	due      time.Time
	probes   int     // how many it has sent in this round
	tenure   *tenure // nil unless it holds
	holder   spell   // the announcements of another machine
	rival    spell   // the packets of a machine that uses the address, and is not its only announcer
}

// A tenure is what a node knows only while it holds the address.
type tenure struct {
	since, renewed, defended time.Time

	awaitsRouter bool
	cutOffUntil  time.Time
	conflict     spell
}

// A spell is a series of packets.
type spell struct {
	from        MAC // of the last one
	first, last time.Time
}

// note adds a packet. After a pause of more than gap, the spell begins anew.
func (s *spell) note(from MAC, now time.Time, gap time.Duration) {
	if now.Sub(s.last) > gap {
		s.first = now
	}
	s.from, s.last = from, now
}

func (s *spell) length() time.Duration { return s.last.Sub(s.first) }

// NewClaim returns the claim of a node that stands by on the interface with that MAC address.
func NewClaim(self MAC, draining bool, now time.Time) *Claim {
	c := &Claim{self: self, draining: draining}
	c.standBy(now, Lifetime)
	return c
}

// Due returns when Tick has to be called next.
func (c *Claim) Due() time.Time { return c.due }

// Holds reports whether the node holds the address.
func (c *Claim) Holds() bool { return c.tenure != nil }

// Take has the node hold the address without probes. That is right if an earlier agent has left it on the interface.
func (c *Claim) Take(now time.Time) Step {
	c.tenure = &tenure{since: now}
	c.holder = spell{}
	c.rival = spell{}
	return c.renew(now)
}

// Yield has the node hand the address over, if it holds it.
func (c *Claim) Yield(now time.Time) Step {
	if !c.Holds() {
		return Step{}
	}
	c.standBy(now, probeEvery)
	return Step{Unassign, []Signal{Release}}
}

// SetDraining says whether the node drains. Then it holds the address only if no other node wants it.
func (c *Claim) SetDraining(draining bool, now time.Time) Step {
	begins := draining && !c.draining
	c.draining = draining
	if begins && c.Holds() && !c.HasExpired(now) {
		return Step{Send: []Signal{Offer}}
	}
	return Step{}
}

// Tick does what is due.
func (c *Claim) Tick(now time.Time) Step {
	switch {
	case now.Before(c.due):
		return Step{}
	case c.HasExpired(now):
		return c.Yield(now)
	case c.Holds():
		return c.renew(now)
	case now.Sub(c.due) >= retryAfter: // after a stall, earlier probes prove nothing
		c.probes = 0
	case c.probes == probeCount:
		return c.Take(now)
	}
	c.probes++
	c.due = now.Add(probeEvery)
	return Step{Send: []Signal{Probe}}
}

// Hear takes in a packet.
func (c *Claim) Hear(p Packet, now time.Time) Step {
	switch {
	case !c.Holds():
		c.hearAsStandby(p, now)
		if p.Signal == Offer && !c.draining {
			return Step{Send: []Signal{Probe}}
		}
	case c.HasExpired(now), c.draining && p.Signal == Probe:
		return c.Yield(now)
	case p.Signal == RouterAnswer:
		c.tenure.awaitsRouter = false
	case p.Signal.Claims():
		return c.defend(p.From, now)
	}
	return Step{}
}

func (c *Claim) hearAsStandby(p Packet, now time.Time) {
	probing := c.probes > 0
	switch p.Signal {
	case Announce, Offer:
		c.holder.note(p.From, now, Lifetime)
		c.rival = spell{}
		c.standBy(now, Lifetime)
	case Release:
		c.holder = spell{}
		c.standBy(now, 0)
	case Use:
		if probing {
			c.rival.note(p.From, now, rivalGap)
			c.standBy(now, retryAfter)
		}
	case Probe:
		outranked := probing && p.From < c.self
		givesWay := !probing && c.draining
		if outranked || givesWay {
			c.standBy(now, retryAfter)
		}
	}
}

// standBy has the node probe after that wait.
func (c *Claim) standBy(now time.Time, wait time.Duration) {
	if c.draining {
		wait += drainDelay
	}
	c.tenure = nil
	c.probes = 0
	c.due = now.Add(wait)
}

// HasExpired reports whether the holder has stalled for so long that another node may have the address.
func (c *Claim) HasExpired(now time.Time) bool {
	return c.Holds() && now.Sub(c.tenure.renewed) >= Lifetime
}

func (c *Claim) renew(now time.Time) Step {
	t := c.tenure
	if t.awaitsRouter {
		t.cutOffUntil = now.Add(cutOffFor)
	}
	t.awaitsRouter = c.HasRouter
	t.renewed = now
	c.due = now.Add(announceEvery)

	step := Step{Assign, []Signal{Announce}}
	if c.draining {
		step.Send[0] = Offer
	}
	if c.HasRouter {
		step.Send = append(step.Send, AskRouter)
	}
	return step
}

// defend answers another machine's claim to the address that this node holds.
func (c *Claim) defend(from MAC, now time.Time) Step {
	t := c.tenure
	t.conflict.note(from, now, conflictGap)
	c.rival.note(from, now, rivalGap)
	switch {
	case now.Before(t.cutOffUntil), t.conflict.length() >= conflictTime:
		return c.Yield(now)
	case now.Sub(t.defended) < defendEvery:
		return Step{}
	}
	t.defended = now
	return Step{Send: []Signal{Announce}} // clients have heard the claim too
}
