package sim

import (
	"errors"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
)

// These say how long an agent waits for a response.
const (
	wait            = 3 * time.Second
	coordinatesWait = 2 * time.Second                      // after asking whether a node coordinates a job
	awardWait       = bidding.AwardTimeout + 5*time.Second // for an answer that is late, but not lost
)

// slowest is how much later a message arrives over a slow link, at most.
const slowest = time.Second

// send calls do at another agent some time later, unless the message is lost or that agent has
// ended by then.
func (a *agent) send(to api.NodeID, do func(dst *agent)) { a.deliver(to, do, func() {}) }

// deliver is like send, and calls lost if the message does not arrive.
func (a *agent) deliver(to api.NodeID, do func(dst *agent), lost func()) {
	s := a.sim
	if to == a.id {
		a.after(0, func() { do(a) })
		return
	}
	h := s.byID[to]
	if h == nil || h.agent == nil || h.agent.id != to {
		lost()
		return
	}
	dst := h.agent
	deliveries := 1
	if s.busy() && s.chance(s.noise.twice) {
		deliveries = 2
	}
	for range deliveries {
		if s.busy() && s.chance(s.noise.lost) {
			lost()
			continue
		}
		late := time.Duration(0)
		if s.cut[[2]int{a.host.index, h.index}] == slow {
			late = s.upTo(slowest)
		}
		s.after(late+s.delay(), func() {
			if !s.passes(a.host, dst.host) || !dst.running() {
				lost()
				return
			}
			dst.whenAwake(func() { do(dst) })
		})
	}
}

// ask sends a request to another node, where serve handles it. When serve calls answer, the function that it passes runs on the
// requesting agent. If no response comes in time, fail is called.
func (a *agent) ask(to api.NodeID, serve func(dst *agent, answer func(func())), fail func(error)) {
	a.askFor(wait, to, serve, fail)
}

// askFor is like ask, but waits for as long as patience says. If a message is lost, its stream
// breaks, and the asking node gives up after the usual time.
func (a *agent) askFor(patience time.Duration, to api.NodeID, serve func(dst *agent, answer func(func())), fail func(error)) {
	over, broken := false, false
	lost := func() { broken = true }
	a.deliver(to, func(dst *agent) {
		serve(dst, func(take func()) {
			dst.deliver(a.id, func(*agent) {
				if !over {
					over = true
					take()
				}
			}, lost)
		})
	}, lost)
	giveUp := func() {
		if !over {
			over = true
			fail(errors.New("no answer"))
		}
	}
	a.after(min(wait, patience), func() {
		if patience > wait && !broken {
			a.after(patience-wait, giveUp)
		} else {
			giveUp()
		}
	})
}

// synced reports whether this node knows that it has compared tables with another one since they
// connected.
func (a *agent) synced(id api.NodeID) bool {
	return id == a.id || a.link(id).synced
}

// trusts reports whether the records in another agent's message may be merged: both sides must have
// compared tables. sent says whether the other side had done so when it sent the message.
func (a *agent) trusts(from *agent, sent bool) bool {
	if !sent || !a.synced(from.id) {
		return false
	}
	return a == from || a.link(from.id).boot == from.boot
}

// push sends records to another node's disk, if the two have compared tables. If not, it starts a
// sync. forward asks that node to pass them on along the tree.
func (a *agent) push(id api.NodeID, recs []gossip.Record, forward bool, done func()) {
	sent := a.synced(id)
	recs = slices.DeleteFunc(recs, func(r gossip.Record) bool { _, ok := a.table.Get(r.Key); return !ok })
	if !sent || len(recs) == 0 {
		a.sync(id)
		return
	}
	a.ask(id, func(dst *agent, answer func(func())) {
		if !dst.trusts(a, sent) {
			dst.sync(a.id)
			return
		}
		dst.takePush(a.id, forward, recs...)
		dst.durable(func() { answer(done) })
	}, func(error) {})
}

// syncExchange is one sync of two agents' tables. Its messages arrive in order, or the sync breaks off.
type syncExchange struct {
	n        int
	began    time.Time // by the clock of the first side
	sides    [2]*agent
	sessions [2]*gossip.Session
	boots    [2]string
	over     bool
}

// sync starts a sync with a peer, unless one is running.
func (a *agent) sync(id api.NodeID) {
	l := a.link(id)
	if h := a.sim.byID[id]; l.syncing != 0 || !l.connected || h == nil || max(h.lags, a.host.lags) > a.sim.now {
		return
	}
	a.sim.syncs++
	c := &syncExchange{n: a.sim.syncs, began: a.now()}
	l.syncing = c.n
	a.after(5*time.Second, func() {
		if l.syncing == c.n {
			l.syncing = 0
			l.behind = true
			c.over = true
		}
	})
	a.durable(func() {
		h := a.sim.byID[id]
		if h == nil || h.agent == nil || h.agent.id != id || !l.connected {
			return
		}
		dst := h.agent
		c.sides, c.boots = [2]*agent{a, dst}, [2]string{a.boot, dst.boot}
		var hello gossip.SyncMessage
		c.sessions[0], hello = a.table.StartSync(a.now(), a.syncArgs(id))
		c.send(0, []gossip.SyncMessage{hello}, false)
	})
}

func (a *agent) syncArgs(id api.NodeID) gossip.SyncArgs {
	return gossip.SyncArgs{Peer: string(id), Boot: a.boot, Members: a.others(), SendHeard: true}
}

// send brings messages of one side to the other.
func (c *syncExchange) send(from int, msgs []gossip.SyncMessage, last bool) {
	a, to := c.sides[from], c.sides[1-from]
	if last && len(msgs) == 0 {
		return
	}
	sent := false
	a.send(to.id, func(dst *agent) {
		if dst != to || c.over || sent || !a.running() {
			return
		}
		sent = true // a stream delivers nothing twice
		if c.sessions[1-from] == nil {
			c.sessions[1-from] = dst.table.AnswerSync(dst.now(), dst.syncArgs(a.id))
		}
		for _, m := range msgs {
			if !c.step(1-from, m) {
				return
			}
		}
	})
}

// step handles one message on one side, and reports whether more may come.
func (c *syncExchange) step(side int, m gossip.SyncMessage) bool {
	a, other := c.sides[side], c.sides[1-side]
	out, err := c.sessions[side].Step(a.now(), m)
	a.propagate(out.Merged, other.id)
	if err != nil {
		c.over = true
		if !errors.Is(err, gossip.ErrProtocol) {
			return false // it broke off, and another sync will start
		}
		a.sim.broken("sync of " + a.host.name + " with " + other.host.name + ": " + err.Error())
		return false
	}
	if len(out.Quarantined) > 0 {
		keys := make([]string, len(out.Quarantined))
		for i, r := range out.Quarantined {
			keys[i] = r.Key
			a.sim.quarantine(a, r)
		}
		a.core.Table.Apply(a.now(), nil, keys)
		a.commit(nil, keys)
	}
	rest := func() {
		if out.Complete {
			a.completed(c, side)
		}
		if len(out.Send) > 0 {
			c.send(side, out.Send, out.Complete)
		}
	}
	if out.Durable {
		a.durable(rest)
	} else {
		rest()
	}
	return !out.Complete
}

// completed marks a sync as complete on one side.
func (a *agent) completed(c *syncExchange, side int) {
	l := a.link(c.sides[1-side].id)
	if l.connected && l.boot == c.boots[1-side] {
		l.synced, l.behind = true, false
	}
	if side == 0 {
		l.syncedAt = c.began
	}
	a.everSynced = true
	if l.syncing == c.n {
		l.syncing = 0
	}
	a.commit(nil, nil)
	a.tickSoon()
}

// syncWithSomebody compares tables with a random node, and with one that may lack records.
func (a *agent) syncWithSomebody() {
	var all []api.NodeID
	for _, id := range a.core.Peers.Alive() {
		if l := a.link(api.NodeID(id)); l.connected && l.syncing == 0 {
			all = append(all, api.NodeID(id))
		}
	}
	if len(all) == 0 {
		return
	}
	first := a.sim.rng.IntN(len(all))
	a.sync(all[first])
	for i, id := range all {
		if l := a.link(id); i != first && (l.behind || !l.synced) {
			a.sync(id)
			return
		}
	}
}
