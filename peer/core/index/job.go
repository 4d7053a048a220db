package index

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Job returns the job of that name, even if it is removed, or nil.
func (x *Index) Job(name string) *record.Job { return x.Jobs.Get(name) }

// SortedJobs lists the jobs that are not removed, by name.
func (x *Index) SortedJobs() []*record.Job { return x.JobsWith(Current) }

// CanRead reports whether this release can decode the latest record of a job. It is true of a job that does not exist.
func (x *Index) CanRead(job string) bool {
	_, unreadable := x.UnreadableJobs[job]
	return !unreadable
}

// SidecarsOf lists the jobs that join the network namespace of the named job, sorted by name.
func (x *Index) SidecarsOf(name string) (jobs []*record.Job) {
	for _, sidecar := range x.Sidecars[name] {
		jobs = append(jobs, x.Job(sidecar))
	}
	return jobs
}

// WasApplied reports whether the request with the given idempotency key has already been applied to the named job. It returns an error if
// the key was used for a different request to any job.
func (x *Index) WasApplied(name string, request record.UsedKey) (bool, error) {
	if x.Job(name).HasKey(request) {
		return true, nil
	}

	changedJob := x.archivedKeys[request.Key]
	if jobs := x.findAll(byIdempotencyKey, request.Key); len(jobs) > 0 {
		changedJob = jobs[0].Spec.Name
	}
	if changedJob != "" {
		return false, api.Errorf(api.KeyReused, "the idempotency key was used for another request, which changed job %s", changedJob).
			WithHint("use a new key for each request, and reuse a key only for retries")
	}
	return false, nil
}

// PortOwner checks whether a job that changes from old to next may publish a port on all nodes. It returns the job that
// already has the port, or nil if there is no conflict. old is nil for a new job.
func (x *Index) PortOwner(port api.Port, old, next *record.Job) *record.Job {
	if !port.Ingress() || !next.ShouldRun() {
		return nil
	}
	alreadyPublished := old != nil && old.ShouldRun() && old.Spec.HasIngress(port.Published)
	if alreadyPublished {
		return nil
	}
	return x.IngressOwner(port.Published)
}

// DropTakenPorts prepares an automatic rollback from old to next. It removes from next the ingress ports that other
// jobs have taken in the meantime. It returns a clause for the rollback message that names the last removed port, or
// "".
func (x *Index) DropTakenPorts(old, next *record.Job) string {
	if len(next.Spec.Ports) == 0 {
		return ""
	}

	var clause string
	kept := make([]api.Port, 0, len(next.Spec.Ports))
	for _, port := range next.Spec.Ports {
		if owner := x.PortOwner(port, old, next); owner != nil {
			// The rollback is still useful without the port, and no user would see a refusal.
			clause = fmt.Sprintf("; port %d stays with %s", port.Published, owner.Spec.Name)
			continue
		}
		kept = append(kept, port)
	}

	next.Spec.Ports = kept
	return clause
}

// applyJob indexes a job record, and reports whether it replaced the known version. It adds the replaced version to the history, and logs
// a warning if the two were written concurrently.
func (x *Index) applyJob(r gossip.Record, _ time.Time) (changed bool, err error) {
	name := strings.TrimPrefix(r.Key, record.JobPrefix)
	if !x.isNewerJobRecord(name, r.Stamp) {
		return false, nil
	}
	x.unarchive(name)

	// Invalidate cached resource sums, which depend on the specs of jobs with tasks.
	if len(x.Slots.Get(name)) > 0 {
		x.CommitmentVersion++
	}

	job, err := record.DecodeJob(r, x.zones)
	if err != nil {
		x.setUnreadableJob(name, r, err)
		return false, err
	}

	old := x.Job(name)
	if record.Conflicting(old, job) {
		x.log.WithField("job", name).
			WithField("lost", x.WriterName(old.Stamp)).
			WithField("won", x.WriterName(job.Stamp)).
			Warn("job.conflict: two nodes changed the job at the same time; one change was discarded")
	}

	// If a scheduled run or a minority has overwritten a user's write, keep that write for the core to reapply.
	if job.MissedUserWrite(old) || old.Outranks(job) {
		overruled := Writable(x.Owned, &x.OverwrittenUserWrites)
		overruled[name] = old
	}

	job.Count = x.Count(job.CountKey())
	x.Versions.add(old, job)
	x.setReadableJob(name, job)
	return true, nil
}

// isNewerJobRecord reports whether a stamp wins over all known records of the named job, readable or not.
func (x *Index) isNewerJobRecord(name string, stamp gossip.Stamp) bool {
	if !record.Supersedes(stamp, x.Job(name)) {
		return false
	}
	if unreadable, ok := x.UnreadableJobs[name]; ok {
		return stamp.Compare(unreadable.Stamp) > 0
	}
	return true
}

// setUnreadableJob remembers that the latest record of the named job cannot be decoded.
func (x *Index) setUnreadableJob(name string, r gossip.Record, why error) {
	unreadable := Writable(x.Owned, &x.UnreadableJobs)
	unreadable[name] = UnreadableJob{Stamp: r.Stamp, Value: slices.Clone(r.Value), Why: why}
	x.Touch(name)

	// A new incarnation ends the old one, even if its record is unreadable.
	old := x.Job(name)
	if old != nil && old.Stamp.Major != r.Stamp.Major {
		x.SetJob(name, nil)
	}
}

// setReadableJob is like SetJob, and also forgets an unreadable record of the job.
func (x *Index) setReadableJob(name string, j *record.Job) {
	delete(Writable(x.Owned, &x.UnreadableJobs), name)
	x.SetJob(name, j)
}

// SetJob replaces the named job, or deletes it if given nil, and updates what the index derives from
// jobs. It ignores stamps, so other packages call it only in tests.
func (x *Index) SetJob(name string, job *record.Job) {
	x.unarchive(name)

	// Reservations depend on the job's spec, so release them now and add them back after the change.
	x.releaseJob(name)
	defer x.reserveJob(name)

	if old := x.Job(name); old != nil {
		x.Touch(name) // includes the job whose network the old version joined
		x.removeSidecar(name, old)
	}

	x.storeJob(name, job)
	if job != nil {
		job.Seal()
		x.addSidecar(name, job)
	}
	x.Touch(name)
}

// storeJob updates Jobs, the features and the lookups. It changes nothing that a snapshot shares.
func (x *Index) storeJob(name string, job *record.Job) {
	x.setFeatures(name, job)
	x.setLookups(name, x.Job(name), job)
	if job == nil {
		x.Jobs.Delete(name)
		return
	}
	x.Jobs.Set(name, job)
}

// Preview returns a read-only copy of the index that contains the given job. Only Jobs, the
// features and the lookups are updated.
func (x *Index) Preview(job *record.Job) *Index {
	preview := *x
	preview.storeJob(job.Spec.Name, job)
	return &preview
}

// addSidecar lists a job in Sidecars if it joins the network of another job.
func (x *Index) addSidecar(name string, job *record.Job) {
	networkOwner := job.Spec.NetworkOf()
	if networkOwner == "" || job.Removed {
		return
	}

	sidecars := Writable(x.Owned, &x.Sidecars)
	names := slices.Clone(sidecars[networkOwner])
	names = append(names, name)
	slices.Sort(names)
	sidecars[networkOwner] = names
}

// removeSidecar removes a job from Sidecars, if it is listed there.
func (x *Index) removeSidecar(name string, job *record.Job) {
	networkOwner := job.Spec.NetworkOf()
	if networkOwner == "" {
		return
	}

	sidecars := Writable(x.Owned, &x.Sidecars)
	names := slices.Clone(sidecars[networkOwner])
	names = slices.DeleteFunc(names, func(other string) bool { return other == name })
	if len(names) == 0 {
		delete(sidecars, networkOwner)
		return
	}
	sidecars[networkOwner] = names
}

// ServiceStoppedFor returns the service that a deploy stopped in order to run the given pre_start step. It returns nil if there is no such
// service, or if the job is not a pre_start step.
func (x *Index) ServiceStoppedFor(step *record.Job) *record.Job {
	if step.Removed {
		return nil
	}

	serviceName := step.Spec.Labels[api.LabelPreStartOf]
	service := x.Job(serviceName)
	if service == nil || service.Removed || !service.Stopped {
		return nil
	}
	if service.Spec.Project() != step.Spec.Project() {
		return nil
	}

	stoppedVersion, err := strconv.ParseUint(step.Spec.Labels[api.LabelPreStartStops], 10, 64)
	if err != nil {
		return nil
	}

	// The deploy itself raises the service's version by at most one. A higher version means that a user has changed the
	// service since, for example by starting and stopping it.
	if service.Version() > stoppedVersion+1 {
		return nil
	}
	return service
}

// AwaitsPreStart reports whether a deploy has stopped the named service in order to run a pre_start step.
func (x *Index) AwaitsPreStart(name string) bool {
	service := x.Job(name)
	if service == nil || !service.Stopped {
		return false
	}

	// Each pre_start step runs as a job of its own. Look for one that this service was stopped for.
	for job := range x.With(PreStart).Values() {
		if x.ServiceStoppedFor(job) == service {
			return true
		}
	}
	return false
}
