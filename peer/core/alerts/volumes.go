package alerts

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// The copies of a volume are monitored from both ends. The primary records replication errors in the assignments of its tasks. Because the
// primary may hang or have no task, each node with a copy also reports an [OldReplica] or a [DamagedReplica].

const (
	copyGrace        = time.Minute      // how long placing the first copy may take
	unreachableGrace = 10 * time.Minute // how long a copy on an unreachable node still counts, until the primary replaces it
)

// A demand describes the copies that a volume should have, along with the job details that its alerts need.
type demand struct {
	record.ReplicaDemand
	job   *record.Job        // the job that requests the copies, or else the first that mounts the volume, or nil
	fault *record.Assignment // a live assignment in which the primary has recorded a replication error, or nil
}

// demands returns the replication requirements of every volume that should have copies, keyed by volume name. Each entry also has the job
// to name in alerts, and an assignment with a replication error if there is one.
func demands(w *world.World) map[string]demand {
	out := map[string]demand{}
	for _, name := range w.Index.ReplicatedVolumes() {
		wanted, _ := policy.Replicas(w).DemandOf(name)
		if wanted.Count == 0 {
			continue
		}

		d := demand{ReplicaDemand: wanted, job: w.Index.Jobs[wanted.Job]}
		for _, k := range w.Index.SlotsMounting(name) {
			d.job = cmp.Or(d.job, w.Index.Jobs[k.Job])
			if a := w.Slots(k); a != nil && a.State.Live() && a.ReplicationError != "" {
				d.fault = cmp.Or(d.fault, a)
			}
		}
		out[name] = d
	}
	return out
}

// requestingJob returns the name of the job that requests the copies, for use in a message. Without such a job it returns "it", meaning the
// volume.
func (d demand) requestingJob() string { return cmp.Or(d.Job, "it") }

// A Replica is the state of a volume copy, as observed by the node that stores it.
type Replica struct {
	Writer       string    // a running container that uses the volume, or ""
	SnapshotTime time.Time // zero if the copy is incomplete
	Damaged      bool
	// Unchanged is how long the node has seen the same SnapshotTime. It does not depend on synchronized clocks.
	Unchanged time.Duration
}

// ReplicaConditions returns a condition for each of this node's volume copies that is blocked by a container, damaged, or out of date. The
// map is keyed by volume name, and the result is unordered. The copy of an idle volume does not become outdated, because the primary takes
// a snapshot at every interval even if nothing was written.
func ReplicaConditions(w *world.World, copies map[string]Replica) (out []Condition) {
	if len(copies) == 0 {
		return nil
	}

	wanted := demands(w)
	for name, r := range copies {
		if r.Writer != "" {
			out = append(out, Condition{Fact: BlockedReplica{name, r.Writer}})
		}
		if r.Damaged {
			out = append(out, Condition{Fact: DamagedReplica{name}})
		}
		if d, ok := wanted[name]; ok && r.Unchanged > d.MaxReplicaAge() {
			out = append(out, Condition{Fact: OldReplica{name, r.SnapshotTime}})
		}
	}
	return out
}

// replicationAlerts returns the replication alerts of all volumes: damaged copies, lost primaries, and copies that are missing or out of
// date.
func replicationAlerts(in Input) (out []api.Alert) {
	w, wanted := in.World, demands(in.World)
	for name, records := range w.Index.Volumes {
		d := wanted[name]
		for _, v := range records {
			if !v.Replica {
				continue
			}
			if _, since, ok := reported[DamagedReplica](in, v); ok || v.Damaged {
				node := w.NameOf(w.NodeOfVolume(v))
				a := newVolumeAlert(api.AlertCopyDamaged, name, d, since, reason.New(reason.CopyHasDamage, name, node))
				a.ID = ID(a.Kind, name, w.NodesWith(v)[0].Short())
				a.Node = node
				a.Command = fmt.Sprintf(reason.RunVerify, name)
				out = append(out, a)
			}
		}

		primary := w.PrimaryOf(name)
		if primary != nil && isLost(in, primary) {
			out = append(out, lostVolumeAlert(w, primary))
			continue
		}

		// While the primary is unreachable, nothing is written or copied, and the alert about its tasks explains what happens next.
		if d.Count > 0 && primary != nil && !primary.Unused && w.IsReachable(primary) {
			// Add at most one alert of each kind. A missing copy must not hide that the remaining copies are outdated.
			first := len(out)
			for _, a := range []*api.Alert{fewCopies(in, primary, d), faultyCopies(w, primary, d), oldCopies(in, primary, d)} {
				if a != nil && !slices.ContainsFunc(out[first:], func(b api.Alert) bool { return b.Kind == a.Kind }) {
					out = append(out, *a)
				}
			}
		}
	}
	return out
}

// reported looks up a fact of type F about the volume in the reports of the nodes on the volume's engine. It returns the fact, its start
// time, and whether it was found.
func reported[F volumeFact](in Input, v *record.Volume) (F, time.Time, bool) {
	for id, report := range in.Reports {
		for f, since := range facts[F](report) {
			if f.volume() == v.Key.Name && in.World.Node(id).Engine() == v.Key.Engine {
				return f, since, true
			}
		}
	}
	var none F
	return none, time.Time{}, false
}

// newVolumeAlert builds an alert about the named volume. If the demand names a job, the alert and its suggested command refer to that job.
// The demand may be the zero value.
func newVolumeAlert(kind api.AlertKind, name string, d demand, since time.Time, message *reason.Reason) api.Alert {
	a := api.Alert{ID: ID(kind, name), Kind: kind, About: "volume " + name, Volume: name, Since: since, Message: message.String()}
	a.Command = reason.RunAllVolumes
	if d.job != nil {
		a.Job, a.Project = d.job.Spec.Name, d.job.Spec.Project()
		a.Command = fmt.Sprintf(reason.RunVolumes, d.job.Spec.Name)
	}
	return a
}

// usableReplicas lists the copies of the named volume whose node is a member and is either up or has been unreachable for less than
// unreachableGrace.
func usableReplicas(w *world.World, name string) []*record.Volume {
	return slices.DeleteFunc(slices.Clone(w.Volumes(name)), func(v *record.Volume) bool {
		if !v.Replica {
			return true
		}
		n := w.Node(w.NodeOfVolume(v))
		return n.Left || !n.Member || !n.Up() && w.Now.Sub(n.AbsentSince) >= unreachableGrace
	})
}

// primarySince returns the time since which the primary has been able to update its copies. This is the latest of its creation, its node
// coming up, a move, and a failover.
func primarySince(w *world.World, primary *record.Volume) time.Time {
	since := latest(time.UnixMilli(int64(primary.Stamp.Major)), w.Node(w.NodeOfVolume(primary)).Since)
	for _, v := range w.Volumes(primary.Key.Name) {
		since = latest(since, v.LeftAt) // when the tasks were moved
	}
	if primary.Failover != nil {
		return latest(since, primary.Failover.At)
	}
	return since
}

// fewCopies returns an alert if the volume has fewer usable copies than requested, or nil. The primary gets copyGrace to place the copies,
// unless it has reported an error. Once the alert is listed, a move or a job update does not restart the grace period.
func fewCopies(in Input, primary *record.Volume, d demand) *api.Alert {
	w, name := in.World, primary.Key.Name
	since := primarySince(w, primary)

	// Ignore the update time of a scheduled job, because every run updates the job.
	if d.job != nil && !d.job.Lifecycle().Scheduled {
		since = latest(since, d.job.UpdatedAt)
	}

	has := len(usableReplicas(w, name))
	wants := d.Count
	if has >= wants {
		return nil
	}

	id := ID(api.AlertCopyMissing, name)
	listed := slices.ContainsFunc(in.Before, func(a api.Alert) bool { return a.ID == id })
	if !listed && d.fault == nil && !hasLasted(w, since, copyGrace) {
		return nil
	}

	a := newVolumeAlert(api.AlertCopyMissing, name, d, time.Time{}, reason.New(reason.TooFewCopies, name, has, wants, d.requestingJob()))
	return &a
}

// faultyCopies returns an alert for the replication error that the primary's node has recorded in a task's assignment, or nil if there is
// none.
func faultyCopies(w *world.World, primary *record.Volume, d demand) *api.Alert {
	if d.fault == nil || !slices.Contains(w.NodesWith(primary), d.fault.Owner()) {
		return nil
	}

	kind, name := api.AlertCopyOld, primary.Key.Name
	if d.fault.ReplicationKind == reason.KindLacksReplica {
		kind = api.AlertCopyMissing
	}

	why := reason.New(reason.TaskIs, d.fault.Key, d.fault.ReplicationError)
	a := newVolumeAlert(kind, name, d, time.Time{}, reason.New(reason.CopiesFault, name, d.requestingJob(), why))
	return &a
}

// oldCopies returns an alert if outdated or incomplete copies leave the volume with fewer current copies than requested, or nil. It relies
// on the reports of the nodes that store the copies. Surplus copies may be outdated without raising an alert.
func oldCopies(in Input, primary *record.Volume, d demand) *api.Alert {
	w, name := in.World, primary.Key.Name
	if !hasLasted(w, primarySince(w, primary), copyGrace) {
		return nil
	}

	// Count the current copies, and prepare an alert about the first outdated one.
	var first *api.Alert
	current := 0
	for _, v := range usableReplicas(w, name) {
		fact, since, old := reported[OldReplica](in, v)
		if !old {
			current++
			continue
		}
		if first != nil {
			continue
		}

		node := w.NameOf(w.NodeOfVolume(v))
		a := newVolumeAlert(api.AlertCopyOld, name, d, since, reason.New(reason.CopyStale, name, node, timestamp(fact.Snapshot)))
		if fact.Snapshot.IsZero() {
			a = newVolumeAlert(api.AlertCopyMissing, name, d, since, reason.New(reason.CopyIncomplete, name, node))
		}
		if !primary.Demand.OutlastsJobs() {
			a.Message = reason.Join(a.Message, reason.New(reason.UpgradePrimary, w.NameOf(w.NodeOfVolume(primary))).String())
		}
		a.Node, first = node, &a
	}

	if current >= d.Count {
		return nil
	}
	return first
}
