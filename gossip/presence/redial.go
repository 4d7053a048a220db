package presence

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/gossip/members"
)

// redialLoop updates the peer book, and dials the nodes in it and the seeds, with backoff, for as long as they are
// not alive.
func (m *Membership) redialLoop(ctx context.Context) {
	plan := redialPlan{first: time.Second, cap: m.cfg.Profile.redialCap()}
	var logged time.Time
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.redialNow:
		case <-timer.C:
		}
		m.updateBook()
		living := alive(m.Members())
		known := map[netip.AddrPort]bool{}
		for _, mem := range living {
			known[mem.GossipAddr()] = true
		}
		m.bookMu.Lock()
		for _, addr := range m.book.removedAddresses() {
			known[addr] = true
		}
		m.bookMu.Unlock()
		missing := m.addressesToDial(living, known)
		if m.isLeaving() || m.IsBanned(m.cfg.ID) {
			missing = nil
		}
		plan.cap = m.redialCap(missing)
		try, next := plan.due(missing, time.Now(), rand.Float64())
		joined, err := m.joinAny(ctx, try, known)
		if len(joined) > 0 {
			m.refresh()
		}
		if len(try) > 0 {
			m.sawOtherSecret.Store(errors.Is(err, ErrWrongToken))
		}
		alone := err != nil && !errors.Is(err, errOnlyMembers) && len(m.livingOthers()) == 0
		if alone && time.Since(logged) >= time.Minute && ctx.Err() == nil && !m.isLeaving() {
			logged = time.Now()
			m.log.WithError(err).WithField("known", len(missing)).
				Warn("cannot reach any known node; retrying. " +
					"Check that orch is running on the other nodes and that their ports are open, " +
					"by default 7071 (TCP and UDP) and 7072 (TCP). If their addresses have changed, " +
					"rejoin with a new address: orch join PEER")
		}
		timer.Stop()
		if !next.IsZero() {
			timer.Reset(max(time.Until(next), 10*time.Millisecond))
		}
	}
}

// isLeaving reports whether Leave has been called. Serf refuses all joins from then on.
func (m *Membership) isLeaving() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.leaving
}

// redialCap returns the longest wait between two dials of the missing addresses. It is short if one of them may not be able to call this
// node: a server that is back waits only half a minute before it replaces the tasks of those who have not called.
func (m *Membership) redialCap(missing []string) time.Duration {
	usual := m.cfg.Profile.redialCap()
	waits := func(addr string) bool {
		ap, err := netip.ParseAddrPort(addr)
		return err == nil && m.router.CannotDialUs(m.memberAt(ap))
	}
	if !slices.ContainsFunc(missing, waits) {
		return usual
	}
	return min(usual, 4*time.Second+time.Duration(len(missing))*time.Second/4)
}

// memberAt returns a member with that gossip address. If there is none, the result has only the address.
func (m *Membership) memberAt(addr netip.AddrPort) members.Member {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, mem := range m.members {
		if mem.GossipAddr() == addr {
			return mem
		}
	}
	return members.Member{Addr: addr.Addr()}
}

// AddSeeds adds addresses to the seeds and has them dialled now, even those of removed nodes. The peer book
// remembers the nodes that answer.
func (m *Membership) AddSeeds(addrs []string) {
	m.bookMu.Lock()
	seeds := slices.Clone(m.seeds)
	for _, addr := range addrs {
		if !slices.Contains(seeds, addr) {
			seeds = append(seeds, addr)
		}
		target, _ := gossipTarget(addr)
		if ap, err := netip.ParseAddrPort(target); err == nil {
			m.book.reuse(ap)
		}
	}
	m.seeds = seeds[max(0, len(seeds)-maxSeeds):]
	m.bookMu.Unlock()
	wakeUp(m.redialNow)
	wakeUp(m.resolveNow)
}

// SawOtherSecret reports whether the latest redial of absent nodes met a node with another cluster secret, or a node has called with the
// key of ExpectKey. The secret may have been rotated while this node was away.
func (m *Membership) SawOtherSecret() bool {
	return m.sawOtherSecret.Load() || m.transport != nil && m.transport.gate.sawNext.Load()
}

// ExpectKey says which gossip key the cluster may use next; nil is none. A server whose members are all behind NAT cannot call them, and
// learns only from their calls that they have changed the key.
func (m *Membership) ExpectKey(key []byte) {
	if m.transport != nil {
		m.transport.gate.expect(key)
	}
}

func (m *Membership) updateBook() {
	newest := maps.Clone(m.Newest())
	for id, mem := range newest {
		if m.router.RouteTo(id).Undialable {
			mem.PeerPort = 0
			newest[id] = mem
		}
	}

	m.bookMu.Lock()
	defer m.bookMu.Unlock()
	if m.book.update(newest, m.cfg.ID, time.Now()) {
		m.saveBook()
	}
}

// saveBook saves the book and logs an error. The caller holds bookMu.
func (m *Membership) saveBook() {
	if err := m.book.save(); err != nil {
		m.log.WithError(err).Error("failed to save the list of known peers")
	}
}

// addressesToDial returns the addresses at which nodes may be found that are not alive. First come the latest
// addresses of such nodes in the peer book, the seeds, and what the DNS says of them; then the earlier addresses
// of these nodes. A node that is alone also dials the addresses by which it once joined the cluster. Addresses in
// known, which are those of living members and of removed nodes, are left out.
func (m *Membership) addressesToDial(living map[string]members.Member, known map[netip.AddrPort]bool) []string {
	var last, earlier []string
	alone := len(m.livingOthers()) == 0
	m.bookMu.Lock()
	for id, p := range m.book.peers {
		if _, ok := living[id]; ok || id == m.cfg.ID {
			continue
		}
		last = append(last, p.Addr.String())
		for _, addr := range p.Earlier {
			earlier = append(earlier, addr.String())
		}
	}
	if alone && len(last) > 0 {
		earlier = append(earlier, m.book.joined...)
	}
	seeds := m.seeds
	for _, found := range m.resolved {
		for _, addr := range found {
			last = append(last, addr.String())
		}
	}
	m.bookMu.Unlock()
	for _, seed := range seeds {
		if target, err := gossipTarget(seed); err == nil {
			last = append(last, target)
		}
	}
	slices.Sort(last)
	slices.Sort(earlier)
	listed := map[string]bool{}
	return slices.DeleteFunc(append(last, earlier...), func(addr string) bool {
		ap, err := netip.ParseAddrPort(addr)
		skip := listed[addr] || err == nil && (known[ap] || m.isSelf(ap))
		listed[addr] = true
		return skip
	})
}
