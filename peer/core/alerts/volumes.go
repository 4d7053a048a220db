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

// Two sides watch the replicas of a volume. The primary writes what goes wrong into the records of its tasks. It may hang, or have no
// task, so the node of each replica also reports an [OldReplica] or a [DamagedReplica].

const (
	copyGrace = time.Minute      // a first replica may take this long to be placed
	awayGrace = 10 * time.Minute // a replica counts while its node is away for less than this, after which the primary replaces it
)

// A demand is which replicas a volume is to have, with what alerts say about its jobs.
type demand struct {
	record.ReplicaDemand
	job   *record.Job        // the job that asks for them, or else the first that mounts the volume, or nil
	fault *record.Assignment // a live attempt in which the primary has noted what is wrong, or nil
}

// demands returns the demand of each volume that is to have replicas, by name.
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

// asker returns who asks for the replicas, as the subject of a sentence about the volume.
func (d demand) asker() string { return cmp.Or(d.Job, "it") }

// A Replica is what a node has found in one of its replicas.
type Replica struct {
	Writer       string    // a running container that uses the volume, or ""
	SnapshotTime time.Time // zero if the replica is not complete
	Damaged      bool
	// Unchanged is for how long the node has seen this SnapshotTime. It needs no clocks that agree.
	Unchanged time.Duration
}

// ReplicaConditions returns the conditions of this node's replicas, which are given by the names of their volumes, in any order. The
// primary takes a snapshot at each interval even if nothing was written, so an idle volume does not get old.
func ReplicaConditions(w *world.World, replicas map[string]Replica) (out []Condition) {
	if len(replicas) == 0 {
		return nil
	}

	wanted := demands(w)
	for name, r := range replicas {
		if r.Writer != "" {
			out = append(out, Condition{Fact: BlockedReplica{name, r.Writer}})
		}
		if r.Damaged {
			out = append(out, Condition{Fact: DamagedReplica{name}})
		}
		if d, ok := wanted[name]; ok && r.Unchanged > d.Patience() {
			out = append(out, Condition{Fact: OldReplica{name, r.SnapshotTime}})
		}
	}
	return out
}

// aboutCopies returns the alerts about the replicas of all volumes.
func aboutCopies(in Input) (out []api.Alert) {
	w, wanted := in.World, demands(in.World)
	for name, records := range w.Index.Volumes {
		d := wanted[name]
		for _, v := range records {
			if !v.Replica {
				continue
			}
			if _, since, ok := reported[DamagedReplica](in, v); ok || v.Damaged {
				node := w.NameOf(w.NodeOfVolume(v))
				a := ofVolume(api.AlertCopyDamaged, name, d, since, reason.New(reason.CopyHasDamage, name, node))
				a.ID = ID(a.Kind, name, w.NodesWith(v)[0].Short())
				a.Node = node
				a.Command = fmt.Sprintf(reason.RunVerify, name)
				out = append(out, a)
			}
		}

		primary := w.PrimaryOf(name)
		if primary != nil && isLost(in, primary) {
			out = append(out, ofLost(w, primary))
			continue
		}

		// While the primary is away nothing is written or copied, and the alert about its tasks says what follows.
		if d.Count > 0 && primary != nil && !primary.Unused && w.IsReachable(primary) {
			first := len(out) // too few copies must not hide that the others are old, so each kind has its alert
			for _, a := range []*api.Alert{fewCopies(in, primary, d), faultyCopies(w, primary, d), oldCopies(in, primary, d)} {
				if a != nil && !slices.ContainsFunc(out[first:], func(b api.Alert) bool { return b.Kind == a.Kind }) {
					out = append(out, *a)
				}
			}
		}
	}
	return out
}

// reported returns the fact of type F that the node of v reports of that volume, and its beginning.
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

// ofVolume returns an alert about the named volume, for which d may be the zero value.
func ofVolume(kind api.AlertKind, name string, d demand, since time.Time, message *reason.Reason) api.Alert {
	a := api.Alert{ID: ID(kind, name), Kind: kind, About: "volume " + name, Volume: name, Since: since, Message: message.String()}
	a.Command = reason.RunAllVolumes
	if d.job != nil {
		a.Job, a.Project = d.job.Spec.Name, d.job.Spec.Project()
		a.Command = fmt.Sprintf(reason.RunVolumes, d.job.Spec.Name)
	}
	return a
}

// usableReplicas lists the replicas of the named volume whose nodes are there, or may soon be back.
func usableReplicas(w *world.World, name string) []*record.Volume {
	return slices.DeleteFunc(slices.Clone(w.Volumes(name)), func(v *record.Volume) bool {
		if !v.Replica {
			return true
		}
		n := w.Node(w.NodeOfVolume(v))
		return n.Left || !n.Member || !n.Up() && w.Now.Sub(n.AbsentSince) >= awayGrace
	})
}

// primarySince returns since when the primary has been able to keep its replicas current.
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

// fewCopies returns an alert if the primary has fewer replicas than d requires, or nil. The primary gets copyGrace to place them, unless
// it has reported a fault. Once the alert is listed, a move or a job update does not restart the grace period.
func fewCopies(in Input, primary *record.Volume, d demand) *api.Alert {
	w, name := in.World, primary.Key.Name
	since := primarySince(w, primary)
	if d.job != nil && !d.job.Lifecycle().Scheduled { // each run is a change of the job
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

	a := ofVolume(api.AlertCopyMissing, name, d, time.Time{}, reason.New(reason.CopiesFew, name, has, wants, d.asker()))
	return &a
}

// faultyCopies returns the alert for what a primary has noted to be wrong with its replicas, or nil.
func faultyCopies(w *world.World, primary *record.Volume, d demand) *api.Alert {
	if d.fault == nil || !slices.Contains(w.NodesWith(primary), d.fault.Owner()) {
		return nil
	}
	kind, name := api.AlertCopyOld, primary.Key.Name
	if d.fault.ReplicationKind == reason.KindLacksReplica {
		kind = api.AlertCopyMissing
	}
	why := reason.New(reason.TaskIs, d.fault.Key, d.fault.ReplicationError)
	a := ofVolume(kind, name, d, time.Time{}, reason.New(reason.CopiesFault, name, d.asker(), why))
	return &a
}

// oldCopies returns the alert that too few replicas of a primary are current, by the reports of their nodes, or nil. A replica beyond
// those that d asks for may be old.
func oldCopies(in Input, primary *record.Volume, d demand) *api.Alert {
	w, name := in.World, primary.Key.Name
	if !hasLasted(w, primarySince(w, primary), copyGrace) {
		return nil
	}

	var first *api.Alert
	current := 0
	for _, v := range usableReplicas(w, name) {
		replica, since, old := reported[OldReplica](in, v)
		if !old {
			current++
			continue
		}
		if first != nil {
			continue
		}

		node := w.NameOf(w.NodeOfVolume(v))
		a := ofVolume(api.AlertCopyOld, name, d, since, reason.New(reason.CopyStale, name, node, timestamp(replica.Snapshot)))
		if replica.Snapshot.IsZero() {
			a = ofVolume(api.AlertCopyMissing, name, d, since, reason.New(reason.CopyNotWhole, name, node))
		}
		if !primary.Demand.OutlastsJobs() {
			a.Message = reason.Join(a.Message, reason.New(reason.UpgradeHome, w.NameOf(w.NodeOfVolume(primary))).String())
		}
		a.Node, first = node, &a
	}

	if current >= d.Count {
		return nil
	}
	return first
}
