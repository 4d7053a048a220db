package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/runtime"
)

// askTakers holds an auction that awards nothing.
func (w *worker) askTakers(e *core.AskTakers, done func(error)) {
	e.Lot.Boot = w.boot
	au := &auction{Auction: bidding.NewAuction(e.Lot, &w.seq), id: e.Lot.ID, over: func(r bidding.Result) {
		e.Result = r
		done(nil)
	}}
	w.auctions[e.Lot.ID] = au
	w.apply(au, au.Start(w.now()))
	w.tick(au)
}

// copyVolumes copies volumes to another host. What is copied while a task writes is of no use there.
func (w *worker) copyVolumes(e *core.CopyVolumes, done func(error)) {
	e.Made, e.There = map[string]int64{}, nil
	takes, from := w.sim.between(500*time.Millisecond, 5*time.Second), &w.host.engine
	if e.Last {
		takes = w.sim.between(50*time.Millisecond, 500*time.Millisecond)
	}
	w.after(takes, func() {
		w.ask(e.To, func(dst *agent, answer func(func())) {
			made, there := map[string]int64{}, []string{}
			for _, name := range sortedKeys(e.Volumes) {
				to := &dst.host.engine
				v, ok := to.volumes[name]
				if ok && !v.left && !v.copied {
					there = append(there, name)
					continue
				}
				if !ok {
					v = volume{made: e.Volumes[name], left: true} // empty
					if life, takes := dst.core.TakesCopy(name, w.id, dst.now()); takes && e.Copied {
						v.made = life
					}
				}
				if e.Last {
					v.data, v.copied = from.copied(name), false
				}
				to.volumes[name], made[name] = v, v.made
			}
			answer(func() {
				e.Made, e.There, e.Moment = made, there, w.now()
				for name := range made {
					if v := from.volumes[name]; e.Last {
						v.left = true
						from.volumes[name] = v
					}
				}
				done(nil)
			})
		}, done)
	})
}

// copied returns what another host gets of a volume: its data, or useless ones if a task writes to it meanwhile.
func (e *engine) copied(name string) int {
	if slices.ContainsFunc(e.containers, func(c *runtime.Container) bool {
		return c.State == runtime.Running && slices.Contains(e.host.sim.mounts[c.ID], name)
	}) {
		e.host.sim.madeVolumes++
		return e.host.sim.madeVolumes
	}
	return e.volumes[name].data
}

// carryTo has a node move the first task of a job with its volumes to the host with the number st.N.
func (s *Sim) carryTo(at *host, st Step) {
	a := at.agent
	if !at.awake() || a.core.Ready() != nil || a.core.Job(st.Job) == nil {
		return
	}
	send := a.core.World(a.now()).Sends(a.core.Job(st.Job).Slot(0), s.hosts[st.N].id)
	if send == nil {
		return
	}
	recs, err := a.core.SendTo(send, a.now())
	if err != nil {
		return
	}
	for _, r := range recs {
		a.hold(r, func() {})
	}
}

// porter moves tasks with volumes from host to host, as users do and by draining, while agents end, hosts die and links break.
// The tasks must find all that they have written.
func porter(p *Plan, rng *rand.Rand, at time.Duration) {
	p.noise, p.promises, p.Nodes = noise{lost: 0.02}, promises{sturdy: true, kept: true}, max(p.Nodes, 3)
	p.addWrite(at, rng.IntN(p.Nodes), "submit", "vault", 1+rng.IntN(2))
	if rng.IntN(2) == 0 {
		p.addWrite(at+time.Second, rng.IntN(p.Nodes), "submit", "annex", 1)
	}
	for range 3 {
		at += 7*time.Second + time.Duration(rng.Int64N(int64(6*time.Second)))
		to := rng.IntN(p.Nodes)
		if rng.IntN(3) > 0 {
			p.addWrite(at, rng.IntN(p.Nodes), "carry", "vault", to)
		} else {
			p.addOf(at, "owner", "vault", "drain", 0)
			for i := range p.Nodes {
				p.add(at+7*time.Second, i, "resume", 0)
			}
		}
		soon := at + time.Duration(rng.Int64N(int64(7*time.Second)))
		switch rng.IntN(6) {
		case 0:
			p.addOf(soon, "owner", "vault", "kill", 0)
			for i := range p.Nodes {
				p.add(soon+2*time.Second, i, "boot", 0)
			}
		case 1:
			p.add(soon, to, "crash", 0)
			p.add(soon+3*time.Second, to, "boot", 0)
		case 2:
			p.add(soon, to, "isolate", 3*time.Second)
		}
	}
}

// courier drains the node that has tasks with volumes. The tasks must leave it.
func courier(p *Plan, rng *rand.Rand, at time.Duration) {
	p.noise, p.promises, p.Nodes = noise{}, promises{sturdy: true, prompt: 40 * time.Second}, max(p.Nodes, 3)
	p.addWrite(at, rng.IntN(p.Nodes), "submit", "vault", 1+rng.IntN(2))
	p.addOf(at+8*time.Second, "owner", "vault", "drain", 0)
}

// deserter has a host leave the cluster while volumes are on their way to it. They must not leave the cluster with it.
func deserter(p *Plan, rng *rand.Rand, at time.Duration) {
	p.noise, p.promises, p.Nodes = noise{}, promises{sturdy: true, kept: true}, 4
	to := rng.IntN(p.Nodes)
	p.addWrite(at, rng.IntN(p.Nodes), "submit", "vault", 1)
	p.addWrite(at+8*time.Second, rng.IntN(p.Nodes), "carry", "vault", to)
	at += 8*time.Second + time.Duration(rng.Int64N(int64(5*time.Second)))
	p.add(at, to, "leave", 0)
	if rng.IntN(2) == 0 { // the last difference comes when the host has nearly left
		p.addOf(at-200*time.Millisecond, "owner", "vault", "down", 4500*time.Millisecond+time.Duration(rng.Int64N(int64(1500*time.Millisecond))))
	}
}

// leaveData makes a node keep its volumes, whoever wants them elsewhere.
func leaveData(actions []core.Action, _ *core.Local) []core.Action {
	return slices.DeleteFunc(actions, func(a core.Action) bool { _, ok := a.(core.Carry); return ok })
}
