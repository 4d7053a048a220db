package record

import "github.com/exitae337/orchestergo/api"

// fewTasks is the number of tasks up to which a job has no cache, which would cost more than it saves.
const fewTasks = 8

// derived caches what follows from a job's specs. Computing it takes longer the larger the job is, and a tick needs it for each task.
type derived struct {
	of                *Job     // a copy of this job may have other specs, so it does not use the cache
	current, previous []string // the results of computeHashes
	previousVersion   *Job     // nil if it is not cached
}

// Seal caches what follows from the job's specs. The job must not be shared yet, and must not change afterwards.
func (j *Job) Seal() {
	if j.isSealed() {
		return
	}
	j.derived = nil
	if !j.hasManyTasks() {
		return
	}

	current, previous := j.computedHashes()
	j.derived = &derived{of: j, current: current, previous: previous}
	if j.Previous != nil {
		stable := j.swapSpecs()
		current, previous := stable.computedHashes()
		stable.derived = &derived{of: stable, current: current, previous: previous}
		j.derived.previousVersion = stable
	}
}

func (j *Job) isSealed() bool { return j.derived != nil && j.derived.of == j }

// hasManyTasks reports whether the job can have more than [fewTasks], including the tasks that are left from its previous version.
func (j *Job) hasManyTasks() bool {
	isLarge := func(spec *api.Job) bool {
		return LifecycleOf(spec).Global || max(spec.Replicas, spec.Autoscale.Max) > fewTasks
	}
	return isLarge(&j.Spec) || j.Previous != nil && isLarge(j.Previous)
}

// computedHashes returns the template hashes that tasks of the current spec and of the previous one can have.
func (j *Job) computedHashes() (current, previous []string) {
	if j.isSealed() {
		return j.derived.current, j.derived.previous
	}
	return j.computeHashes(&j.Spec), j.computeHashes(j.Previous)
}

// computeHashes returns the template hashes of one of the job's specs, which may be nil.
func (j *Job) computeHashes(spec *api.Job) []string {
	if spec == nil {
		return nil
	}

	// A restart changes the hash of an unchanged spec, so the hash from before the last restart counts too.
	hashes := []string{spec.TemplateHash(j.RestartSeq)}
	if j.RestartSeq > 0 {
		hashes = append(hashes, spec.TemplateHash(j.RestartSeq-1))
	}
	return hashes
}
