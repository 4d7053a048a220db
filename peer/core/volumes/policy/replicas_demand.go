package policy

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/planted"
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
func (r ReplicaRules) DemandOf(name string) (d record.ReplicaDemand, lowered bool) {
	kept, asking := r.keptDemand(name), r.askingJobs(name)
	d, lowered = r.settleDemand(name, asking, kept)
	if r.bug == planted.ReadersLowerDemand {
		return d, lowered
	}

	writers := slices.DeleteFunc(asking, func(j *record.Job) bool { return onlyReads(j, name) })
	floor, _ := r.settleDemand(name, writers, r.withoutReaders(name, kept))

	// A reader must not take away replicas that the volume's writers have asked for.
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
func (r ReplicaRules) withoutReaders(name string, kept record.ReplicaDemand) record.ReplicaDemand {
	kept.Asks = slices.DeleteFunc(slices.Clone(kept.AllAsks()), func(a record.Ask) bool { return onlyReads(r.index.Jobs[a.Job], name) })
	kept.Ask = record.Ask{Count: kept.Count - kept.ForReaders}
	return kept
}

// settleDemand returns the demand for the named volume that follows from the jobs that ask for replicas now, and from the recorded one.
// Lowered is as for [ReplicaRules.DemandOf].
func (r ReplicaRules) settleDemand(name string, asking []*record.Job, kept record.ReplicaDemand) (d record.ReplicaDemand, lowered bool) {
	d = strictestDemand(asking)
	lowered = d.Count < kept.Count && slices.ContainsFunc(kept.AllAsks(), func(a record.Ask) bool {
		return lowers(r.index.Jobs[a.Job], a, name)
	})
	namedAnew := slices.ContainsFunc(d.Asks, func(a record.Ask) bool {
		same := func(b record.Ask) bool { return a.Job == b.Job && a.Count == b.Count }
		return namesNumber(r.index.Jobs[a.Job], name) && !slices.ContainsFunc(kept.AllAsks(), same)
	})

	// A job that is removed or rolled back must not take the replicas with it. Only a user lowers their number.
	if kept.Count > d.Count && !lowered && !namedAnew && r.bug != planted.ForgetsDemand {
		d.Ask = record.Ask{Count: max(d.Count, r.notRemoved(name, kept.Count))}
	}

	d.Every = cmp.Or(d.Every, kept.Every, replicaDefaults.CopyEvery)
	d.MaxPause = cmp.Or(d.MaxPause, kept.MaxPause, replicaDefaults.MaxPause)
	d.Group = kept.Group
	return d, lowered
}

// namesNumber reports whether a user explicitly set j's number of replicas for the volume. A number that came from a rollback, or that
// j had before it mounted the volume, does not count.
func namesNumber(j *record.Job, volume string) bool {
	broughtAlong := j.Previous != nil && j.Previous.Copies == j.Spec.Copies && !j.Previous.Mounts(volume)
	return j.Rollback == nil && !broughtAlong
}

// replicaDefaults has the times of a job that names only a number of replicas.
var replicaDefaults = api.Job{Copies: 1}.Spec()

// Wanted returns how many replicas the volumes are to have, which are replicated together.
func (r ReplicaRules) Wanted(volumes ...string) (count int) {
	for _, name := range volumes {
		d, _ := r.DemandOf(name)
		count = max(count, d.Count)
	}
	return count
}

// askingJobs lists the jobs that ask for replicas of the named volume now, sorted.
func (r ReplicaRules) askingJobs(name string) (asking []*record.Job) {
	for job, j := range r.index.Jobs {
		if j.Spec.Copies > 0 && !j.Removed && j.Spec.Mounts(name) && !r.index.IsScratch(name, []string{job}) {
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
func (r ReplicaRules) keptDemand(name string) record.ReplicaDemand {
	if primary := r.facts.PrimaryOf(name); primary != nil && primary.Demand != nil {
		return *primary.Demand
	}
	return record.ReplicaDemand{Ask: record.Ask{Count: len(r.facts.ReplicaEngines(name))}}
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
func (r ReplicaRules) notRemoved(name string, count int) int {
	left := 0
	for _, v := range r.index.Volumes[name] {
		if v.IsReplica() || v.AwaitsDemotion {
			left++
		}
	}
	if left >= count {
		return count
	}

	for k, v := range r.index.VolumeRecords {
		if k.Name == name && v.Removed && v.Replica && !v.Unfinished {
			return left
		}
	}
	return count
}
