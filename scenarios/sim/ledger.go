package sim

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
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
func (w *worker) askMembers(e *effect.RequestLeases, done func(error)) {
	e.Granted = map[api.NodeID][]string{}
	w.askEach(e.To, func(id api.NodeID, dst *agent, answer func(func())) {
		names := dst.core.Volumes().Grant(w.id, e.Requests, dst.now())
		dst.durable(func() { answer(func() { e.Granted[id] = names }) })
	}, done)
}

// findCopies asks which moment copies show, here and at other nodes.
func (w *worker) findCopies(e *effect.AskReplicas, done func(error)) {
	e.Found = map[api.NodeID]effect.ReplicaState{}
	w.askEach(e.At, func(id api.NodeID, dst *agent, answer func(func())) {
		found := effect.ReplicaState{Moment: dst.host.engine.moment(e.Volumes), Room: dst.core.Volumes().HasRoom(e.Volumes, dst.now()), Taking: dst.core.Volumes().Promoting(e.Volumes, dst.now())}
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
func (w *worker) takeCopies(e *effect.PromoteReplicas, done func(error)) {
	engine := &w.host.engine
	w.after(w.sim.between(50*time.Millisecond, 2*time.Second), func() {
		if e.SnapshotTime = engine.moment(e.Volumes); e.SnapshotTime.IsZero() {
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
func (w *worker) demote(e *effect.DemoteVolumes, done func(error)) {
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
func (w *worker) lease(e action.Lease, done func(error)) {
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
