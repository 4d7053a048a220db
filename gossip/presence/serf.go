package presence

import (
	"cmp"
	"context"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"
)

// gossipLabel is the same for all clusters. The key separates them: with a wrong key a node can
// report a wrong token, but with a wrong label it could not tell another cluster from another
// program.
const gossipLabel = "orch"

// forgetAfter is how long Serf lists a boot that has failed or left. Every start of a node adds a
// boot, so this limits the list.
const forgetAfter = 30 * time.Minute

// listen returns cfg.Transport, or binds the gossip port if there is none.
func (m *Membership) listen(ctx context.Context) (memberlist.Transport, error) {
	if m.cfg.Transport != nil {
		return m.cfg.Transport, nil
	}
	t, err := newTransport(m.cfg.Bind, m.cfg.Port, m.cfg.Key, serfName(m.cfg.ID, m.cfg.Boot))
	if err != nil {
		return nil, m.bindError(ctx, err)
	}
	m.transport = t
	if m.cfg.Paths != nil {
		t.dial = m.cfg.Paths.DialContext
	}
	if m.cfg.Circuits != nil {
		m.openRoutes(t)
	}
	m.tasks.Go(t.forward)
	m.cfg.Port = t.port()
	return t, nil
}

func (m *Membership) serfConfig(transport memberlist.Transport) *serf.Config {
	p := m.cfg.Profile
	list := p.memberlist()
	list.Transport = transport
	list.Merge, list.Alive = versionFilter{m}, versionFilter{m}
	list.Ping = &m.probes
	list.BindPort = m.cfg.Port
	list.AdvertisePort = cmp.Or(m.cfg.AdvertisePort, m.cfg.Port)
	list.AdvertiseAddr = cmp.Or(m.cfg.Advertise.Unmap(), boundAddr(m.cfg.Bind), loopback).String()
	list.SecretKey = m.cfg.Key
	list.LogOutput = nil

	conf := serf.DefaultConfig()
	conf.MemberlistConfig = list
	conf.NodeName = serfName(m.cfg.ID, m.cfg.Boot)
	m.mu.Lock()
	m.firstTags = m.ownTags()
	m.mu.Unlock()
	conf.Tags = padTags(m.firstTags, rand.IntN(maxPadding))
	conf.BroadcastTimeout = p.broadcastTimeout()
	conf.LeavePropagateDelay = p.broadcastTimeout() / 2
	conf.ReconnectInterval = p.reconnectInterval()
	conf.ReconnectTimeout = forgetAfter
	conf.TombstoneTimeout = forgetAfter
	conf.DisableCoordinates = true
	conf.ValidateNodeNames = true
	// Names are unique because they contain the boot. Serf's conflict resolution would only shut
	// down nodes whose address has changed.
	conf.EnableNameConflictResolution = false
	return conf
}

// drainEvents receives Serf's events. Serf sends them with its own lock held, and stands still if
// nobody receives them. New tags go to refreshLoop as they are, if it keeps up. Any other event makes it read all members from Serf.
func (m *Membership) drainEvents(events <-chan serf.Event) {
	for {
		select {
		case event := <-events:
			if e, ok := event.(serf.MemberEvent); ok && e.Type == serf.EventMemberUpdate && len(m.serfUpdated) < cap(m.serfUpdated) {
				m.serfUpdated <- e.Members // nobody else sends
			} else if query, ok := event.(*serf.Query); ok && query.Name == cloneQuery {
				m.clonesHeard.Store(query.SourceNode(), time.Now())
			} else {
				wakeUp(m.serfChanged)
			}
		case <-m.serf.ShutdownCh():
			return // the buffer of events has room for those still being sent
		}
	}
}
