package sim

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// jobReplicated is a job whose volume has copies on other hosts, without failover.
const jobReplicated = "shelf"

// replicatedSpec gives j the volume and copies of jobReplicated. The number of copies, 0 to 2, depends on version, which is a time.
func replicatedSpec(j *api.Job, version int) {
	j.Volumes = []api.Volume{{Type: "volume", Source: jobReplicated, Target: "/data"}}
	j.Copies, j.CopyEvery = (1+version/int(time.Millisecond))%3, api.Duration(10*time.Second)
}

// updateCopies brings the copies on other hosts up to what the volumes have now.
func (w *worker) updateCopies(e *effect.UpdateCopies, done func(error)) {
	from, left := &w.host.engine, len(e.To)
	e.SnapshotTime = w.now()
	e.Failed = map[api.NodeID]string{}
	e.Refused = nil
	e.Incarnations = map[api.NodeID]map[string]int64{}
	snapshotTime, data := w.sim.now, map[string]int{}
	for _, name := range e.Volumes {
		data[name] = from.volumes[name].data
	}
	over := func() {
		left--
		if left == 0 {
			done(nil)
		}
	}
	for _, id := range e.To {
		w.after(w.sim.between(50*time.Millisecond, 3*time.Second), func() {
			w.ask(id, func(dst *agent, answer func(func())) {
				to, incarnations := &dst.host.engine, []int64{}
				for _, name := range e.Volumes {
					v, ok := to.volumes[name]
					foreign := ok && !v.left && !v.isCopy
					if incarnation, takes := dst.core.Volumes.AcceptsCopy(name, w.id, dst.now()); !foreign && takes {
						incarnations = append(incarnations, incarnation)
						continue
					}
					answer(func() {
						e.Failed[id] = "it takes no copy"
						if foreign {
							e.Refused = append(e.Refused, id)
						}
						over()
					})
					return
				}
				made := map[string]int64{}
				for i, name := range e.Volumes {
					v := to.volumes[name]
					v.incarnation = cmp.Or(v.incarnation, incarnations[i])
					made[name] = v.incarnation
					v.data = data[name]
					v.isCopy = true
					v.left = false
					v.snapshotTime = snapshotTime
					to.volumes[name] = v
				}
				answer(func() {
					e.Incarnations[id] = made
					over()
				})
			}, func(err error) {
				e.Failed[id] = err.Error()
				over()
			})
		})
	}
}

// unreplicated says what is wrong with the copies of jobReplicated's volume once the cluster has settled, or returns "".
func (s *Sim) unreplicated(agents []*agent) string {
	j := agents[0].core.Table.Job(jobReplicated)
	copies := 0
	used := false
	for _, a := range agents {
		v, ok := a.host.engine.volumes[jobReplicated]
		switch {
		case !ok:
		case !v.isCopy:
			used = used || !v.left
		case a.host.engine.inUse(jobReplicated):
			return "" // its engine cannot delete the volume before it removes an old container
		case s.now-v.snapshotTime > 30*time.Second && j != nil && !j.Removed && j.Spec.Copies > 0:
			return "uncopied: the copy of " + a.host.name + " is old"
		default:
			copies++
		}
	}
	w := agents[0].core.World(agents[0].now())
	known, _ := status.Volumes(w, jobReplicated)
	for i := range known {
		known[i].Shows = &w.Now // their age is checked above
	}
	status.AdviseOnVolumes(w, known)
	spare := len(slices.DeleteFunc(slices.Clone(known), func(v api.VolumeCopy) bool {
		return !strings.Contains(v.Reason, "orch volume rm")
	}))
	wanted := j != nil && !j.Removed
	switch {
	case spare > 0 && !s.planned("remove") && !s.planned("boot"):
		return "leftover: a copy that a person does not want any more"
	case wanted && used && copies-spare != min(j.Spec.Copies, len(agents)-1):
		return fmt.Sprintf("uncopied: there are %d copies, of which %d are said to be spare, and the job wants %d",
			copies, spare, j.Spec.Copies)
	case copies > 0 && len(known) == 0:
		return "leftover: a copy of a volume that was removed"
	}
	return ""
}

// unexplained names a task that has fewer current copies than its job wants and whose record gives no reason, or returns "".
func (s *Sim) unexplained(agents []*agent) string {
	for _, name := range []string{jobReplicated, jobFailover} {
		j, fresh := agents[0].core.Table.Job(name), 0
		if j == nil || j.Removed {
			continue
		}
		for _, a := range agents {
			if v := a.host.engine.volumes[name]; v.isCopy && s.now-v.snapshotTime < 30*time.Second {
				fresh++
			}
		}
		if rec := agents[0].core.Table.Slot(j.Slot(0)); fresh < j.Spec.Copies &&
			rec != nil && rec.State == api.Running && rec.ReplicationError == "" {
			return fmt.Sprintf("unexplained: %s has %d of %d copies", name, fresh, j.Spec.Copies)
		}
	}
	return ""
}

// fewerCopies adds steps by which jobReplicated gets two copies and then wants one, without any fault: a user changes the job, or
// creates it anew.
func fewerCopies(p *Plan, rng *rand.Rand, at time.Duration) {
	at = at.Truncate(3 * time.Millisecond) // see replicatedSpec
	p.addWrite(at+3*time.Second+time.Millisecond, rng.IntN(p.Nodes), "put", jobReplicated, 1)
	if rng.IntN(2) == 0 {
		p.addWrite(at+30*time.Second, rng.IntN(p.Nodes), "put", jobReplicated, 1)
		return
	}
	p.addWrite(at+30*time.Second, rng.IntN(p.Nodes), "remove", jobReplicated, 0)
	p.addWrite(at+33*time.Second, rng.IntN(p.Nodes), "submit", jobReplicated, 1)
}

// planned reports whether the plan has a step of the kind do.
func (s *Sim) planned(do string) bool {
	return slices.ContainsFunc(s.plan.Steps, func(st Step) bool { return st.Do == do })
}

// checkCopyDeletion checks that a user may have asked for the deletion of a copy. With faults, that may have been long ago.
func (s *Sim) checkCopyDeletion(h *host, name string) {
	if s.planned("remove") && !s.planned("removevolumes") && !s.planned("boot") {
		s.violate("unnamed", "%s deletes its copy of %s, and nobody has asked for that", h.name, name)
	}
}

// readSnapshotTime finds the snapshot time of the copies of volumes on this host.
func (w *worker) readSnapshotTime(e *effect.ReadSnapshotTime, done func(error)) {
	e.SnapshotTime = w.host.engine.snapshotTime(e.Volumes)
	done(nil)
}
