package plan

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A lower rank leaves an unserved slot to the higher ranks for PatienceMin and a random part of PatienceJitter, before it asks
// them about it. The random part keeps all nodes from asking at once.
const (
	PatienceMin    = 5 * time.Second
	PatienceJitter = 5 * time.Second
)

// Observe returns the changes that the caller has to make to the vacancies in w.Memory before it calls [Plan]: a new or
// updated vacancy for a wanted slot that is unserved, and nil for a slot that no longer is. The function random returns
// numbers in [0,1).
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
