package volumes

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

const mostVoters = 15 // more members would only mean more questions

const renewPause = 10 * time.Second // between two questions of a home, at most

const renewSoon = time.Second // the same while it needs promises soon

const renewShare = 12 // of the time of a promise is between two questions

// promise is what a member remembers of a volume that it has promised.
type promise struct {
	engine string // of the node
	until  time.Time
	takes  bool // the node was not the home yet
}

// Grant lists those volumes that this member promises to the node that asks. Their records have to be on disk before it is told.
func (m *Manager) Grant(from api.NodeID, pleas []effect.LeaseRequest, now time.Time) (out []string) {
	w := m.host.World(now)
	if w.NotReady != nil {
		return nil // its table may be an old one
	}
	maps.DeleteFunc(m.promised, func(_ string, p promise) bool { return !now.Before(p.until) })
	engine := w.Node(from).Engine()
	for _, p := range pleas {
		home := record.PrimaryOf(m.index.Volumes[p.Volume])
		if engine == "" || home == nil || home.Quorum == nil || home.Stamp != p.Stamp || !m.mayPromise(w, engine, home, p.Failover) {
			continue
		}
		until := now.Add(time.Duration(home.Quorum.LeaseTime))
		if p.Failover {
			until = now.Add(home.Quorum.Margin())
		}
		m.promised[p.Volume] = promise{engine, until, p.Failover}
		out = append(out, p.Volume)
	}
	return out
}

// mayPromise reports whether this member may promise a volume to a node on an engine.
func (m *Manager) mayPromise(w *world.World, engine string, home *record.Volume, takes bool) bool {
	last := m.promised[home.Key.Name]
	elsewhere := last.engine != engine && w.Now.Before(last.until) && !m.bug.GrantsTwice()
	forgot := w.Now.Sub(m.started) < time.Duration(home.Quorum.LeaseTime) && !m.bug.GrantsAfterRestart()
	if takes {
		return home.Key.Engine != engine && !w.IsReachable(home) && !elsewhere && !forgot
	}
	return home.Key.Engine == engine && (!home.Quorum.Unconfirmed || !elsewhere && !forgot) && !(elsewhere && last.takes)
}

// vow is the promise of a member to this node.
type vow struct {
	asked time.Time
	lasts time.Duration
	stamp gossip.Stamp // of the record that both had
}

// guarded lists the volumes of this node that have a Guard, by name.
func (m *Manager) guarded() (out []*record.Volume) {
	for _, copies := range m.index.Volumes {
		if home := record.PrimaryOf(copies); home != nil && home.Quorum != nil && m.engine != "" && home.Key.Engine == m.engine {
			out = append(out, home)
		}
	}
	slices.SortFunc(out, func(a, b *record.Volume) int { return strings.Compare(a.Key.Name, b.Key.Name) })
	return out
}

// heldUntil returns the time until which enough members have promised a volume to this node.
func (m *Manager) heldUntil(w *world.World, home *record.Volume) time.Time {
	if home.Quorum.OldVoters != nil {
		return m.agreedUntil(w, home, home.Quorum.OldVoters, home.Quorum.Unconfirmed)
	}
	return m.agreedUntil(w, home, home.Quorum.Voters, home.Quorum.Unconfirmed)
}

// holds reports whether this node is the home of volumes, and enough members have promised them. Otherwise another one may have taken
// over, or be about to, and must find the copies as they are.
func (m *Manager) holds(w *world.World, volumes []string) bool {
	return !slices.ContainsFunc(volumes, func(name string) bool {
		home := record.PrimaryOf(m.index.Volumes[name])
		return home == nil || home.Key.Engine != m.engine || home.Quorum != nil && !m.heldUntil(w, home).After(w.Now)
	})
}

// agreedUntil returns the time until which enough of the voters have promised a volume to this node. With anew, only promises
// count that were made with the present record.
func (m *Manager) agreedUntil(w *world.World, home *record.Volume, voters []api.NodeID, anew bool) time.Time {
	lasts, ends := time.Duration(home.Quorum.LeaseTime), []time.Time{}
	for _, id := range voters {
		v, end := m.vows[home.Key.Name][id], time.Time{}
		switch {
		case m.index.IsRemoved(id):
			continue
		case id == m.self && m.mayPromise(w, m.engine, home, false):
			end = w.Now.Add(lasts)
		case !anew || v.stamp == home.Stamp:
			end = v.asked.Add(min(v.lasts, lasts))
		}
		ends = append(ends, end)
	}
	slices.SortFunc(ends, func(a, b time.Time) int { return b.Compare(a) })
	if need := world.QuorumSize(len(voters), len(ends), home.Quorum.Unconfirmed && !m.bug.PromotesWithHalf()); need > 0 {
		return ends[need-1]
	}
	return w.Now.Add(lasts)
}

// renew asks the members about all volumes as soon as that is due for one of them.
func (m *Manager) renew(w *world.World) []action.Action {
	var a action.RenewLeases
	due := false
	for _, home := range m.guarded() {
		lasts := time.Duration(home.Quorum.LeaseTime)
		pause := min(renewPause, lasts/renewShare)
		if home.Quorum.Unconfirmed || home.Quorum.OldVoters != nil || m.heldUntil(w, home).Before(w.Now.Add(lasts/2)) {
			pause = min(pause, renewSoon)
		}
		due = due || w.Now.Sub(m.askedAt) >= pause
		a.Volumes = append(a.Volumes, home.Key.Name)
	}
	if !due || m.asking {
		return nil
	}
	return []action.Action{a}
}

// flowOfRenew returns the flow that asks the members.
func (m *Manager) flowOfRenew() *flow.Flow {
	m.asking = true
	return m.flow(func(f *volumeFlow) {
		w, homes, ask := m.host.World(f.Now), m.guarded(), &effect.RequestLeases{}
		for _, home := range homes {
			ask.Requests = append(ask.Requests, effect.LeaseRequest{Volume: home.Key.Name, Stamp: home.Stamp})
			ask.To = append(ask.To, m.others(w, home.Quorum)...)
		}
		slices.Sort(ask.To)
		ask.To = slices.Compact(ask.To)
		asked := f.Now
		m.askedAt = asked
		_ = f.Do(ask) // who does not answer promises nothing
		m.asking = false
		for id, names := range ask.Granted {
			for _, home := range homes {
				if slices.Contains(names, home.Key.Name) {
					m.noteVow(home, id, asked)
				}
			}
		}
	})
}

// others lists the other members whose promises count, and that are alive.
func (m *Manager) others(w *world.World, g *record.Quorum) []api.NodeID {
	return slices.DeleteFunc(slices.Concat(g.Voters, g.OldVoters), func(id api.NodeID) bool { return id == m.self || !w.Node(id).Alive })
}

// noteVow notes that a member has promised a volume to this node.
func (m *Manager) noteVow(home *record.Volume, by api.NodeID, asked time.Time) {
	if m.vows[home.Key.Name] == nil {
		m.vows[home.Key.Name] = map[api.NodeID]vow{}
	}
	m.vows[home.Key.Name][by] = vow{asked, time.Duration(home.Quorum.LeaseTime), home.Stamp}
}
