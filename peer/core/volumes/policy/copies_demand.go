package policy

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// DemandOf returns how many copies the named volume should have, and how often they are updated. Once requested, copies
// are kept even if no job mounts the volume anymore.
//
// The second result reports that a user has lowered that number, and the primary has not acted on it yet. Only then may
// the primary delete copies, because each copy has a snapshot history that exists nowhere else.
func (r CopyRules) DemandOf(name string) (record.CopyDemand, bool) {
	recorded := r.recordedDemand(name)
	jobs := r.requestingJobs(name)
	demand, lowered := r.mergeDemand(name, jobs, recorded)

	// Jobs that only read the volume can add copies, but cannot lower the writers' count or change their timing.
	writers := slices.DeleteFunc(jobs, func(job *record.Job) bool { return onlyReads(job, name) })
	recordedForWriters := r.withoutReaders(name, recorded)
	writerDemand, _ := r.mergeDemand(name, writers, recordedForWriters)
	if demand.Count < writerDemand.Count {
		demand.Ask = writerDemand.Ask // includes Count
	}
	if writerDemand.Count > 0 {
		demand.Interval = writerDemand.Interval
		demand.MaxPause = writerDemand.MaxPause
	}
	demand.ForReaders = demand.Count - writerDemand.Count

	stillLowered := lowered && demand.Count < recorded.Count
	return demand, stillLowered
}

// onlyReads reports whether the job mounts the named volume but never writes to it. The job may be nil.
func onlyReads(job *record.Job, volume string) bool {
	return job != nil && job.Spec.Mounts(volume) && !job.Spec.WritesVolume(volume)
}

// withoutReaders returns a volume's recorded replication settings, minus the copies requested by jobs that only read
// the volume.
func (r CopyRules) withoutReaders(name string, recorded record.CopyDemand) record.CopyDemand {
	fromReader := func(request record.Ask) bool { return onlyReads(r.index.Job(request.Job), name) }

	demand := recorded
	demand.Requests = slices.DeleteFunc(slices.Clone(recorded.CopyRequests()), fromReader)
	demand.Ask = record.Ask{Count: recorded.Count - recorded.ForReaders}
	return demand
}

// mergeDemand computes a volume's replication settings from the stored ones and from what the jobs request now. The
// second result reports whether a user has lowered the number of copies, see [CopyRules.DemandOf].
func (r CopyRules) mergeDemand(name string, jobs []*record.Job, stored record.CopyDemand) (record.CopyDemand, bool) {
	// Timing that no job sets falls back to the stored value, and then to the default.
	demand := strictestDemand(jobs)
	demand.Interval = cmp.Or(demand.Interval, stored.Interval, copyDefaults.CopyEvery)
	demand.MaxPause = cmp.Or(demand.MaxPause, stored.MaxPause, copyDefaults.MaxPause)
	demand.Group = stored.Group
	if demand.Count >= stored.Count {
		return demand, false
	}

	// The jobs request fewer copies than before. Accept that if a user chose the number.
	if r.anyRequestLowered(name, stored.CopyRequests()) {
		return demand, true
	}
	if r.hasNewRequest(name, demand.Requests, stored.CopyRequests()) {
		return demand, false
	}

	// A job that is removed or rolled back must not take the copies with it. Keep all that no user has removed.
	remaining := r.countAfterRemovals(name, stored.Count)
	demand.Ask = record.Ask{Count: max(demand.Count, remaining)}
	demand.FormerJob = cmp.Or(stored.Job, stored.FormerJob)
	return demand, false
}

// anyRequestLowered reports whether a user has lowered one of the stored requests for copies of the volume.
func (r CopyRules) anyRequestLowered(volume string, stored []record.Ask) bool {
	for _, request := range stored {
		if hasLoweredRequest(r.index.Job(request.Job), request, volume) {
			return true
		}
	}
	return false
}

// hasNewRequest reports whether one of the current requests for copies was made by a user and is not stored yet.
func (r CopyRules) hasNewRequest(volume string, current, stored []record.Ask) bool {
	for _, request := range current {
		isStored := slices.ContainsFunc(stored, func(other record.Ask) bool {
			return other.Job == request.Job && other.Count == request.Count
		})
		if !isStored && setsCopyCount(r.index.Job(request.Job), volume) {
			return true
		}
	}
	return false
}

// setsCopyCount reports whether a user explicitly set the job's number of copies for the volume. A number does not
// count if it came from a rollback, or if the job already had it before mounting the volume.
func setsCopyCount(job *record.Job, volume string) bool {
	predatesMount := job.Previous != nil && job.Previous.Copies == job.Spec.Copies && !job.Previous.Mounts(volume)
	return job.Rollback == nil && !predatesMount
}

// copyDefaults holds the default replication timing, for jobs that specify only a number of copies.
var copyDefaults = api.Job{Copies: 1}.Spec()

// WantedCopies returns how many copies a group of volumes should have, which is the highest number wanted for any of them.
func (r CopyRules) WantedCopies(volumes ...string) (count int) {
	for _, name := range volumes {
		d, _ := r.DemandOf(name)
		count = max(count, d.Count)
	}
	return count
}

// requestingJobs lists the jobs that ask for copies of the named volume now, sorted.
func (r CopyRules) requestingJobs(name string) []*record.Job {
	var jobs []*record.Job
	for _, jobName := range r.index.JobsMounting(name) {
		job := r.index.Job(jobName)
		if job.Spec.Copies > 0 && !r.index.IsScratch(name, []string{jobName}) {
			jobs = append(jobs, job)
		}
	}
	return jobs
}

// strictestDemand combines the jobs' replication settings, taking the most copies, the shortest interval and the
// shortest allowed pause.
func strictestDemand(jobs []*record.Job) record.CopyDemand {
	var demand record.CopyDemand
	for _, job := range jobs {
		request := record.Ask{Job: job.Spec.Name, Incarnation: job.Incarnation(), Count: job.Spec.Copies}
		demand.Requests = append(demand.Requests, request)

		if request.Count > demand.Count {
			demand.Ask = request // includes Count
		}
		if demand.Interval == 0 || job.Spec.CopyEvery < demand.Interval {
			demand.Interval = job.Spec.CopyEvery
		}
		if demand.MaxPause == 0 || job.Spec.MaxPause < demand.MaxPause {
			demand.MaxPause = job.Spec.MaxPause
		}
	}
	return demand
}

// recordedDemand returns the replication settings recorded on the named volume's primary. Records that earlier releases have
// stored lack them if no job requested copies. The volume then keeps its current number of copies.
func (r CopyRules) recordedDemand(name string) record.CopyDemand {
	if primary := r.facts.PrimaryOf(name); primary != nil && primary.CopyDemand != nil {
		return *primary.CopyDemand
	}
	return record.CopyDemand{Count: len(r.facts.CopyEngines(name))}
}

// hasLoweredRequest reports whether a user has edited the job to request fewer copies of the volume than in its earlier
// request.
func hasLoweredRequest(job *record.Job, earlier record.Ask, volume string) bool {
	if job == nil || job.Removed {
		return false
	}
	if job.Rollback != nil {
		return false // not a user's edit
	}
	if job.Spec.Copies >= earlier.Count {
		return false
	}
	if !madeRequest(job, earlier) || !job.Spec.Mounts(volume) {
		return false
	}

	// The lower number counts only if the job could still use copies.
	const firstSlot = 0
	hasVolumes := len(job.Spec.BindingVolumes(firstSlot)) > 0
	return hasVolumes && canFailOver(job)
}

// madeRequest reports whether the request came from this job, rather than from a removed job with the same name.
func madeRequest(job *record.Job, request record.Ask) bool {
	if job.Incarnation() == request.Incarnation {
		return true
	}

	// Editing a batch job gives it a new incarnation, but it is still the same job.
	return job.Lifecycle().Batch && job.Previous != nil && job.Previous.Copies == request.Count
}

// countAfterRemovals returns how many copies of a volume to maintain. That is normally the wanted number. If a user has
// removed copies, it is the number that remain, so that they are not recreated.
func (r CopyRules) countAfterRemovals(name string, wanted int) int {
	remaining := 0
	for _, volume := range r.index.Volumes[name] {
		if volume.IsCopy() || volume.AwaitsDemotion {
			remaining++
		}
	}

	if remaining < wanted && r.userRemovedCopy(name) {
		return remaining
	}
	return wanted
}

// userRemovedCopy reports whether a user has removed a copy of the named volume.
func (r CopyRules) userRemovedCopy(name string) bool {
	for key, volume := range r.index.VolumeRecords {
		if key.Name != name || !volume.Copy {
			continue
		}

		// With RemovalUnrequested, orch itself removed the volume.
		if volume.Removed && !volume.RemovalUnrequested {
			return true
		}
	}
	return false
}
