package presence

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/transport/subnet"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// A member that does not answer may have halted, or may be running out of this node's reach. This node dials its peer port again and
// again to find out which; see [members.Route.Halted].

const (
	greetingTimeout = time.Second // in which a running agent sends its first bytes on a new connection
	minHaltPause    = 500 * time.Millisecond

	// haltPausePerMember, times the live members, is the longest pause between two dials. So a dead host gets about as many dials in a
	// large cluster as in a small one.
	haltPausePerMember = 2 * time.Second
)

// A haltWatch follows one member until it is alive again.
type haltWatch struct {
	revision  uint64 // of the member when the watch began; 0 if Serf did not know it
	stop      context.CancelFunc
	halted    atomic.Bool
	deadSince atomic.Pointer[time.Time] // set if the member has been found dead before Serf did
}

// watchHalts begins to watch the members that are dead or may be, and ends the watches of those that have been heard of since.
func (m *Membership) watchHalts(ctx context.Context) {
	probesFail := m.probesFail()
	for id, mem := range m.Newest() {
		if watch := m.haltWatchOf(id); watch != nil {
			if mem.Status == members.Alive && mem.Revision != watch.revision {
				m.endHaltWatch(id, watch)
			}
			continue
		}
		if dead, _, _ := m.Dead(id); dead || probesFail || mem.Status == members.Failed || m.isSilent(id) {
			m.beginHaltWatch(ctx, id)
		}
	}
}

// watchUnseen begins to watch the nodes in the peer book that have not appeared soon after this one has started.
func (m *Membership) watchUnseen(ctx context.Context) {
	if timing.Sleep(ctx, m.cfg.Profile.DetectionTime(1)) {
		for _, id := range m.Absent() {
			m.beginHaltWatch(ctx, id)
		}
	}
}

func (m *Membership) haltWatchOf(id string) *haltWatch {
	stored, _ := m.halts.Load(id)
	watch, _ := stored.(*haltWatch)
	return watch
}

func (m *Membership) beginHaltWatch(ctx context.Context, id string) {
	if _, ok := m.directAddr(id); !ok || id == m.cfg.ID || m.cfg.Host == nil {
		return
	}

	mem, _ := m.newestBoot(id)
	ctx, stop := context.WithCancel(ctx)
	watch := &haltWatch{revision: mem.Revision, stop: stop}
	if _, exists := m.halts.LoadOrStore(id, watch); exists {
		stop()
		return
	}
	m.tasks.Go(func() {
		defer m.endHaltWatch(id, watch)
		m.followHalt(ctx, id, watch)
	})
}

func (m *Membership) endHaltWatch(id string, watch *haltWatch) {
	watch.stop()
	if m.halts.CompareAndDelete(id, watch) && (watch.halted.Load() || watch.deadSince.Load() != nil) {
		m.cfg.OnChange()
	}
}

// followHalt keeps a watch current until ctx ends, the member answers gossip, or it cannot be dialled any more.
func (m *Membership) followHalt(ctx context.Context, id string, watch *haltWatch) {
	began := time.Now()
	seemedHalted := false
	for {
		addr, ok := m.directAddr(id)
		if !ok || m.answersGossip(ctx, id) {
			return
		}

		// Lost packets, or a pause of this process, can make a host seem missing or an agent frozen. So that has to be seen twice.
		seemsHalted, certain := m.probeHalt(ctx, addr, began)
		halted := seemsHalted && (certain || seemedHalted)
		seemedHalted = seemsHalted
		changed := watch.halted.Swap(halted) != halted

		// While most probes fail, Serf takes up to eight times as long for its verdicts. The watch begins some seconds after the
		// fault, so a stall is still tolerated for about as long as usual.
		living := 1 + len(m.livingOthers())
		serfIsLate := m.serfIsSlowed() && time.Since(began) >= m.cfg.Profile.DetectionTime(living)/2
		if halted && serfIsLate && watch.deadSince.CompareAndSwap(nil, new(time.Now())) {
			changed = true
		}
		if changed {
			m.cfg.OnChange()
		}

		pause := min(max(time.Since(began)/4, minHaltPause), time.Duration(living)*haltPausePerMember)
		if !timing.Sleep(ctx, pause) {
			return
		}
	}
}

// directAddr returns the peer address of a member that has not left. It returns false for one behind NAT or a relay: at its address
// another machine may answer, or this one, or none.
func (m *Membership) directAddr(id string) (netip.AddrPort, bool) {
	if mem, known := m.newestBoot(id); known {
		return mem.PeerAddr(), mem.Status != members.Left && !m.router.RouteTo(id).Undialable
	}

	m.bookMu.Lock()
	defer m.bookMu.Unlock()
	known := m.book.peers[id]
	return netip.AddrPortFrom(known.Addr.Addr(), known.PeerPort), known.PeerPort != 0
}

// answersGossip reports whether Serf lists a member as alive, and it answers a ping.
func (m *Membership) answersGossip(ctx context.Context, id string) bool {
	ctx, cancel := context.WithTimeout(ctx, max(m.overload.PingTimeout(), minPingTimeout))
	defer cancel()
	mem, _ := m.newestBoot(id)
	return mem.Status == members.Alive && m.ping(ctx, mem) == members.ProbeOpen
}

// probeHalt dials a peer port once, and reports whether no agent seems to run there. Only a refusal is certain. lostAt is
// when the watch began.
func (m *Membership) probeHalt(ctx context.Context, addr netip.AddrPort, lostAt time.Time) (halted, certain bool) {
	dialing, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	conn, err := m.dialAnew(dialing, addr, lostAt)
	if err != nil {
		refused := errors.Is(err, syscall.ECONNREFUSED)
		return refused || errors.Is(err, subnet.ErrMissing), refused
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()

	// At the end of a partition, connections succeed before gossip does. Unlike a frozen agent, a running one then sends a greeting.
	_ = conn.SetReadDeadline(time.Now().Add(max(m.overload.PingTimeout(), greetingTimeout))) // fails only if Read does too
	_, err = conn.Read(make([]byte, 1))
	return errors.Is(err, os.ErrDeadlineExceeded), false
}

// dialAnew dials after a new lookup of the address. A simulated network reports missing hosts by itself.
func (m *Membership) dialAnew(ctx context.Context, addr netip.AddrPort, lostAt time.Time) (net.Conn, error) {
	if m.cfg.Transport != nil {
		return m.cfg.Dial(ctx, "tcp", addr.String())
	}
	return subnet.Dial(ctx, m.cfg.Dial, addr, lostAt)
}

// haltedSince returns when a member that Serf still lists as alive was found dead because it has halted, or nil.
func (m *Membership) haltedSince(id string) *time.Time {
	watch := m.haltWatchOf(id)
	if watch == nil {
		return nil
	}
	if mem, _ := m.newestBoot(id); mem.Status != members.Alive || mem.Revision != watch.revision {
		return nil
	}
	return watch.deadSince.Load()
}

// isHalted returns the value of [members.Route.Halted].
func (m *Membership) isHalted(id string) bool {
	if m.detector == nil {
		return false
	}
	if refused, _, _ := m.detector.dead(id); refused {
		return true
	}

	watch := m.haltWatchOf(id)
	if watch == nil || !watch.halted.Load() {
		return false
	}
	mem, _ := m.newestBoot(id)
	return mem.Status != members.Alive || m.haltedSince(id) != nil
}
