package world

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// DemandOf returns which replicas the named volume is to have. They belong to the volume: once a job has asked for them,
// they stay whichever jobs mount it, or none. The number falls only if a user names a lower one, or removes a replica for
// which no job asks.
//
// Lowered reports that a user has reduced the number in a job, and the primary has yet to act on that. Nothing else lets
// it delete replicas, each of which has a history that no other machine has.
//
// A job that only reads the volume can ask for more replicas, and give these up again. It changes neither the number nor the times
// that the other jobs have asked for.
func (w *World) DemandOf(name string) (d record.ReplicaDemand, lowered bool) {
	kept, asking := w.keptDemand(name), w.askingJobs(name)
	d, lowered = w.settleDemand(name, asking, kept)
	if w.Bug.ReadersLowerDemand() {
		return d, lowered
	}

	writers := slices.DeleteFunc(asking, func(j *record.Job) bool { return onlyReads(j, name) })
	floor, _ := w.settleDemand(name, writers, w.withoutReaders(name, kept))
	if d.Count < floor.Count {
		d.Ask = floor.Ask
	}
	if floor.Count > 0 {
		d.Every, d.MaxPause = floor.Every, floor.MaxPause
	}
	d.ForReaders = d.Count - floor.Count
	return d, lowered && d.Count < kept.Count
}

// onlyReads reports whether j, which may be nil, mounts the named volume, and only read-only.
func onlyReads(j *record.Job, volume string) bool {
	return j != nil && j.Spec.Mounts(volume) && !j.Spec.WritesVolume(volume)
}

// withoutReaders returns the recorded demand for the named volume without the part of the jobs that only read it.
func (w *World) withoutReaders(name string, kept record.ReplicaDemand) record.ReplicaDemand {
	kept.Asks = slices.DeleteFunc(slices.Clone(kept.AllAsks()), func(a record.Ask) bool { return onlyReads(w.Index.Jobs[a.Job], name) })
	kept.Ask = record.Ask{Count: kept.Count - kept.ForReaders}
	return kept
}

// settleDemand returns the demand for the named volume that follows from the jobs that ask for replicas now, and from the recorded one.
// Lowered is as for [World.DemandOf].
func (w *World) settleDemand(name string, asking []*record.Job, kept record.ReplicaDemand) (d record.ReplicaDemand, lowered bool) {
	d = strictestDemand(asking)
	lowered = d.Count < kept.Count && slices.ContainsFunc(kept.AllAsks(), func(a record.Ask) bool {
		return lowers(w.Index.Jobs[a.Job], a, name)
	})
	namedAnew := slices.ContainsFunc(d.Asks, func(a record.Ask) bool {
		same := func(b record.Ask) bool { return a.Job == b.Job && a.Count == b.Count }
		return namesNumber(w.Index.Jobs[a.Job], name) && !slices.ContainsFunc(kept.AllAsks(), same)
	})
	if kept.Count > d.Count && !lowered && !namedAnew && !w.Bug.ForgetsDemand() {
		d.Ask = record.Ask{Count: max(d.Count, w.notRemoved(name, kept.Count))}
	}
	d.Every = cmp.Or(d.Every, kept.Every, replicaDefaults.CopyEvery)
	d.MaxPause = cmp.Or(d.MaxPause, kept.MaxPause, replicaDefaults.MaxPause)
	d.Group = kept.Group
	return d, lowered
}

// namesNumber reports whether a user has given j its number of replicas for the named volume. That is not so if j was rolled back, or
// had the number before it got the volume.
func namesNumber(j *record.Job, volume string) bool {
	broughtAlong := j.Previous != nil && j.Previous.Copies == j.Spec.Copies && !j.Previous.Mounts(volume)
	return j.Rollback == nil && !broughtAlong
}

// replicaDefaults has the times of a job that names only a number of replicas.
var replicaDefaults = api.Job{Copies: 1}.Spec()

// WantedReplicas returns how many replicas the volumes are to have, which are replicated together.
func (w *World) WantedReplicas(volumes ...string) (count int) {
	for _, name := range volumes {
		d, _ := w.DemandOf(name)
		count = max(count, d.Count)
	}
	return count
}

// askingJobs lists the jobs that ask for replicas of the named volume now, sorted.
func (w *World) askingJobs(name string) (asking []*record.Job) {
	for job, j := range w.Index.Jobs {
		if j.Spec.Copies > 0 && !j.Removed && j.Spec.Mounts(name) && !w.Index.IsScratch(name, []string{job}) {
			asking = append(asking, j)
		}
	}
	slices.SortFunc(asking, record.CompareJobs)
	return asking
}

// strictestDemand returns the strictest of what the jobs ask for.
func strictestDemand(asking []*record.Job) (d record.ReplicaDemand) {
	for _, j := range asking {
		ask := record.Ask{Job: j.Spec.Name, Incarnation: j.Incarnation(), Count: j.Spec.Copies}
		if ask.Count > d.Count {
			d.Ask = ask
		}
		d.Asks = append(d.Asks, ask)
		d.Every = min(cmp.Or(d.Every, j.Spec.CopyEvery), j.Spec.CopyEvery)
		d.MaxPause = min(cmp.Or(d.MaxPause, j.Spec.MaxPause), j.Spec.MaxPause)
	}
	return d
}

// keptDemand returns the demand that the primary of the named volume has recorded. Earlier releases clear that when no
// job asks, so without one the volume keeps the replicas that it has.
func (w *World) keptDemand(name string) record.ReplicaDemand {
	if primary := w.PrimaryOf(name); primary != nil && primary.Demand != nil {
		return *primary.Demand
	}
	return record.ReplicaDemand{Ask: record.Ask{Count: len(w.replicaEngines(name))}}
}

// lowers reports whether a user has changed j, which may be nil, so that it asks for fewer replicas of a volume than it
// did. It does not count if j was removed or rolled back, has let go of the volume, or cannot ask any more.
func lowers(j *record.Job, did record.Ask, volume string) bool {
	if j == nil || j.Removed || j.Rollback != nil || j.Spec.Copies >= did.Count {
		return false
	}
	changedBatch := j.Lifecycle().Batch && j.Previous != nil && j.Previous.Copies == did.Count // has a new incarnation
	sameJob := j.Incarnation() == did.Incarnation || changedBatch
	return sameJob && j.Spec.Mounts(volume) && len(j.Spec.BindingVolumes(0)) > 0 && startsOnReplicas(j)
}

// notRemoved returns how many of count replicas of the named volume are left, if a user has removed any.
func (w *World) notRemoved(name string, count int) int {
	left := 0
	for _, v := range w.Index.Volumes[name] {
		if v.IsReplica() || v.AwaitsDemotion {
			left++
		}
	}
	if left >= count {
		return count
	}
	for k, v := range w.Index.VolumeRecords {
		if k.Name == name && v.Removed && v.Replica && !v.Unfinished {
			return left
		}
	}
	return count
}

// replicaEngines lists the engines with a replica of the named volume, sorted.
func (w *World) replicaEngines(name string) (engines []string) {
	for _, v := range w.Index.Volumes[name] {
		if v.IsReplica() {
			engines = append(engines, v.Key.Engine)
		}
	}
	slices.Sort(engines)
	return engines
}

// slowUpdate is how long an update of a replica may take, as after a large import, before its readers take it for stuck.
const slowUpdate = time.Hour

// replicatesWell reports whether the node of a primary with the demand d would tell of a failed update, and has not. It does so in
// the records of its running tasks.
func (w *World) replicatesWell(primary *record.Volume, d record.ReplicaDemand) bool {
	if len(d.Asks) == 0 && !primary.Demand.OutlastsJobs() { // an earlier release has stopped replicating, and says nothing
		return false
	}
	active := slices.DeleteFunc(w.Index.SlotsMounting(primary.Key.Name), func(k record.SlotKey) bool {
		return !w.IsActiveOn(k, primary.Key.Engine)
	})
	return len(active) > 0 && !slices.ContainsFunc(active, func(k record.SlotKey) bool { return w.Slots(k).ReplicationError != "" })
}

// WhyTooOld says that no task may read this node's replica of the named volume, which has that snapshot time, or returns
// nil. While the primary is away or has lost the volume, there are no newer data to be had.
func (w *World) WhyTooOld(name string, snapshot time.Time) *reason.Reason {
	if !w.CanUpdateReplicas(name) {
		return nil
	}
	d, _ := w.DemandOf(name)
	late := w.Now.Sub(snapshot) - d.Patience()
	if late <= 0 || late <= slowUpdate && w.replicatesWell(w.PrimaryOf(name), d) {
		return nil
	}
	return reason.New(reason.CopyStale, name, w.NameOf(w.Self), snapshot.UTC().Format(time.RFC3339))
}

// CanUpdateReplicas reports whether the named volume has a primary that is in reach, and has not lost its data.
func (w *World) CanUpdateReplicas(name string) bool {
	primary := w.PrimaryOf(name)
	return primary != nil && !primary.Lost && !w.LacksPrimary(name) && w.IsReachable(primary)
}
