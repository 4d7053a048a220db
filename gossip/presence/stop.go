package presence

import (
	"time"

	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// An agent that is stopped leaves its tasks running. They keep running for as long as its host refuses connections: a host that has been
// silent in between may have rebooted. The peer book has the stopped agents, so that their watches outlast a restart of this one.

const (
	stopProbeEvery   = time.Second
	stopProbeTimeout = 1500 * time.Millisecond // in which TCP sends its first packet twice
	stopProbeMisses  = 2                       // a single timeout may be due to a pause of this process

	// maxPortOpen is how long the port may be open while the agent exits, or its successor starts. Later, another node has the address.
	maxPortOpen = time.Minute
)

// WatchStop watches the host of a member whose given boot is about to exit and leave its tasks running; see [members.Route.Stopped].
// It does not block.
func (m *Membership) WatchStop(id, boot string) {
	if !validBoot(boot) {
		return
	}
	m.stops.Store(id, boot)

	go func() {
		m.storeStop(id)
		m.awaitEndOfStop(id, boot)
		m.stops.CompareAndDelete(id, boot)
		m.storeStop(id)
		m.cfg.OnChange()
	}()
}

// resumeStopWatches continues the watches of this node's previous boot.
func (m *Membership) resumeStopWatches() {
	m.bookMu.Lock()
	defer m.bookMu.Unlock()
	for id, known := range m.book.peers {
		if known.StoppedBoot != "" {
			m.WatchStop(id, known.StoppedBoot)
		}
	}
}

// awaitEndOfStop returns when the member has another boot, or its host no longer refuses connections.
func (m *Membership) awaitEndOfStop(id, boot string) {
	var misses int
	for refusedAt := time.Now(); time.Since(refusedAt) < maxPortOpen && !m.hasOtherBoot(id, boot); {
		addr, isDirect := m.directAddr(id)
		if !isDirect || misses == stopProbeMisses {
			return
		}

		result := probePort(m.closeCtx, m.cfg.Dial, addr.String(), stopProbeTimeout)
		if result == members.ProbeUnclear {
			misses++
			continue
		}
		if result == members.ProbeRefused {
			refusedAt = time.Now()
		}

		misses = 0
		if !timing.Sleep(m.closeCtx, stopProbeEvery) {
			return
		}
	}
}

// storeStop saves in the peer book whether a member is stopped. A watch that ends with this agent stays there.
func (m *Membership) storeStop(id string) {
	m.bookMu.Lock()
	defer m.bookMu.Unlock()
	known, ok := m.book.peers[id]
	boot := m.stoppedBoot(id)
	if !ok || known.StoppedBoot == boot || m.closeCtx.Err() != nil {
		return
	}

	known.StoppedBoot = boot
	m.book.peers[id] = known
	m.saveBook()
}

// stoppedBoot returns the boot of a member that is watched because it was stopped, or "".
func (m *Membership) stoppedBoot(id string) string {
	stored, _ := m.stops.Load(id)
	boot, _ := stored.(string)
	return boot
}

func (m *Membership) hasOtherBoot(id, boot string) bool {
	newest, known := m.newestBoot(id)
	return known && newest.Boot != boot
}

// isStopped returns the value of [members.Route.Stopped].
func (m *Membership) isStopped(id string) bool {
	boot := m.stoppedBoot(id)
	return boot != "" && !m.hasOtherBoot(id, boot)
}
