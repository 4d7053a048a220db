package index

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Job returns the job of that name, even if it is removed, or nil.
func (x *Index) Job(name string) *record.Job { return x.Jobs[name] }

// SortedJobs lists the jobs that are not removed, by name.
func (x *Index) SortedJobs() []*record.Job {
	names := x.jobNames
	if len(names) != len(x.Jobs) { // a preview has added a job to its copy of the index
		names = slices.Sorted(maps.Keys(x.Jobs))
	}

	out := make([]*record.Job, 0, len(names))
	for _, name := range names {
		if j := x.Jobs[name]; !j.Removed {
			out = append(out, j)
		}
	}
	return out
}

// CanRead reports whether this release can decode the latest record of a job. It is true of a job that does not exist.
func (x *Index) CanRead(job string) bool {
	_, unreadable := x.Unreadable[job]
	return !unreadable
}

// SidecarsOf lists the jobs that join the network namespace of the named job, sorted by name.
func (x *Index) SidecarsOf(name string) (jobs []*record.Job) {
	for _, sidecar := range x.Sidecars[name] {
		jobs = append(jobs, x.Jobs[sidecar])
	}
	return jobs
}

// WasDone reports whether the request with the given idempotency key has already been applied to the named job. It returns an error if
// the key was used for a different request to any job.
func (x *Index) WasDone(name string, k record.UsedKey) (bool, error) {
	if x.Jobs[name].HasKey(k) {
		return true, nil
	}
	for _, j := range x.Jobs {
		if slices.ContainsFunc(j.Keys, func(u record.UsedKey) bool { return u.Key == k.Key }) {
			return false, api.Errorf(api.KeyReused, "the idempotency key was used for another request, which changed job %s", j.Spec.Name).
				WithHint("use a new key for each request, and reuse a key only for retries")
		}
	}
	return false, nil
}

// PortOwner returns the job from which an update would take an ingress port. It returns nil if there is no conflict: the port is free or
// not an ingress port, the next version should not run, or the old version already runs with the port.
func (x *Index) PortOwner(p api.Port, old, next *record.Job) *record.Job {
	if !p.Ingress() || !next.ShouldRun() {
		return nil
	}
	if old != nil && old.ShouldRun() && old.Spec.HasIngress(p.Published) {
		return nil
	}

	var others []*record.Job
	for _, j := range x.Jobs {
		if j.Spec.HasIngress(p.Published) {
			others = append(others, j)
		}
	}

	slices.SortFunc(others, record.CompareJobs)
	return record.IngressOwners(others)[p.Published]
}

// DropTakenPorts removes from an automatic rollback the ingress ports that other jobs have taken in the meantime. The rollback is still
// useful without them, and no user would see a refusal. It returns a clause for the rollback message that names the last dropped port, or
// "".
func (x *Index) DropTakenPorts(old, next *record.Job) (clause string) {
	next.Spec.Ports = slices.DeleteFunc(slices.Clone(next.Spec.Ports), func(p api.Port) bool {
		owner := x.PortOwner(p, old, next)
		if owner != nil {
			clause = fmt.Sprintf("; port %d stays with %s", p.Published, owner.Spec.Name)
		}
		return owner != nil
	})
	return clause
}

// applyJob indexes a job record, and reports whether it replaced the known version. It adds the replaced version to the history, and logs
// a warning if the two were written concurrently.
func (x *Index) applyJob(r gossip.Record, _ time.Time) (changed bool, err error) {
	name := strings.TrimPrefix(r.Key, record.JobPrefix)
	old := x.Jobs[name]
	if !record.Supersedes(r.Stamp, old) {
		return false, nil
	}
	if u, ok := x.Unreadable[name]; ok && u.Stamp.Compare(r.Stamp) >= 0 {
		return false, nil
	}
	if len(x.Slots[name]) > 0 {
		x.Commitments++
	}

	j, err := record.DecodeJob(r, x.zones)
	if err != nil {
		Own(x.Owned, &x.Unreadable)[name] = UnreadableJob{r.Stamp, slices.Clone(r.Value), err}
		if old != nil && old.Stamp.Major != r.Stamp.Major {
			x.setJob(name, nil) // that incarnation is over, whatever has followed it
		}
		return false, err
	}

	if record.Conflicting(old, j) {
		x.log.WithField("job", name).WithField("lost", x.WriterName(old.Stamp)).WithField("won", x.WriterName(j.Stamp)).
			Warn("job.conflict: two nodes changed the job at the same time; one change was discarded")
	}

	// A scheduled run has overwritten a user's write. Keep that write for the core to reapply.
	if j.Overrules(old) {
		Own(x.Owned, &x.Overruled)[name] = old
	}

	x.Versions.add(old, j)
	x.setReadableJob(name, j)
	return true, nil
}

// setReadableJob is like setJob, and also forgets an unreadable record of the job.
func (x *Index) setReadableJob(name string, j *record.Job) {
	delete(Own(x.Owned, &x.Unreadable), name)
	x.setJob(name, j)
}

// setJob replaces the named job, or deletes it if given nil. It keeps Sidecars and Reserved up to date.
func (x *Index) setJob(name string, j *record.Job) {
	// Reservations depend on the job's spec, so subtract them now and add them back after the change.
	x.reserveJob(name, -1)
	defer x.reserveJob(name, +1)
	jobs := Own(x.Owned, &x.Jobs)
	if old := jobs[name]; old != nil && old.Spec.NetworkOf() != "" {
		networkOwner := old.Spec.NetworkOf()
		sidecars := Own(x.Owned, &x.Sidecars)
		sidecars[networkOwner] = slices.DeleteFunc(slices.Clone(sidecars[networkOwner]), func(o string) bool { return o == name })
		if len(sidecars[networkOwner]) == 0 {
			delete(sidecars, networkOwner)
		}
	}

	delete(jobs, name)
	x.listJobName(name, j != nil)
	if j == nil {
		return
	}

	jobs[name] = j
	if networkOwner := j.Spec.NetworkOf(); networkOwner != "" && !j.Removed {
		sidecars := Own(x.Owned, &x.Sidecars)
		sidecars[networkOwner] = append(slices.Clone(sidecars[networkOwner]), name)
		slices.Sort(sidecars[networkOwner])
	}
}

// listJobName adds a name to x.jobNames, or removes it. Like the maps, the list is copied first if a view may share it.
func (x *Index) listJobName(name string, exists bool) {
	at, isListed := slices.BinarySearch(x.jobNames, name)
	if isListed == exists {
		return
	}

	if !x.Owned[&x.jobNames] {
		x.jobNames = slices.Clone(x.jobNames)
		x.Owned[&x.jobNames] = true
	}
	if exists {
		x.jobNames = slices.Insert(x.jobNames, at, name)
	} else {
		x.jobNames = slices.Delete(x.jobNames, at, at+1)
	}
}

// StoppedFor returns the service that a deploy stopped in order to run the given pre_start step. It returns nil if there is no such
// service, or if the job is not a pre_start step.
func (x *Index) StoppedFor(step *record.Job) *record.Job {
	j := x.Jobs[step.Spec.Labels[api.LabelPreStartOf]]
	if step.Removed || j == nil || j.Removed || !j.Stopped || j.Spec.Project() != step.Spec.Project() {
		return nil
	}

	// The deploy adds one version to the one in the label. Any more means that a user has changed the service since.
	version, err := strconv.ParseUint(step.Spec.Labels[api.LabelPreStartStops], 10, 64)
	if err != nil || j.Version() > version+1 { // a manual start and stop add two versions
		return nil
	}
	return j
}

// AwaitsPreStart reports whether a deploy has stopped the job of that name for its pre_start.
func (x *Index) AwaitsPreStart(name string) bool {
	j := x.Jobs[name]
	if j == nil || !j.Stopped {
		return false
	}
	for _, step := range x.Jobs {
		if x.StoppedFor(step) == j {
			return true
		}
	}
	return false
}
