package presence

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"syscall"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

const (
	probeProtocol  = "/orch/probe/1"
	probeTimeout   = 500 * time.Millisecond // a refusal arrives at once or not at all
	confirmTimeout = time.Second
)

type probeRequest struct {
	ID string `json:"id"`
}

type probeResponse struct {
	Result members.ProbeResult `json:"result"`
}

// failureDetector runs a [members.Detector]. It feeds it the events of libp2p and Serf, makes the probes that it
// asks for, and calls onChange when the set of dead peers changes.
type failureDetector struct {
	host       host.Host
	dial       DialFunc
	log        logrus.FieldLogger
	newestBoot func(id string) (members.Member, bool) // the newest boot that Serf knows
	routeTo    func(id string) members.Route
	nameOf     func(id string) string                                    // for the log
	ping       func(context.Context, members.Member) members.ProbeResult // whether a member's gossip port answers
	onChange   func()
	wake       chan struct{}

	mu    sync.Mutex // guards inbox; never held during a call to other code, because libp2p's events wait for it
	inbox []func(now time.Time) []members.DetectorAction

	coreMu sync.Mutex // guards core
	core   *members.Detector
}

func newFailureDetector(m *Membership) *failureDetector {
	return &failureDetector{
		host: m.cfg.Host, dial: m.cfg.Dial, log: m.log, newestBoot: m.newestBoot, routeTo: m.RouteTo,
		nameOf: m.NameOf, ping: m.ping, onChange: m.cfg.OnChange,
		wake: make(chan struct{}, 1), core: members.NewDetector(rand.IntN),
	}
}

func (d *failureDetector) dead(id string) (bool, string, time.Time) {
	d.coreMu.Lock()
	dead, why, since := d.core.Dead(id)
	boot := d.core.Boot(id)
	d.coreMu.Unlock()
	if !dead {
		return false, "", time.Time{}
	}

	// A new boot is listed as a member before the detector hears of it, and must not inherit the death of its predecessor.
	if newest, known := d.newestBoot(id); known && newest.Boot != boot {
		return false, "", time.Time{}
	}
	return true, why, since
}

// enqueue queues an input for the detector. It never blocks, because libp2p calls it from its own
// goroutines.
func (d *failureDetector) enqueue(f func(now time.Time) []members.DetectorAction) {
	d.mu.Lock()
	d.inbox = append(d.inbox, f)
	d.mu.Unlock()
	wakeUp(d.wake)
}

// members tells the detector which peers are alive according to Serf, with their boots. When it returns, Dead no
// longer reports peers that Serf itself has given up or that have restarted.
func (d *failureDetector) members(alive map[string]string, detection time.Duration) {
	d.coreMu.Lock()
	acts := d.core.Members(alive, detection)
	d.coreMu.Unlock()
	d.enqueue(func(time.Time) []members.DetectorAction { return acts })
}

func (d *failureDetector) run(ctx context.Context) {
	changed := func(_ network.Network, c network.Conn) {
		id := c.RemotePeer()
		d.enqueue(func(time.Time) []members.DetectorAction { return d.connectionChanged(id) })
	}
	bundle := &network.NotifyBundle{ConnectedF: changed, DisconnectedF: changed}
	d.host.Network().Notify(bundle)
	defer d.host.Network().StopNotify(bundle)
	for _, id := range d.host.Network().Peers() {
		d.enqueue(func(time.Time) []members.DetectorAction { return d.connectionChanged(id) })
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		acts, next := d.step(time.Now())
		for _, a := range acts {
			wg.Go(func() { d.execute(ctx, a) })
		}
		timer.Reset(next)
		select {
		case <-ctx.Done():
			return
		case <-d.wake:
		case <-timer.C:
		}
	}
}

// step passes the queued inputs to the detector. It returns what to do, and how long to wait
// afterwards.
func (d *failureDetector) step(now time.Time) (acts []members.DetectorAction, wait time.Duration) {
	d.mu.Lock()
	inbox := d.inbox
	d.inbox = nil
	d.mu.Unlock()
	d.coreMu.Lock()
	before := d.core.Version()
	for _, f := range inbox {
		acts = append(acts, f(now)...)
	}
	acts = append(acts, d.core.Tick(now)...)
	wait = time.Hour
	if next := d.core.Next(); !next.IsZero() {
		wait = max(next.Sub(now), time.Millisecond)
	}
	changed := d.core.Version() != before
	d.coreMu.Unlock()
	if changed {
		d.onChange()
	}
	return acts, wait
}

// connectionChanged checks whether there is still a connection to id. An event alone does not tell,
// because there can be several connections.
func (d *failureDetector) connectionChanged(id peer.ID) []members.DetectorAction {
	if d.host.Network().Connectedness(id) == network.Connected {
		d.core.Connected(id.String())
		return nil
	}
	return d.core.Disconnected(id.String())
}

// execute makes the probe that a describes, and queues the result for the detector.
func (d *failureDetector) execute(ctx context.Context, a members.DetectorAction) {
	if a.Gossip {
		m, ok := d.newestBoot(a.ID)
		answered := ok && d.ping(ctx, m) == members.ProbeOpen
		d.enqueue(func(now time.Time) []members.DetectorAction {
			d.core.Pinged(a.ID, a.Round, answered, now)
			return nil
		})
		return
	}
	var r members.ProbeResult
	if a.Helper == "" {
		r = d.probe(ctx, a.ID)
	} else {
		r = d.askHelper(ctx, a.Helper, a.ID)
	}
	d.enqueue(func(now time.Time) (acts []members.DetectorAction) {
		was, _, _ := d.core.Dead(a.ID)
		if a.Helper == "" {
			acts = d.core.Dialed(a.ID, a.Round, r, now)
		} else {
			d.core.Confirmed(a.ID, a.Helper, a.Round, r, now)
		}
		if dead, why, _ := d.core.Dead(a.ID); dead && !was {
			d.log.WithFields(logrus.Fields{"node": d.nameOf(a.ID), "why": why}).Warn("a node has died")
		}
		return acts
	})
}

// probe dials the peer port of id at the address that Serf knows. It does not use libp2p, which
// refuses a second dial to a dead peer for a while because of its backoff. It does not dial an undialable member: at
// its address another machine may refuse, such as a printer in this home.
func (d *failureDetector) probe(ctx context.Context, id string) members.ProbeResult {
	m, ok := d.newestBoot(id)
	if !ok || m.Status != members.Alive || d.routeTo(id).Undialable {
		return members.ProbeUnclear
	}
	return probePort(ctx, d.dial, m.PeerAddr().String(), probeTimeout)
}

// probePort dials a TCP port.
func probePort(ctx context.Context, dial DialFunc, addr string, timeout time.Duration) members.ProbeResult {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c, err := dial(ctx, "tcp", addr)
	switch {
	case err == nil:
		_ = c.Close()
		return members.ProbeOpen
	case errors.Is(err, syscall.ECONNREFUSED):
		return members.ProbeRefused
	}
	return members.ProbeUnclear
}

func (d *failureDetector) askHelper(ctx context.Context, helper, id string) members.ProbeResult {
	to, err := peer.Decode(helper)
	if err != nil {
		return members.ProbeUnclear
	}
	ctx, cancel := context.WithTimeout(network.WithNoDial(ctx, "probe"), confirmTimeout)
	defer cancel()
	var answer probeResponse
	if err := p2p.Request(ctx, d.host, to, probeProtocol, frameLimits, probeRequest{ID: id}, &answer); err != nil {
		d.log.WithError(err).WithField("node", d.nameOf(id)).Debug("a peer did not respond to a probe request")
		return members.ProbeUnclear
	}
	return answer.Result
}

// serve answers the requests of other nodes to dial a node. It dials only members, at the addresses
// known here, so that no peer can use this node to reach other hosts.
func (d *failureDetector) serve(ctx context.Context, st *p2p.Stream) error {
	var req probeRequest
	if err := st.Receive(&req); err != nil {
		return fmt.Errorf("cannot read the probe request: %w", err)
	}
	return st.Send(probeResponse{Result: d.probe(ctx, req.ID)})
}

// wakeUp wakes a goroutine that waits for wake. It does not block.
func wakeUp(wake chan struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}
