package sim

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// This file has named volumes and their checks. The job "vault" has one volume that all its tasks share, and one for each task.

// namedVolumes are the volumes of the job "vault".
func namedVolumes() []api.Volume {
	return []api.Volume{{Type: "volume", Source: "vault", Target: "/data"}, {Type: "volume", Source: "own-{{.Task.Slot}}", Target: "/own"}}
}

// volume is a named volume on the engine of a host. Each task that starts with it changes the data. So two have the same data
// only if one was copied from the other.
type volume struct {
	incarnation int64
	data        int
	left        bool // no task has changed it since it was copied from another host, or to one

	isCopy       bool          // it is a copy that its primary keeps current, and no task may use it
	snapshotTime time.Duration // the snapshot time of the copy
}

// id returns the id of the engine.
func (e *engine) id() string { return "engineof" + e.host.name }

// makeVolume makes a volume, unless the engine has one of that name.
func (e *engine) makeVolume(v api.Volume, made int64) runtime.Volume {
	name := v.Source
	if _, ok := e.volumes[name]; !ok {
		e.host.sim.madeVolumes++
		e.volumes[name] = volume{incarnation: made, data: e.host.sim.madeVolumes}
	}
	return runtime.Volume{Made: e.volumes[name].incarnation, Shared: v.Anywhere(), Options: v.Options}
}

// lostVolumes returns those of the names that the engine has no volume of.
func (e *engine) lostVolumes(names []string) []string {
	return slices.DeleteFunc(names, func(name string) bool { _, ok := e.volumes[name]; return ok })
}

// lostVolumes returns the volumes that the awarded slots need, and that the engine has lost.
func (a *agent) lostVolumes(aw bidding.Award, job gossip.Record) []string {
	var slots []int
	for _, s := range aw.Slots {
		slots = append(slots, s.Slot)
	}
	return a.host.engine.lostVolumes(a.core.Volumes.ExpectedVolumes(strings.TrimPrefix(job.Key, record.JobPrefix), slots))
}

// hasVolumes counts those volumes of a call for bids that the engine has although the table has no record of them.
func (a *agent) hasVolumes(call bidding.Call) int {
	names := a.core.Volumes.NewVolumes(call)
	return len(names) - len(a.host.engine.lostVolumes(slices.Clone(names)))
}

// volumesOf returns the names of the volumes that a task mounts.
func volumesOf(spec runtime.Spec) (names []string) {
	for _, v := range spec.Access.Volumes {
		if v.Named() {
			names = append(names, v.Source)
		}
	}
	return names
}

// deleteVolume deletes a volume if it has the incarnation in d. It fails if a container has the volume.
func (e *engine) deleteVolume(d effect.DeleteVolume) error {
	if e.inUse(d.Name) {
		return errors.New("volume " + d.Name + " is in use")
	}
	if e.volumes[d.Name].incarnation == d.Incarnation {
		if e.volumes[d.Name].isCopy {
			e.host.sim.checkCopyDeletion(e.host, d.Name)
		}
		delete(e.volumes, d.Name)
	}
	return nil
}

// inUse reports whether a container has a volume, even if that has exited.
func (e *engine) inUse(volume string) bool {
	return slices.ContainsFunc(e.containers, func(c *runtime.Container) bool { return slices.Contains(e.host.sim.mounts[c.ID], volume) })
}

// removeVolumes removes the volumes of the jobs "vault" and jobReplicated, as a user does.
func (s *Sim) removeVolumes(at *host, what string) {
	if !at.awake() || at.agent.core.Phase.CheckReady() != nil {
		return
	}
	a := at.agent
	for _, name := range []string{"vault", "own-0", "own-1", jobReplicated} {
		recs, err := a.core.Volumes.RemoveVolume(name, "", a.now())
		if err != nil {
			continue
		}
		for _, r := range recs {
			s.store(at, what, r)
		}
		if !s.isMounted(name) {
			delete(s.contents, name)
		}
	}
}

// isMounted reports whether a task runs with a volume.
func (s *Sim) isMounted(name string) bool {
	return slices.ContainsFunc(s.hosts, func(h *host) bool {
		return slices.ContainsFunc(h.engine.containers, func(c *runtime.Container) bool {
			return c.State == runtime.Running && slices.Contains(s.mounts[c.ID], name)
		})
	})
}

// checkVolumes checks that a task finds the data that the tasks before it had.
func (s *Sim) checkVolumes(h *host, c *runtime.Container, names []string) {
	for _, name := range names {
		data := h.engine.volumes[name].data
		if h.engine.volumes[name].isCopy {
			s.violate("copy", "%s starts %s on a copy of %s", h.name, c.Labels.Task(), name)
		}
		if old := s.abandoned[name]; data <= old.made && data != old.last {
			s.violate("outdated", "%s starts %s, and its volume %s has data that were given up", h.name, c.Labels.Task(), name)
		}
		if was, ok := s.contents[name]; ok && was != data {
			s.violate("emptied", "%s starts %s, and its volume %s does not have the data that it had", h.name, c.Labels.Task(), name)
		}
		s.madeVolumes++
		s.contents[name] = s.madeVolumes
		h.engine.volumes[name] = volume{incarnation: h.engine.volumes[name].incarnation, data: s.madeVolumes}
	}
}

// lostData reports whether the data of a slot are on no host any more.
func (s *Sim) lostData(j *record.Job, slot int) bool {
	return slices.ContainsFunc(j.Spec.BindingVolumes(slot), s.lostVolume)
}

// lostAny reports whether the data of some volume are on no host any more.
func (s *Sim) lostAny() bool { return slices.ContainsFunc(sortedKeys(s.contents), s.lostVolume) }

// hasGlobalJob reports whether there is a global job. Its tasks can wait for room on their own nodes, or fail there again and again.
func (s *Sim) hasGlobalJob() bool {
	return slices.ContainsFunc(s.hosts, func(h *host) bool { return h.agent != nil && h.agent.core.Table.Job("each") != nil })
}

func (s *Sim) lostVolume(name string) bool {
	data, ok := s.contents[name]
	return ok && !slices.ContainsFunc(s.hosts, func(h *host) bool { return h.engine.volumes[name].data == data })
}

// splitVolume names tasks that share a volume by name but run on different engines, or returns "".
func (s *Sim) splitVolume(agents []*agent) string {
	var first *runtime.Container
	var at *host
	for _, a := range agents {
		for _, c := range a.host.engine.containers {
			switch {
			case c.State != runtime.Running || !slices.Contains(s.mounts[c.ID], "vault"):
			case first == nil:
				first, at = c, a.host
			case at != a.host:
				return "scattered:" + places([]*runtime.Container{first, c}) + " share a volume, and run on two engines"
			}
		}
	}
	return ""
}

// hold puts a record that says where data are into the table, and calls done when enough disks have
// it, or after a while.
func (a *agent) hold(r gossip.Record, done func()) {
	over, on := false, map[*host]bool{}
	end := func() {
		if !over {
			over = true
			done()
		}
	}
	count := func(h *host) {
		on[h] = true
		if len(on) >= a.core.Peers.DurableDisks(a.now()) {
			end()
		}
	}
	if !a.put(func() { count(a.host) }, r) {
		end()
		return
	}
	for _, id := range a.core.Peers.Alive() {
		a.replicate(api.NodeID(id), r, true, count, end)
	}
	a.after(3*time.Second, end)
}
