package plan

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A node waits PatienceMin plus a random part of PatienceJitter before asking higher-ranked nodes about an unserved slot. The jitter
// keeps the nodes from all asking at once.
const (
	PatienceMin    = 5 * time.Second
	PatienceJitter = 5 * time.Second
)

// Observe returns the updates that the caller must apply to the vacancies in w.Memory before calling [Plan]. A vacancy tracks a desired
// slot that has no live task. A nil value means that the slot is no longer vacant. The random function must return numbers in [0,1).
func Observe(w *world.World, random func() float64) map[record.SlotKey]*world.Vacancy {
	vacant, changed := map[record.SlotKey]bool{}, map[record.SlotKey]*world.Vacancy{}
	for _, j := range w.Jobs {
		for i := range w.Wanted(j) {
			k := j.Slot(i)
			if w.Condition(j, k) != world.Unserved {
				continue
			}

			vacant[k] = true
			before := w.VacancyOf(k)
			if before == nil {
				changed[k] = &world.Vacancy{Since: w.Now, Patience: PatienceMin + time.Duration(random()*float64(PatienceJitter))}
			} else if before.StepIn == before.StepInSince.IsZero() {
				// StepIn has changed since the last tick. Set or clear its timestamp to match.
				next := *before
				next.StepInSince = time.Time{}
				if next.StepIn {
					next.StepInSince = w.Now
				}
				changed[k] = &next
			}
		}
	}

	for k, m := range w.Memory {
		if m.Vacancy != nil && !vacant[k] {
			changed[k] = nil
		}
	}
	return changed
}
