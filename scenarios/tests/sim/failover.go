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

// jobFailover is a database whose volume has copies on other hosts. One of them is promoted if the primary is lost.
const jobFailover = "ledger"

// failover is how long the others wait for the primary of jobFailover before they promote a copy.
const failover = 20 * time.Second

// failoverSpec gives j the volume and the failover of jobFailover. The job gets one task, and j.Copies becomes its number of volume
// copies.
func failoverSpec(j *api.Job) {
	j.Volumes = []api.Volume{{Type: "volume", Source: jobFailover, Target: "/data"}}
	j.Copies = j.Replicas
	j.Replicas = 1
	j.CopyEvery = api.Duration(4 * time.Second)
	j.FailoverAfter = api.Duration(failover)
}

// requestLeases asks the voters to grant this node the leases of volumes.
func (w *worker) requestLeases(e *effect.RequestLeases, done func(error)) {
	e.Granted = map[api.NodeID][]string{}
	w.askEach(e.To, func(id api.NodeID, dst *agent, answer func(func())) {
		names := dst.core.Volumes.Grant(w.id, e.Requests, dst.now())
		dst.durable(func() { answer(func() { e.Granted[id] = names }) })
	}, done)
}

// askCopies asks nodes, which may include this one, for the snapshot times of their copies.
func (w *worker) askCopies(e *effect.AskCopies, done func(error)) {
	e.Found = map[api.NodeID]effect.CopyState{}
	w.askEach(e.At, func(id api.NodeID, dst *agent, answer func(func())) {
		found := effect.CopyState{SnapshotTime: dst.host.engine.snapshotTime(e.Volumes),
			HasCapacity: dst.core.Volumes.CanRunTasks(e.Volumes, dst.now()), Promoting: dst.core.Volumes.Promoting(e.Volumes, dst.now())}
		answer(func() { e.Found[id] = found })
	}, done)
}

// askEach asks several nodes at once, and calls done when each has answered or has not done so in time.
func (w *worker) askEach(ids []api.NodeID, serve func(api.NodeID, *agent, func(func())), done func(error)) {
	left := len(ids)
	over := func() {
		left--
		if left == 0 {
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

// snapshotTime returns the snapshot time of the copies of volumes. It returns the zero time if one of them is no complete copy, or
// if the engine is down.
func (e *engine) snapshotTime(names []string) (at time.Time) {
	for _, name := range names {
		v := e.volumes[name]
		if !v.isCopy && !(v.left && v.snapshotTime > 0) || e.down { // a promoted copy counts until a task has written to it
			return time.Time{}
		}
		at = epoch.Add(v.snapshotTime)
	}
	return at
}

// promoteCopies promotes the copies on this host to primaries, which takes up to two seconds.
func (w *worker) promoteCopies(e *effect.PromoteCopies, done func(error)) {
	// The node accepts no update from now on, so a primary that returns can make other copies newer. The second vote then fails.
	engine := &w.host.engine
	if !engine.snapshotTime(e.Volumes).IsZero() {
		for _, name := range e.Volumes {
			w.sim.checkNewest(w.host, name)
		}
	}

	w.after(w.sim.between(50*time.Millisecond, 2*time.Second), func() {
		e.SnapshotTime = engine.snapshotTime(e.Volumes)
		if e.SnapshotTime.IsZero() {
			done(errors.New("there is no copy"))
			return
		}
		w.sim.promote(w.host, e.Volumes)
		done(nil)
	})
}

// promote turns the copies on a host into volumes that tasks may use.
func (s *Sim) promote(h *host, names []string) {
	for _, name := range names {
		s.noteDiverged(name)
		v := h.engine.volumes[name]
		v.isCopy, v.left = false, true
		h.engine.volumes[name] = v
		s.note("take", h.name, name)
	}
}

// checkNewest checks, when h begins to promote its copy, that no other host has a newer one while a majority of hosts reaches both.
func (s *Sim) checkNewest(h *host, name string) {
	for _, o := range s.hosts {
		v := o.engine.volumes[name]
		newer := v.isCopy && v.snapshotTime > h.engine.volumes[name].snapshotTime
		if o == h || !o.awake() || o.engine.down || !newer {
			continue
		}
		between := 0
		for _, m := range s.hosts {
			reaches := func(to *host) bool { return m == to || s.linked(m, to) }
			if m.awake() && reaches(h) && reaches(o) {
				between++
			}
		}
		if between > len(s.hosts)/2 {
			s.violate("older", "%s takes over with its copy of %s, and %s has a newer one", h.name, name, o.name)
		}
	}
}

// noteDiverged notes what the old primary of a volume has written after its last snapshot. Those diverged data must not be lost.
func (s *Sim) noteDiverged(name string) {
	for _, h := range s.hosts {
		if v, ok := h.engine.volumes[name]; ok && !v.isCopy && !v.left && s.diverged[v.data] == nil {
			s.madeVolumes++
			v.data = s.madeVolumes
			h.engine.volumes[name], s.diverged[v.data] = v, h
		}
	}
}

// divergedLost names a host that has lost the diverged data which it had as an old primary, or returns "".
func (s *Sim) divergedLost() string {
	for data, h := range s.diverged {
		if !slices.ContainsFunc(slices.Collect(maps.Values(h.engine.volumes)), func(v volume) bool { return v.data == data }) {
			return "forgotten: what " + h.name + " has written before another one took over"
		}
	}
	return ""
}

// demote turns the volumes of an old primary into copies. Their diverged data go to volumes with other names.
func (w *worker) demote(e *effect.DemoteVolumes, done func(error)) {
	w.whenUp(func() {
		volumes := w.host.engine.volumes
		for _, name := range e.Volumes {
			v, ok := volumes[name]
			if !ok {
				continue
			}
			if !v.left && !v.isCopy {
				volumes[fmt.Sprint(name, ".", v.data)] = v
				v.data = 0
			}
			v.isCopy = true
			v.left = false
			v.snapshotTime = time.Millisecond // no other copy is older
			volumes[name] = v
			e.Demoted = append(e.Demoted, name)
		}
		done(nil)
	})
}

// checkFailoverStart checks, when a task of jobFailover starts, that no other one runs and that its volume is no copy.
func (s *Sim) checkFailoverStart(h *host, c *runtime.Container) {
	for _, o := range s.hosts {
		for _, other := range o.engine.containers {
			if other != c && other.State == runtime.Running && other.Labels.Job == jobFailover {
				s.violate("writers", "%s starts %s, and %s still runs %s", h.name, c.Labels.Task(), o.name, other.Labels.Task())
			}
		}
	}
	v := h.engine.volumes[jobFailover]
	if v.isCopy {
		s.violate("copy", "%s starts %s on a copy", h.name, c.Labels.Task())
	}
	v.left = false
	h.engine.volumes[jobFailover] = v
}

// lease sets the leases of containers, which takes a moment.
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

// leaseUntil has the engine kill a container at a time, as the fence does, unless the lease is extended before. The zero time ends the
// need for a lease.
func (a *agent) leaseUntil(id string, at time.Time) {
	e := &a.host.engine
	if at.IsZero() {
		delete(e.leases, id)
		return
	}
	until := a.sim.now + at.Sub(a.now())
	e.leases[id] = until
	a.sim.after(max(0, until-a.sim.now), func() {
		if e.leases[id] == until {
			e.exit(id, exitKilled)
		}
	})
}
