package presence

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

const (
	dialbackProtocol    = "/orch/dialback/1"
	dialbackDialTimeout = 2 * time.Second // for one dial, and until Serf knows the node
	dialbackTimeout     = 8 * time.Second
	dialbackRetry       = 200 * time.Millisecond
	pingTimeout         = 5 * time.Second // many nodes may be joining a busy machine
)

// ErrNotDialable means that this node has a connection with a member, which cannot dial it back. It wraps ErrUnreachable, and has its text.
var ErrNotDialable = fmt.Errorf("%w", ErrUnreachable)

type dialbackRequest struct {
	Boot string `json:"boot"`
}

// DialbackResponse is what a member found when it dialled the three ports of the node that asked for it.
type DialbackResponse struct {
	GossipTCP members.ProbeResult `json:"gossip_tcp"`
	GossipUDP members.ProbeResult `json:"gossip_udp"`
	PeerTCP   members.ProbeResult `json:"peer_tcp"`
}

// CheckReachable asks helper, a living member, to dial this node at its advertised address. The
// error says which port cannot be reached, and from where. It wraps ErrNotDialable if helper has
// answered; see [Membership.CheckBehindNAT].
func (m *Membership) CheckReachable(ctx context.Context, helper peer.ID) error {
	if m.cfg.Host == nil {
		return errors.New("cannot check reachability: no libp2p host")
	}
	limit := dialbackTimeout
	if end, ok := ctx.Deadline(); ok { // if the caller has more time, wait longer for a busy helper
		limit = max(limit, time.Until(end)*4/5)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	other, ok := m.newestBoot(helper.String())
	if !ok {
		return fmt.Errorf("cannot check reachability: node %s is not in the cluster", helper)
	}
	if err := connectMember(ctx, m.cfg.Host, other); err != nil {
		if back := m.cfg.Host.Network().Connectedness(helper); back != network.Connected {
			return fmt.Errorf("this node %w %s/tcp, the other node's peer port: open TCP %d on that host: %w",
				ErrUnreachable, other.PeerAddr(), other.PeerPort, err)
		}
	}
	answer, err := m.askDialback(ctx, helper)
	if err != nil {
		return fmt.Errorf("timed out waiting for %s to confirm that it can reach this node (either node may be overloaded; try again): %w",
			other.Addr, err)
	}
	return ExplainDialback(other.Addr.String(), m.Self(), answer)
}

// CheckPeerPorts dials the peer ports of up to 16 members. If none answers, the error lists
// them. If there is no other member, it returns nil.
func (m *Membership) CheckPeerPorts(ctx context.Context) error {
	var addrs []string
	for _, other := range m.othersNotLeft() {
		if len(addrs) < maxDials {
			addrs = append(addrs, other.PeerAddr().String())
		}
	}
	results := make([]members.ProbeResult, len(addrs))
	var probes sync.WaitGroup
	for i, addr := range addrs {
		probes.Go(func() { results[i] = probePort(ctx, m.cfg.Dial, addr, dialbackDialTimeout) })
	}
	probes.Wait()
	if len(addrs) == 0 || slices.Contains(results, members.ProbeOpen) {
		return nil
	}
	if err := m.explainAnnounced(); err != nil {
		return err
	}
	slices.Sort(addrs)
	return fmt.Errorf("this node %w the peer port of any other node (tcp %s): open the port on these hosts",
		ErrUnreachable, strings.Join(addrs, ", "))
}

// askDialback asks helper to dial this node's ports, and retries until it responds or ctx ends: a busy helper may
// not know this boot yet, or may refuse further requests.
func (m *Membership) askDialback(ctx context.Context, helper peer.ID) (answer DialbackResponse, err error) {
	again := time.NewTicker(dialbackRetry)
	defer again.Stop()
	for {
		callErr := p2p.Request(ctx, m.cfg.Host, helper, dialbackProtocol, frameLimits, dialbackRequest{Boot: m.cfg.Boot}, &answer)
		if callErr == nil {
			return answer, nil
		}
		if err == nil || ctx.Err() == nil { // keep the error from before the timeout: it says more
			err = callErr
		}
		select {
		case <-ctx.Done():
			return answer, err
		case <-again.C:
		}
	}
}

// ExplainDialback returns an error that names the ports of self that the member at from could not
// reach, or nil if it reached all.
func ExplainDialback(from string, self members.Member, a DialbackResponse) error {
	type port struct {
		number int
		proto  string
		result members.ProbeResult
	}
	ports := []port{{self.GossipPort, "tcp", a.GossipTCP}, {self.GossipPort, "udp", a.GossipUDP}, {self.PeerPort, "tcp", a.PeerTCP}}
	var bad []port
	var says, open []string
	for _, p := range ports {
		if p.result == members.ProbeOpen {
			continue
		}
		verb := "does not answer"
		if p.result == members.ProbeRefused {
			verb = "refuses"
		}
		bad = append(bad, p)
		says = append(says, fmt.Sprintf("%d/%s %s", p.number, p.proto, verb))
		open = append(open, fmt.Sprintf("%s %d", strings.ToUpper(p.proto), p.number))
	}
	switch {
	case len(bad) == 0:
		return nil
	case len(bad) == len(ports):
		return fmt.Errorf("%s %w this node at %s (%s): open %s or set --advertise", from, ErrNotDialable,
			self.Addr, strings.Join(says, ", "), strings.Join(open, ", "))
	case len(bad) == 1 && bad[0].proto == "udp":
		return fmt.Errorf("%s %w this node at %s/udp (tcp works): open UDP %d or set --advertise", from, ErrNotDialable,
			self.GossipAddr(), self.GossipPort)
	}
	return fmt.Errorf("%s %w this node at %s (%s; the other ports work): open %s or set --advertise", from, ErrNotDialable,
		self.Addr, strings.Join(says, ", "), strings.Join(open, " and "))
}

// serveDialback dials the node that asks, at the address that Serf knows. The asker is the
// authenticated peer of the stream, so it cannot have other hosts dialled.
func (m *Membership) serveDialback(ctx context.Context, st *p2p.Stream) error {
	var req dialbackRequest
	if err := st.Receive(&req); err != nil {
		return fmt.Errorf("cannot read the request for a reachability check: %w", err)
	}
	asker, ok := m.awaitMember(ctx, st.Conn().RemotePeer().String(), req.Boot)
	if !ok {
		return errors.New("refused a reachability check from a node that is not in the cluster")
	}
	var answer DialbackResponse
	var probes sync.WaitGroup
	probes.Go(func() { answer.GossipUDP = m.pingAddress(ctx, asker) })
	probes.Go(func() {
		answer.GossipTCP = probePort(ctx, m.cfg.Dial, asker.GossipAddr().String(), dialbackDialTimeout)
	})
	probes.Go(func() { answer.PeerTCP = probePort(ctx, m.cfg.Dial, asker.PeerAddr().String(), dialbackDialTimeout) })
	probes.Wait()
	return st.Send(answer)
}

// awaitMember waits until Serf knows a node that has just joined. The node may count as failed by
// now, as it does if none of its ports can be reached.
func (m *Membership) awaitMember(ctx context.Context, id, boot string) (members.Member, bool) {
	ctx, cancel := context.WithTimeout(ctx, dialbackDialTimeout)
	defer cancel()
	look := time.NewTicker(50 * time.Millisecond)
	defer look.Stop()
	for {
		for _, mem := range m.Members() {
			if mem.ID == id && mem.Boot == boot && mem.Status != members.Left {
				return mem, true
			}
		}
		select {
		case <-ctx.Done():
			return members.Member{}, false
		case <-look.C:
		}
	}
}

// ping checks whether a member answers by the route that gossip takes.
func (m *Membership) ping(ctx context.Context, to members.Member) members.ProbeResult {
	if m.router.Carries(to.ID, to.Boot) {
		return m.pingThroughSerf(ctx, to)
	}
	return m.pingAddress(ctx, to)
}

// pingAddress checks whether the gossip port of a member answers by UDP.
func (m *Membership) pingAddress(ctx context.Context, to members.Member) members.ProbeResult {
	if m.transport == nil {
		return m.pingThroughSerf(ctx, to)
	}
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	if m.probeUDP(ctx, to) {
		return members.ProbeOpen
	}
	return members.ProbeUnclear
}

// pingThroughSerf repeats Serf's own ping until the member answers one in time.
func (m *Membership) pingThroughSerf(ctx context.Context, to members.Member) members.ProbeResult {
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	for ctx.Err() == nil {
		if m.serfPing(serfName(to.ID, to.Boot), to.GossipAddr()) {
			return members.ProbeOpen
		}
	}
	return members.ProbeUnclear
}
