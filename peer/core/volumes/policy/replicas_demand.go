package policy

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// DemandOf returns the named volume's demand: how many copies it should have, and how often they are updated. The demand belongs to the
// volume. Once a job has requested copies, they are kept even if no job mounts the volume anymore. Their number drops only if a user sets a
// lower one, or removes a copy that no job requests.
//
// The second result reports that a user has lowered the number in a job, and that the primary has not acted on it yet. Only then may the
// primary delete copies, because each copy has a snapshot history that exists nowhere else.
//
// A job that only reads the volume can request extra copies and later give them up. It cannot reduce the number or change the timing that
// other jobs have requested.
func (r ReplicaRules) DemandOf(name string) (demand record.ReplicaDemand, lowered bool) {
	recorded, asking := r.recordedDemand(name), r.requestingJobs(name)
	demand, lowered = r.mergeDemand(name, asking, recorded)
	if r.bug == planted.ReadersLowerDemand { // only the simulator plants bugs
		return demand, lowered
	}

	writers := slices.DeleteFunc(asking, func(j *record.Job) bool { return onlyReads(j, name) })
	writerDemand, _ := r.mergeDemand(name, writers, r.withoutReaders(name, recorded))

	// A reader must not take away copies that the volume's writers have asked for.
	if demand.Count < writerDemand.Count {
		demand.Ask = writerDemand.Ask
	}
	if writerDemand.Count > 0 {
		demand.Every, demand.MaxPause = writerDemand.Every, writerDemand.MaxPause
	}

	demand.ForReaders = demand.Count - writerDemand.Count
	return demand, lowered && demand.Count < recorded.Count
}

// onlyReads reports whether the job mounts the named volume but never writes to it. The job may be nil.
func onlyReads(j *record.Job, volume string) bool {
	return j != nil && j.Spec.Mounts(volume) && !j.Spec.WritesVolume(volume)
}

// withoutReaders returns a volume's recorded replication settings, minus the copies requested by jobs that only read the volume.
func (r ReplicaRules) withoutReaders(name string, kept record.ReplicaDemand) record.ReplicaDemand {
	kept.Asks = slices.DeleteFunc(slices.Clone(kept.CopyRequests()), func(a record.Ask) bool { return onlyReads(r.index.Jobs[a.Job], name) })
	kept.Ask = record.Ask{Count: kept.Count - kept.ForReaders}
	return kept
}

// mergeDemand merges a volume's recorded replication settings with what the given jobs request now. It also reports whether a user has
// lowered the number of copies, see [ReplicaRules.DemandOf].
func (r ReplicaRules) mergeDemand(name string, jobs []*record.Job, stored record.ReplicaDemand) (d record.ReplicaDemand, lowered bool) {
	d = strictestDemand(jobs)
	lowered = d.Count < stored.Count && slices.ContainsFunc(stored.CopyRequests(), func(a record.Ask) bool {
		return lowers(r.index.Jobs[a.Job], a, name)
	})
	hasNewRequest := slices.ContainsFunc(d.Asks, func(a record.Ask) bool {
		same := func(b record.Ask) bool { return a.Job == b.Job && a.Count == b.Count }
		return setsCopyCount(r.index.Jobs[a.Job], name) && !slices.ContainsFunc(stored.CopyRequests(), same)
	})

	// A job that is removed or rolled back must not take the copies with it. Only a user lowers their number.
	if stored.Count > d.Count && !lowered && !hasNewRequest && r.bug != planted.ForgetsDemand { // only the simulator plants bugs
		d.Ask = record.Ask{Count: max(d.Count, r.countAfterRemovals(name, stored.Count))}
	}

	d.Every = cmp.Or(d.Every, stored.Every, replicaDefaults.CopyEvery)
	d.MaxPause = cmp.Or(d.MaxPause, stored.MaxPause, replicaDefaults.MaxPause)
	d.Group = stored.Group
	return d, lowered
}

// setsCopyCount reports whether a user explicitly set the job's number of copies for the volume. A number does not count if it came from a
// rollback, or if the job already had it before mounting the volume.
func setsCopyCount(j *record.Job, volume string) bool {
	predatesMount := j.Previous != nil && j.Previous.Copies == j.Spec.Copies && !j.Previous.Mounts(volume)
	return j.Rollback == nil && !predatesMount
}

// replicaDefaults holds the default replication timing, for jobs that specify only a number of copies.
var replicaDefaults = api.Job{Copies: 1}.Spec()

// Wanted returns how many copies a group of volumes should have, which is the highest number wanted for any of them.
func (r ReplicaRules) Wanted(volumes ...string) (count int) {
	for _, name := range volumes {
		d, _ := r.DemandOf(name)
		count = max(count, d.Count)
	}
	return count
}

// requestingJobs lists the jobs that ask for copies of the named volume now, sorted.
func (r ReplicaRules) requestingJobs(name string) (asking []*record.Job) {
	for job, j := range r.index.Jobs {
		if j.Spec.Copies > 0 && !j.Removed && j.Spec.Mounts(name) && !r.index.IsScratch(name, []string{job}) {
			asking = append(asking, j)
		}
	}
	slices.SortFunc(asking, record.CompareJobs)
	return asking
}

// strictestDemand combines the jobs' replication settings, taking the most copies, the shortest interval and the shortest allowed pause.
func strictestDemand(jobs []*record.Job) (demand record.ReplicaDemand) {
	for _, j := range jobs {
		ask := record.Ask{Job: j.Spec.Name, Incarnation: j.Incarnation(), Count: j.Spec.Copies}
		if ask.Count > demand.Count {
			demand.Ask = ask
		}
		demand.Asks = append(demand.Asks, ask)
		demand.Every = min(cmp.Or(demand.Every, j.Spec.CopyEvery), j.Spec.CopyEvery)
		demand.MaxPause = min(cmp.Or(demand.MaxPause, j.Spec.MaxPause), j.Spec.MaxPause)
	}
	return demand
}

// recordedDemand returns the replication settings recorded on the named volume's primary. Older versions of orch clear them when no job
// requests copies. If they are missing, the volume therefore keeps its current number of copies.
func (r ReplicaRules) recordedDemand(name string) record.ReplicaDemand {
	if primary := r.facts.PrimaryOf(name); primary != nil && primary.Demand != nil {
		return *primary.Demand
	}
	return record.ReplicaDemand{Ask: record.Ask{Count: len(r.facts.ReplicaEngines(name))}}
}

// lowers reports whether a user has edited the job to request fewer copies of the volume than in its earlier request. It returns false if
// the job is nil, was removed or rolled back, no longer mounts the volume, or can no longer use copies.
func lowers(j *record.Job, earlier record.Ask, volume string) bool {
	if j == nil || j.Removed || j.Rollback != nil || j.Spec.Copies >= earlier.Count {
		return false
	}

	// Editing a batch job gives it a new incarnation, but it is still the same job.
	changedBatch := j.Lifecycle().Batch && j.Previous != nil && j.Previous.Copies == earlier.Count
	sameJob := j.Incarnation() == earlier.Incarnation || changedBatch
	return sameJob && j.Spec.Mounts(volume) && len(j.Spec.BindingVolumes(0)) > 0 && startsOnReplicas(j)
}

// countAfterRemovals adjusts the wanted count of a volume's copies for removals by a user. If a user has removed a copy and fewer than
// count remain, it returns the number that remain. Otherwise it returns count.
func (r ReplicaRules) countAfterRemovals(name string, count int) int {
	remaining := 0
	for _, v := range r.index.Volumes[name] {
		if v.IsReplica() || v.AwaitsDemotion {
			remaining++
		}
	}
	if remaining >= count {
		return count
	}

	// A removal marked Unfinished was made by orch itself, not by a user.
	for k, v := range r.index.VolumeRecords {
		if k.Name == name && v.Removed && v.Replica && !v.Unfinished {
			return remaining
		}
	}
	return count
}
