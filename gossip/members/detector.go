package members

import (
	"maps"
	"slices"
	"time"
)

// ProbeResult is the result of dialling a port of a node.
type ProbeResult string

// Only ProbeRefused indicates a death: the host answers, and no process listens. After a timeout,
// the network may be at fault. An open port may belong to a process that is just ending, or to
// another program.
const (
	ProbeRefused ProbeResult = "refused"
	ProbeOpen    ProbeResult = "open"
	ProbeUnclear ProbeResult = "unclear"
)

// DetectorAction is a probe that the caller of a [Detector] has to make. It dials the libp2p port of the node ID,
// or asks the node Helper to dial it if that is set. If Gossip is set, it pings the gossip port of ID instead. The
// result goes to Dialed, Confirmed or Pinged respectively, with the same Round.
type DetectorAction struct {
	ID, Helper string
	Gossip     bool
	Round      uint64
}

// Detector is a failure detector that notices faster than Serf when the process of a node has died. It does no
// I/O, and gets the time as an argument. Its decision that a peer is dead is called a verdict.
//
// A peer counts as dead if the connection to it broke, a new dial was refused, and another living
// peer was refused as well. If no other peer is alive, or each of them refuses too, no confirmation
// is needed: when four of five nodes die at once, nobody is left to give it. All other cases are
// left to Serf.
//
// The confirmation is needed because a firewall that resets connections looks like a dead process.
// Two nodes that cannot reach each other for such a reason would otherwise move the same work back
// and forth. For the same reason a verdict does not hold for ever. After the time that Serf needs
// to detect a death, the detector pings the peer's gossip port if Serf still says that it is alive.
// If the peer answers, the verdict ends, and there is no second one about that boot until a
// connection to it has succeeded.
//
// If the peer does not answer, Serf is only late, and the verdict stays: while many nodes are
// silent, Serf probes up to eight times less often. Otherwise the last of five nodes would see the
// four dead ones come to life again.
type Detector struct {
	peers     map[string]*detectorPeer
	detection time.Duration // how long Serf needs to detect a death; a verdict holds for that time
	pick      func(n int) int
	version   uint64 // changes with every verdict
}

// peerState says what is known of a peer's connection.
type peerState int

const (
	stateUnknown peerState = iota // not connected yet in this boot, or a verdict has ended
	stateConnected
	stateBroken      // connection lost; a dial is in progress or will be repeated
	stateUnconfirmed // a dial was refused; helpers were asked to dial as well
	stateDead        // a verdict holds
)

type detectorPeer struct {
	boot          string
	alive         bool // according to Serf
	state         peerState
	refused       bool   // the last dial since the connection broke was refused
	round         uint64 // results of earlier rounds are ignored
	tries         int
	confirmations int       // requests for a confirmation without an answer yet
	due           time.Time // when to dial again or, if dead, to ping; zero for never
	deadSince     time.Time
	why           string
}

// probeBackoff are the waits before a dial is repeated. A dying process closes its sockets one by
// one, so its port may still be open right after the connection broke. After the last repetition
// the matter is left to Serf.
var probeBackoff = []time.Duration{
	10 * time.Millisecond, 20 * time.Millisecond, 50 * time.Millisecond, 100 * time.Millisecond,
	250 * time.Millisecond, 500 * time.Millisecond, time.Second,
}

// maxVerdictPeriods limits how long a peer counts as dead while Serf lists it as alive, as a multiple of Serf's
// detection time. Serf can take that many times as long as usual (AwarenessMaxMultiplier of memberlist).
const maxVerdictPeriods = 8

// maxHelpers is how many peers are asked to confirm that a node refuses connections. One confirmation is enough.
const maxHelpers = 3

// NewDetector returns a detector that knows no peers. pick returns a random number in [0, n), by
// which the requests are spread over the helpers.
func NewDetector(pick func(n int) int) *Detector {
	return &Detector{peers: map[string]*detectorPeer{}, pick: pick}
}

// Version returns a number that changes whenever a result of Dead changes.
func (d *Detector) Version() uint64 { return d.version }

// Dead reports whether id was found dead, why, and since when.
func (d *Detector) Dead(id string) (dead bool, why string, since time.Time) {
	if p := d.peers[id]; p != nil && p.state == stateDead {
		return true, p.why, p.deadSince
	}
	return false, "", time.Time{}
}

// Boot returns the boot of id that the result of Dead applies to, or "".
func (d *Detector) Boot(id string) string {
	if p := d.peers[id]; p != nil {
		return p.boot
	}
	return ""
}

// Watches reports whether the detector knows id as alive and connected. The death of any other peer is left to Serf.
func (d *Detector) Watches(id string) bool {
	p := d.peers[id]
	return p != nil && p.alive && p.state == stateConnected
}

// Members sets the peers that are alive according to Serf, without this node, with the newest boot
// of each. detection is how long Serf needs to detect a death. Verdicts about peers that are not
// listed end, because Serf itself says now that they are gone.
func (d *Detector) Members(alive map[string]string, detection time.Duration) []DetectorAction {
	d.detection = detection
	for id, p := range d.peers {
		boot, ok := alive[id]
		if ok && boot == p.boot {
			continue
		}
		p.alive, p.boot = ok, boot
		if p.state != stateConnected {
			d.setState(p, stateUnknown)
		}
	}
	for id, boot := range alive {
		if p := d.peer(id); !p.alive {
			p.alive, p.boot = true, boot
		}
	}
	d.removeUnneeded()
	return d.retryIfAlone()
}

// retryIfAlone dials the peers again whose death was not confirmed, if all who could have confirmed
// it have gone since.
func (d *Detector) retryIfAlone() (acts []DetectorAction) {
	for _, id := range d.ids() {
		p := d.peers[id]
		unconfirmed := (p.state == stateBroken || p.state == stateUnconfirmed) && p.confirmations == 0
		if unconfirmed && p.due.IsZero() && d.isAlone(id) {
			p.tries = 0
			acts = append(acts, d.probe(id, p))
		}
	}
	return acts
}

// Connected must be called when there is a connection to id.
func (d *Detector) Connected(id string) {
	d.setState(d.peer(id), stateConnected)
}

// Disconnected must be called when there is no connection to id any more.
func (d *Detector) Disconnected(id string) []DetectorAction {
	p := d.peers[id]
	if p == nil || p.state != stateConnected {
		return nil
	}
	if !p.alive {
		d.setState(p, stateUnknown)
		d.removeUnneeded()
		return nil
	}
	d.setState(p, stateBroken)
	return []DetectorAction{d.probe(id, p)}
}

// Dialed records the result of this node's dial to id, and returns the probes to make next.
func (d *Detector) Dialed(id string, round uint64, r ProbeResult, now time.Time) []DetectorAction {
	p := d.peers[id]
	if p == nil || p.round != round || p.state != stateBroken {
		return nil
	}
	p.refused = r == ProbeRefused
	if !p.refused {
		d.retry(p, now)
		return nil
	}
	if d.isAlone(id) {
		d.declareDead(p, "connection refused, and no other peer is alive to confirm it", now)
		return nil
	}
	asked := d.helpers(id)
	if len(asked) == 0 {
		d.retry(p, now)
		return nil
	}
	p.state, p.confirmations = stateUnconfirmed, len(asked)
	acts := make([]DetectorAction, len(asked))
	for i, helper := range asked {
		acts[i] = DetectorAction{ID: id, Helper: helper, Round: p.round}
	}
	return acts
}

// Confirmed records the result of helper's dial to id; r is ProbeUnclear if helper did not respond.
func (d *Detector) Confirmed(id, helper string, round uint64, r ProbeResult, now time.Time) {
	p := d.peers[id]
	if p == nil || p.round != round || p.state != stateUnconfirmed {
		return
	}
	if h := d.peers[helper]; r == ProbeRefused && h != nil && h.alive && h.state != stateDead {
		d.declareDead(p, "connection refused, and another peer confirms it", now)
		return
	}
	p.confirmations--
	if p.confirmations == 0 {
		p.state = stateBroken
		d.retry(p, now)
	}
}

// Tick returns the dials that are due, and pings of the peers that count as dead but that Serf still lists after
// its detection time.
func (d *Detector) Tick(now time.Time) (acts []DetectorAction) {
	for _, id := range d.ids() {
		p := d.peers[id]
		if p.due.IsZero() || now.Before(p.due) {
			continue
		}
		act := d.probe(id, p)
		act.Gossip = p.state == stateDead
		acts = append(acts, act)
	}
	return acts
}

// Pinged records the result of pinging a peer that counts as dead. The peer stops counting as dead if it answered,
// or after maxVerdictPeriods pings.
func (d *Detector) Pinged(id string, round uint64, answered bool, now time.Time) {
	p := d.peers[id]
	if p == nil || p.round != round || p.state != stateDead {
		return
	}
	p.tries++
	if answered || p.tries == maxVerdictPeriods {
		d.setState(p, stateUnknown)
		return
	}
	p.due = now.Add(d.detection)
}

// Next returns when Tick must be called; zero for never.
func (d *Detector) Next() (next time.Time) {
	for _, p := range d.peers {
		if !p.due.IsZero() && (next.IsZero() || p.due.Before(next)) {
			next = p.due
		}
	}
	return next
}

func (d *Detector) peer(id string) *detectorPeer {
	p := d.peers[id]
	if p == nil {
		p = &detectorPeer{}
		d.peers[id] = p
	}
	return p
}

// setState changes the state of a peer, and ends everything that was in progress.
func (d *Detector) setState(p *detectorPeer, s peerState) {
	if p.state == stateDead {
		d.version++
	}
	p.state = s
	p.refused = false
	p.tries = 0
	p.confirmations = 0
	p.due = time.Time{}
	p.round++
}

func (d *Detector) declareDead(p *detectorPeer, why string, now time.Time) {
	d.setState(p, stateDead)
	p.why = why
	p.deadSince = now
	p.due = now.Add(d.detection)
	d.version++
}

func (d *Detector) probe(id string, p *detectorPeer) DetectorAction {
	p.round++
	p.due = time.Time{}
	return DetectorAction{ID: id, Round: p.round}
}

func (d *Detector) retry(p *detectorPeer, now time.Time) {
	if p.tries < len(probeBackoff) {
		p.due = now.Add(probeBackoff[p.tries])
		p.tries++
	}
}

// isAlone reports whether no peer except id seems to be alive.
func (d *Detector) isAlone(id string) bool {
	for other, p := range d.peers {
		if other != id && p.alive && p.state != stateDead && !p.refused {
			return false
		}
	}
	return true
}

// helpers returns the peers to ask for a confirmation about id: living ones to which there is a
// connection.
func (d *Detector) helpers(id string) []string {
	var all []string
	for _, other := range d.ids() {
		if p := d.peers[other]; other != id && p.alive && p.state == stateConnected {
			all = append(all, other)
		}
	}
	if len(all) <= maxHelpers {
		return all
	}
	first := d.pick(len(all))
	return append(all[first:], all[:first]...)[:maxHelpers]
}

// removeUnneeded deletes the peers about which nothing has to be remembered.
func (d *Detector) removeUnneeded() {
	maps.DeleteFunc(d.peers, func(_ string, p *detectorPeer) bool { return !p.alive && p.state != stateConnected })
}

func (d *Detector) ids() []string { return slices.Sorted(maps.Keys(d.peers)) }
