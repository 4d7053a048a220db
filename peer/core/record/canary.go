package record

import "slices"

// During a canary update, only the canary slots run the new version. The other slots are "held" at the previous, stable version. The
// job's record alone determines which slots are held, so no failover, drain or partition can add or lose a canary.

// HasCanaries reports whether the job is in a canary update, where only some slots run its current version. The job may be nil.
func (j *Job) HasCanaries() bool { return j != nil && j.Spec.Update.Canary > 0 && j.Previous != nil }

// KeepsStableVersion reports whether a slot stays on the stable version during a canary update. The job may be nil.
func (j *Job) KeepsStableVersion(slot int) bool {
	if !j.HasCanaries() {
		return false
	}

	// A global job lists its canaries explicitly, because its slots come and go with nodes.
	if j.Lifecycle().Global {
		return !slices.Contains(j.CanarySlots, slot)
	}

	// In other jobs, the canaries are the lowest-numbered slots.
	return slot >= j.Spec.Update.Canary
}

// HashFor returns the template hash that the task in the given slot should have.
func (j *Job) HashFor(slot int) string {
	if j.KeepsStableVersion(slot) {
		return j.Previous.Template
	}
	return j.Hash
}

// VersionForSlot returns the job version to run in the given slot. During a canary update, tasks other than the canaries stay
// on the previous version. For those, the result is a modified copy, which must not be stored. The job may be nil.
func (j *Job) VersionForSlot(slot int) *Job {
	if !j.KeepsStableVersion(slot) {
		return j
	}
	return j.PreviousVersion()
}

// PreviousVersion returns a copy of the job that runs its previous spec, and must not be stored or changed. It
// returns the job itself, which may be nil, if there is no such spec.
func (j *Job) PreviousVersion() *Job {
	if j == nil || j.Previous == nil {
		return j
	}
	if j.isSealed() && j.derived.previousVersion != nil {
		return j.derived.previousVersion
	}
	return j.swapSpecs()
}

// swapSpecs returns a copy of the job in which the current and the previous spec have changed places.
func (j *Job) swapSpecs() *Job {
	stable := *j
	stable.Spec = j.Previous.Spec()
	stable.Hash = j.Previous.Template
	stable.Previous = j.PublicSpec()

	// The copy keeps the current replica count, priority and group, and has no canaries of its own.
	stable.Spec.Replicas = j.Spec.Replicas
	stable.Spec.Autoscale = j.Spec.Autoscale
	stable.Spec.Priority = j.Spec.Priority
	stable.Spec.Apart = j.Spec.Apart
	stable.Spec.Update.Canary = 0
	return &stable
}

// IsUpToDate reports whether the attempt has the template that the job wants in its slot.
func (a *Assignment) IsUpToDate(j *Job) bool { return a.Hash == j.HashFor(a.Key.Slot) }
