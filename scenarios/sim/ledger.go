package sim

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/runtime"
)

// jobLedger is a database whose volume has copies on other hosts. One of them takes over if the host is lost.
const jobLedger = "ledger"

// failover is how long the others wait for the host of the ledger.
const failover = 20 * time.Second

// ledgerSpec makes j the job of that name, with one task and as many copies as replicas were asked for.
func ledgerSpec(j *api.Job) {
	j.Volumes = []api.Volume{{Type: "volume", Source: jobLedger, Target: "/data"}}
	j.Copies, j.Replicas, j.CopyEvery, j.FailoverAfter = j.Replicas, 1, api.Duration(4*time.Second), api.Duration(failover)
}

// askMembers asks other nodes to promise volumes to this one.
func (w *worker) askMembers(e *core.AskMembers, done func(error)) {
	e.Promised = map[api.NodeID][]string{}
	w.askEach(e.To, func(id api.NodeID, dst *agent, answer func(func())) {
		names := dst.core.Promise(w.id, e.Pleas, dst.now())
		dst.durable(func() { answer(func() { e.Promised[id] = names }) })
	}, done)
}

// findCopies asks which moment copies show, here and at other nodes.
func (w *worker) findCopies(e *core.FindCopies, done func(error)) {
	e.Found = map[api.NodeID]core.Copied{}
	w.askEach(e.At, func(id api.NodeID, dst *agent, answer func(func())) {
		found := core.Copied{Moment: dst.host.engine.moment(e.Volumes), Room: dst.core.HasRoom(e.Volumes, dst.now()), Taking: dst.core.Taking(e.Volumes, dst.now())}
		answer(func() { e.Found[id] = found })
	}, done)
}

// askEach asks several nodes at once, and calls done when each has answered or has not done so in time.
func (w *worker) askEach(ids []api.NodeID, serve func(api.NodeID, *agent, func(func())), done func(error)) {
	left := len(ids)
	over := func() {
		if left--; left == 0 {
			done(nil)
		}
	}
	if left == 0 {
		done(nil)
		return
	}
	for _, id := range ids {
		w.askFor(2*time.Second, id, func(dst *agent, answer func(func())) {
			serve(id, dst, func(take func()) {
				answer(func() {
					take()
					over()
				})
			})
		}, func(error) { over() })
	}
}

// moment returns the moment that the copies of volumes show, or the zero time if one of them is not whole.
func (e *engine) moment(names []string) (at time.Time) {
	for _, name := range names {
		v := e.volumes[name]
		if !v.copied && !(v.left && v.moment > 0) || e.down { // until a task has written, a copy that was taken is as good as before
			return time.Time{}
		}
		at = epoch.Add(v.moment)
	}
	return at
}

// takeCopies makes copies plain volumes.
func (w *worker) takeCopies(e *core.TakeCopies, done func(error)) {
	engine := &w.host.engine
	w.after(w.sim.between(50*time.Millisecond, 2*time.Second), func() {
		if e.Moment = engine.moment(e.Volumes); e.Moment.IsZero() {
			done(errors.New("there is no copy"))
			return
		}
		for _, name := range e.Volumes {
			w.sim.checkNewest(w.host, name)
		}
		w.sim.useCopies(w.host, e.Volumes)
		done(nil)
	})
}

// useCopies makes the copies on a host plain volumes.
func (s *Sim) useCopies(h *host, names []string) {
	for _, name := range names {
		s.noteLater(name)
		v := h.engine.volumes[name]
		v.copied, v.left = false, true
		h.engine.volumes[name] = v
		s.note("take", h.name, name)
	}
}

// checkNewest checks that no host has a newer copy of a volume that more than half of the cluster reach, as they reach h.
func (s *Sim) checkNewest(h *host, name string) {
	for _, o := range s.hosts {
		if v := o.engine.volumes[name]; o == h || !o.awake() || o.engine.down || !v.copied || v.moment <= h.engine.volumes[name].moment {
			continue
		}
		between := 0
		for _, m := range s.hosts {
			if m.awake() && (m == h || s.talks(m, h)) && (m == o || s.talks(m, o)) {
				between++
			}
		}
		if between > len(s.hosts)/2 {
			s.violate("older", "%s takes over with its copy of %s, and %s has a newer one", h.name, name, o.name)
		}
	}
}

// noteLater notes what the earlier home of a volume has written after its last copy. That must not be lost.
func (s *Sim) noteLater(name string) {
	for _, h := range s.hosts {
		if v, ok := h.engine.volumes[name]; ok && !v.copied && !v.left && s.later[v.data] == nil {
			s.madeVolumes++
			v.data = s.madeVolumes
			h.engine.volumes[name], s.later[v.data] = v, h
		}
	}
}

// forgotten says what an earlier home has written that is nowhere any more, or returns "".
func (s *Sim) forgotten() string {
	for data, h := range s.later {
		if !slices.ContainsFunc(slices.Collect(maps.Values(h.engine.volumes)), func(v volume) bool { return v.data == data }) {
			return "forgotten: what " + h.name + " has written before another one took over"
		}
	}
	return ""
}

// demote makes copies of the volumes of an earlier home. Their later data go to other volumes.
func (w *worker) demote(e *core.DemoteVolumes, done func(error)) {
	w.whenUp(func() {
		volumes := w.host.engine.volumes
		for _, name := range e.Volumes {
			v, ok := volumes[name]
			if !ok {
				continue
			}
			if !v.left && !v.copied {
				if !w.sim.bug.ForgetLater {
					volumes[fmt.Sprint(name, ".", v.data)] = v
				}
				v.data = 0
			}
			v.copied, v.left, v.moment = true, false, time.Millisecond // no other copy is older
			volumes[name], e.Demoted = v, append(e.Demoted, name)
		}
		done(nil)
	})
}

// checkLedger checks that no other task writes to a volume with copies, and that what it finds is a copy or its own data.
func (s *Sim) checkLedger(h *host, c *runtime.Container) {
	for _, o := range s.hosts {
		for _, other := range o.engine.containers {
			if other != c && other.State == runtime.Running && other.Labels.Job == jobLedger {
				s.violate("writers", "%s starts %s, and %s still runs %s", h.name, c.Labels.Task(), o.name, other.Labels.Task())
			}
		}
	}
	v := h.engine.volumes[jobLedger]
	if v.copied {
		s.violate("copy", "%s starts %s on a copy", h.name, c.Labels.Task())
	}
	v.left = false
	h.engine.volumes[jobLedger] = v
}

// lease gives containers a lease, which takes a moment.
func (w *worker) lease(e core.Lease, done func(error)) {
	takes := time.Duration(0)
	if !e.Until.IsZero() {
		takes = w.sim.between(time.Millisecond, 300*time.Millisecond) + w.sim.upTo(w.host.engine.slow)
	}
	w.after(takes, func() {
		for _, id := range e.Containers {
			w.leaseUntil(id, e.Until)
		}
		done(nil)
	})
}

// leaseUntil has the engine end a container at a time, unless its agent puts that off. The zero time is never.
func (a *agent) leaseUntil(id string, at time.Time) {
	e := &a.host.engine
	if at.IsZero() {
		delete(e.leases, id)
		return
	}
	until := a.sim.now + at.Sub(a.now())
	e.leases[id] = until
	a.sim.after(max(0, until-a.sim.now), func() {
		if e.leases[id] == until && !a.sim.bug.NoLeases {
			e.exit(id, 137)
		}
	})
}

// succession runs a database with copies, and then loses or cuts off its host, while others fail, leave, join or are slow.
func succession(p *Plan, rng *rand.Rand, at time.Duration) {
	p.noise, p.promises, p.Nodes = noise{lost: []float64{0, 0.02}[rng.IntN(2)]}, promises{sturdy: true}, 3+rng.IntN(3)
	copies, menu := 2, strings.Fields("isolate cut oneway kill crash pause mute upgrade lag")
	if rng.IntN(2) == 0 {
		copies, menu = 1, append(menu, "leave")
	}
	p.addWrite(at, rng.IntN(p.Nodes), "submit", jobLedger, copies)
	at += 8 * time.Second
	for range 1 + rng.IntN(2) {
		away := time.Duration(rng.Int64N(int64(min(40*time.Second, chaosEnds-time.Second-at))))
		p.addOf(at, "owner", jobLedger, []string{"crash", "kill", "isolate", "pause", "outage", "drain"}[rng.IntN(6)], away)
		for i := range p.Nodes {
			p.add(at+away, i, []string{"boot", "resume"}[rng.IntN(2)], 0)
		}
		for range rng.IntN(4) {
			soon, by := at+time.Duration(rng.Int64N(int64(min(25*time.Second, chaosEnds-at)))), rng.IntN(p.Nodes)
			p.Steps = append(p.Steps, p.fault(rng, soon, menu[rng.IntN(len(menu))]))
			p.add(soon+time.Duration(rng.Int64N(int64(10*time.Second))), by, "boot", 0)
		}
		at += 10*time.Second + time.Duration(rng.Int64N(int64(18*time.Second)))
	}
}

// abrupt kills the agent of the ledger for good at a moment when its container might have no lease: the task has just started again, or a
// third member has just joined, so that others can take over. The engine is slow.
func abrupt(p *Plan, rng *rand.Rand, at time.Duration) {
	p.noise, p.promises, p.Nodes = noise{}, promises{sturdy: true}, 3
	if rng.IntN(2) == 0 {
		p.addWrite(at, 0, "submit", jobLedger, 2)
		p.addWrite(at+10*time.Second, 0, "restart", jobLedger, 0)
		p.addOf(at+10*time.Second+time.Duration(rng.Int64N(int64(2*time.Second))), "owner", jobLedger, "kill", 0)
		return
	}
	p.add(at, 2, "wipe", 0)
	p.add(at+6*time.Second, 0, "bury", 0)
	p.addWrite(at+7*time.Second, 0, "submit", jobLedger, 1)
	p.addOf(at+16*time.Second, "owner", jobLedger, "slow", 10*time.Second)
	p.add(at+16*time.Second, 2, "boot", 0)
	p.addOf(at+18*time.Second+time.Duration(rng.Int64N(int64(5*time.Second))), "owner", jobLedger, "kill", 0)
}

// overeager cuts off the host of the ledger, and a person moves the task to a copy while it still runs there.
func overeager(p *Plan, rng *rand.Rand, at time.Duration) {
	p.noise, p.promises, p.Nodes = noise{}, promises{sturdy: true}, 3
	for i := 1; i < p.Nodes; i++ {
		p.add(at, i, "drain", 0)
		p.add(at+5*time.Second, i, "resume", 0)
	}
	p.addWrite(at+time.Second, 0, "submit", jobLedger, 2)
	at += 18 * time.Second
	p.add(at, 0, "isolate", 32*time.Second)
	p.addWrite(at+6*time.Second+time.Duration(rng.Int64N(int64(8*time.Second))), 1, "move", jobLedger, 1+rng.IntN(2))
}

// laggard cuts off one host for a while, so that its copy is old if it has one, and then loses the host of the ledger. The newest copy
// has to take over.
func laggard(p *Plan, rng *rand.Rand, at time.Duration) {
	p.noise, p.promises, p.Nodes = noise{}, promises{sturdy: true}, 4
	p.addWrite(at, rng.IntN(p.Nodes), "submit", jobLedger, 2)
	p.add(at+10*time.Second, rng.IntN(p.Nodes), "isolate", 11*time.Second)
	p.addOf(at+20*time.Second, "owner", jobLedger, "crash", 0)
}

// misjudged has all others take the host of the ledger for dead, although it works, or divides the cluster into two halves. Or it
// cuts the host off from one node for long, and then from the other one, which forgets at that moment what it has promised. As long
// as the host still writes, nobody may take over.
func misjudged(p *Plan, rng *rand.Rand, at time.Duration) {
	p.noise, p.promises, p.Nodes = noise{}, promises{sturdy: true}, 3+rng.IntN(2)
	for i := 1; i < p.Nodes; i++ {
		p.add(at, i, "drain", 0)
		p.add(at+5*time.Second, i, "resume", 0)
	}
	p.addWrite(at+time.Second, 0, "submit", jobLedger, 1+rng.IntN(2))
	at += 12 * time.Second
	switch {
	case p.Nodes == 4:
		p.split(at, 2, 32*time.Second)
	case rng.IntN(2) == 0:
		p.add(at, 0, "doubt", 32*time.Second)
	default:
		late := at + failover + time.Duration(rng.Int64N(int64(10*time.Second)))
		p.Steps = append(p.Steps, Step{At: at, Do: "cut", Host: 0, Peer: 1, For: 40 * time.Second}, Step{At: at, Do: "err", Host: 1, Peer: 0, For: 40 * time.Second},
			Step{At: late, Do: "cut", Host: 0, Peer: 2, For: 12 * time.Second})
		p.add(late, 2, "kill", 0)
		p.add(late+300*time.Millisecond, 2, "boot", 0)
	}
}

// recruits cuts off the host of the ledger with hosts that are new to the cluster. There are more of them than others, but these take over,
// and do not know of the new ones.
func recruits(p *Plan, rng *rand.Rand, at time.Duration) {
	p.noise, p.promises, p.Nodes = noise{}, promises{sturdy: true}, 7
	for i := 1; i <= 3; i++ {
		p.add(at, i, "wipe", 0)
	}
	for i := 4; i < p.Nodes; i++ {
		p.add(at, i, "drain", 0)
		p.add(at+5*time.Second, i, "resume", 0)
	}
	p.add(at+6*time.Second, 0, "bury", 0)
	p.addWrite(at+2*time.Second, 0, "submit", jobLedger, 2)
	p.split(at+14*time.Second, 4, 30*time.Second)
	for i := 1; i <= 3; i++ {
		p.add(at+14*time.Second+time.Duration(rng.Int64N(int64(10*time.Second))), i, "boot", 0)
	}
}
