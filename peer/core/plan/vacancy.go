package plan

import (
	"iter"
	"time"

	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A node waits MinStepInDelay plus a random part of StepInJitter before asking higher-ranked nodes about an unserved
// slot. The jitter keeps the nodes from all asking at once.
const (
	MinStepInDelay = 5 * time.Second
	StepInJitter   = 5 * time.Second
)

// MaxNewVacancies is how many of a job's tasks that were never placed have a vacancy. Such tasks are alike, so the others wait until these
// have found nodes. The limit bounds the memory, the events and the size of an auction for a large job.
const MaxNewVacancies = 1000

// VacancyUpdates tracks which tasks should be running but have no node (vacancies). It returns the changes that the caller
// must apply to w.Memory before calling [Plan]. A nil value deletes a vacancy. The random function must return numbers
// in [0,1).
func VacancyUpdates(w *world.World, random func() float64) map[record.SlotKey]*world.Vacancy {
	vacant := map[record.SlotKey]bool{}
	updates := map[record.SlotKey]*world.Vacancy{}
	for _, job := range w.Jobs {
		for key := range vacantSlots(w, job) {
			vacant[key] = true
			if vacancy := updatedVacancy(w, key, random); vacancy != nil {
				updates[key] = vacancy
			}
		}
	}

	// Clear the vacancies of slots that are no longer vacant.
	for key, memory := range w.Memory {
		if memory.Vacancy != nil && !vacant[key] {
			updates[key] = nil
		}
	}
	return updates
}

// vacantSlots yields the job's unserved slots, except those beyond [MaxNewVacancies].
func vacantSlots(w *world.World, job *record.Job) iter.Seq[record.SlotKey] {
	return func(yield func(record.SlotKey) bool) {
		// Canaries and stable tasks count separately, since one version may find nodes while the other does not.
		var current, stable int
		for slot := range w.DesiredSlots(job) {
			key := job.Slot(slot)
			if w.Condition(job, key) != world.Unserved {
				continue
			}

			if w.AssignmentOf(key) == nil && !job.Lifecycle().Global {
				count := &current
				if job.KeepsStableVersion(slot) {
					count = &stable
				}
				*count++
				if *count > MaxNewVacancies {
					continue
				}
			}

			if !yield(key) {
				return
			}
		}
	}
}

// updatedVacancy maintains the timers of a task that has no node (a vacancy). They determine when this node steps in
// for a coordinator that fails to place the task. It returns the new state, or nil if the stored one is up to date.
func updatedVacancy(w *world.World, key record.SlotKey, random func() float64) *world.Vacancy {
	stored := w.VacancyOf(key)
	if stored == nil {
		jitter := time.Duration(random() * float64(StepInJitter))
		return &world.Vacancy{Since: w.Now, StepInDelay: MinStepInDelay + jitter}
	}

	// If the StepIn flag has changed since the last tick, set or clear its timestamp to match.
	hasTimestamp := !stored.StepInSince.IsZero()
	if stored.StepIn && !hasTimestamp {
		updated := *stored
		updated.StepInSince = w.Now
		return &updated
	}
	if !stored.StepIn && hasTimestamp {
		updated := *stored
		updated.StepInSince = time.Time{}
		return &updated
	}
	return nil
}
