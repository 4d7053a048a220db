package index

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/rights"
)

// Rights describes the jobs, volumes, secrets and projects of the table to package rights, which decides what a token may do.
func (x *Index) Rights() *rights.Cluster {
	cluster := &rights.Cluster{
		Volumes:  map[string]rights.Volume{},
		Secrets:  map[string]string{},
		Isolated: x.Isolation.Isolated,
	}

	for job := range x.Jobs.Values() {
		cluster.Jobs = append(cluster.Jobs, x.IncarnationsOf(job)...)
	}
	for name := range x.Volumes {
		cluster.Volumes[name] = x.describeVolume(name)
	}
	for name, secret := range x.Secrets {
		if !secret.Removed {
			cluster.Secrets[name] = secret.Project
		}
	}

	cluster.Projects = x.referencedProjects()
	return cluster
}

// describeVolume describes the named volume for permission checks.
func (x *Index) describeVolume(name string) rights.Volume {
	description := rights.Volume{Project: x.ProjectOfVolume(name)}
	for _, volume := range x.Volumes[name] {
		// A volume that exists but has no incarnation was created outside orch.
		exists := !volume.MayBeEmpty
		if exists && volume.Incarnation == 0 {
			description.Foreign = true
		}

		definition := api.Volume{Type: "volume", Driver: volume.Driver, Options: volume.Options}
		description.Definitions = append(description.Definitions, definition)
	}
	return description
}

// referencedProjects lists the projects of all volumes, secrets and tokens, sorted and without duplicates.
func (x *Index) referencedProjects() []string {
	var projects []string
	for name := range x.Volumes {
		projects = append(projects, x.ProjectOfVolume(name))
	}
	for _, secret := range x.Secrets {
		if !secret.Removed {
			projects = append(projects, secret.Project)
		}
	}
	for _, token := range x.Tokens {
		if !token.Removed {
			projects = append(projects, token.Projects...)
		}
	}

	projects = slices.DeleteFunc(projects, func(project string) bool { return project == "" })
	slices.Sort(projects)
	return slices.Compact(projects)
}

// IncarnationsOf describes a job for permission checks. A job that was recreated or rerun has one incarnation for each
// creation, and old ones may still have tasks. The result has an entry for each, starting with the current one unless
// the job is removed.
func (x *Index) IncarnationsOf(job *record.Job) []rights.Job {
	hashes := x.hashesByIncarnation(job)

	var incarnations []rights.Job
	if !job.Removed {
		current := x.describeCurrentIncarnation(job, hashes[job.Incarnation()])
		incarnations = append(incarnations, current)
		delete(hashes, job.Incarnation())
	}

	// The remaining hashes belong to past incarnations.
	for _, incarnation := range slices.Sorted(maps.Keys(hashes)) {
		past := x.VersionsWithHashes(job, incarnation, hashes[incarnation])
		if len(past.Versions) > 0 {
			past.Gone = true
			incarnations = append(incarnations, past)
		}
	}
	return incarnations
}

// describeCurrentIncarnation describes a job by its current spec, followed by the specs with the given hashes.
func (x *Index) describeCurrentIncarnation(job *record.Job, hashes []string) rights.Job {
	current := x.VersionsWithHashes(job, job.Incarnation(), hashes)
	specs := append([]*api.Job{&job.Spec}, current.Versions...)
	current.Versions = slices.Compact(specs)
	current.Created = job.Incarnation()
	current.Runs = job.ShouldRun()
	return current
}

// hashesByIncarnation collects the hashes of the specs that the job's tasks run or may roll back to. They are grouped
// by incarnation, which tells apart jobs that were created under the same name.
func (x *Index) hashesByIncarnation(job *record.Job) map[int64][]string {
	hashes := map[int64][]string{}
	for slot, task := range x.Slots.Get(job.Spec.Name) {
		incarnation := slot.Incarnation
		finished := task.State.Final()
		if finished && job.Removed {
			continue
		}
		if !finished {
			hashes[incarnation] = append(hashes[incarnation], task.Hash)
		}

		// Only a task of the current incarnation can return to an older template.
		if incarnation != job.Incarnation() {
			continue
		}
		if task.OldInstance != nil {
			// The old instance can start again, even after a stop.
			hashes[incarnation] = append(hashes[incarnation], task.OldInstance.Hash)
		}
		if task.ReplacedHash != "" {
			// The job rolls back to the replaced template if the task fails.
			hashes[incarnation] = append(hashes[incarnation], task.ReplacedHash)
		}
	}
	return hashes
}

// maxRestartsSearched is the number of past restarts that [Index.VersionsWithHashes] tries when it matches a template hash. Each restart
// changes the hash of a spec.
const maxRestartsSearched = 16

// VersionsWithHashes finds the versions of a job's spec that have the given hashes, for checking permissions on the tasks
// that run them. It sets HasUnknownVersion if some hash has no certain match. The hashes slice is modified.
func (x *Index) VersionsWithHashes(job *record.Job, incarnation int64, hashes []string) rights.Job {
	slices.Sort(hashes)
	isCurrentService := incarnation == job.Incarnation() && !job.Lifecycle().Batch

	var result rights.Job
	for _, hash := range slices.Compact(hashes) {
		if isCurrentService && hash == job.Hash {
			result.Versions = append(result.Versions, &job.Spec)
			continue
		}

		specs, confirmed := x.specsWithHash(job, incarnation, hash)
		result.Versions = append(result.Versions, specs...)
		if !confirmed {
			result.HasUnknownVersion = true
		}
	}
	return result
}

// specsWithHash returns the known versions of a job's spec that a task with the given hash may be running. It also
// reports whether at least one of them is a certain match.
func (x *Index) specsWithHash(job *record.Job, incarnation int64, hash string) ([]*api.Job, bool) {
	var specs []*api.Job
	confirmed := false
	for _, candidate := range x.knownSpecs(job, incarnation) {
		if candidate.confirmsHash(hash, job.RestartSeq) {
			specs = append(specs, candidate.spec)
			confirmed = true
			continue
		}

		// A scheduled job keeps its stored hash when its spec changes, so this is only a possible match.
		if candidate.storedHash == hash {
			specs = append(specs, candidate.spec)
		}
	}
	return specs, confirmed
}

// A hashedSpec is a job's spec with the template hash that was stored for it.
type hashedSpec struct {
	spec       *api.Job
	storedHash string
}

// knownSpecs lists a job's current and previous spec, followed by older versions. The incarnation selects the older
// versions, since several jobs may have had this name.
func (x *Index) knownSpecs(job *record.Job, incarnation int64) []hashedSpec {
	specs := []hashedSpec{{spec: &job.Spec, storedHash: job.Hash}}
	if job.Previous != nil {
		specs = append(specs, hashedSpec{spec: job.Previous, storedHash: job.Previous.Template})
	}
	for _, version := range x.Versions.ByJob[job.Spec.Name] {
		if version.Incarnation() == incarnation {
			specs = append(specs, hashedSpec{spec: &version.Spec, storedHash: version.Hash})
		}
	}
	return specs
}

// confirmsHash reports whether the template hash certainly belongs to the spec, given the job's restart count.
func (s hashedSpec) confirmsHash(hash string, restartCount uint64) bool {
	// The stored hash identifies the spec, except in a scheduled job.
	if s.storedHash == hash && !record.LifecycleOf(s.spec).Scheduled {
		return true
	}

	// Each restart changes the hash, so compute it for each recent restart.
	limit := min(restartCount, maxRestartsSearched)
	for restartsAgo := uint64(0); restartsAgo <= limit; restartsAgo++ {
		if s.spec.TemplateHash(restartCount-restartsAgo) == hash {
			return true
		}
	}
	return false
}

// KnowsVolume reports whether the table has a record of the named volume. A removed volume still counts if orch created it and has not
// deleted its data yet.
func (x *Index) KnowsVolume(name string) bool {
	for key, volume := range x.VolumeRecords {
		if key.Name != name {
			continue
		}
		awaitsDeletion := volume.Removed && volume.Incarnation != 0
		if volume.Exists() || awaitsDeletion {
			return true
		}
	}
	return false
}

// ProjectOfVolume returns the project that the records of the named volume have, or "" if none has one.
func (x *Index) ProjectOfVolume(name string) string {
	for _, volume := range x.Volumes[name] {
		if volume.Project != "" {
			return volume.Project
		}
	}
	return ""
}

// RestorableSpecs returns the specs that the named job has had in the project, as far as its record, its history and the releases have
// them. The job may be removed.
func (x *Index) RestorableSpecs(project, name string) []*api.Job {
	var specs []*api.Job
	if job := x.Job(name); job != nil {
		specs = append(specs, &job.Spec, job.Previous)
	}
	for _, version := range x.VersionsOf(name) {
		specs = append(specs, &version.Spec)
	}
	for _, released := range x.ReleasedJobs {
		specs = append(specs, &released.Spec)
	}
	return slices.DeleteFunc(specs, func(spec *api.Job) bool { return spec == nil || spec.Name != name || spec.Project() != project })
}

// HasUsedImage reports whether a job of the token's projects runs or mounts the uploaded image, in any version that a rollback can restore.
func (x *Index) HasUsedImage(token api.Token, image string) bool {
	uses := func(spec *api.Job) bool {
		return spec != nil && token.Has(*spec) && (spec.Image == image || slices.Contains(spec.Images(), image))
	}
	versionUses := func(version Version) bool { return uses(&version.Spec) }

	for name, job := range x.Jobs.All() {
		if uses(&job.Spec) || uses(job.Previous) || slices.ContainsFunc(x.Versions.ByJob[name], versionUses) {
			return true
		}
	}
	for _, released := range x.ReleasedJobs {
		if uses(&released.Spec) {
			return true
		}
	}

	// The archive comes last, because it has to be decoded.
	for archived := range x.archive.Values() {
		if !archived.hasUploads {
			continue
		}
		job := archived.unpack()
		if uses(&job.tombstone.Spec) || uses(job.tombstone.Previous) || slices.ContainsFunc(job.versions, versionUses) {
			return true
		}
	}
	return false
}
