package year

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// Without a partition, these hold.
const (
	checkRerun  check = "rerun"  // no scheduled run happens twice
	checkDouble check = "double" // no task runs twice
)

// maxOverlap is how long the old and the new instance of a task may both run when it moves.
const maxOverlap = time.Minute

// A census knows the containers that the machines have had.
type census struct {
	slots     map[slot][]*instance
	scheduled map[string]bool // by the name of the job
	apart     time.Time       // when there last was a partition
	late      *machine        // it has booted, and waits for its network for less than the time that makes a partition; may be nil
}

// A slot is a task of one incarnation of a job. Each scheduled run has its own.
type slot struct {
	job         string
	incarnation int64
	index       int
}

// An instance is a container as it was last seen.
type instance struct {
	runtime.Container
	on   *machine
	seen time.Time
}

func (i *instance) String() string { return i.Labels.Task().String() + " on " + i.on.Name }

func (i *instance) runs() bool { return i.State == runtime.Running && time.Since(i.seen) == 0 }

func (i *instance) completed() bool {
	return i.State == runtime.Exited && i.ExitCode == 0 && !i.Interrupted
}

// noteSchedules notes which jobs have a schedule.
func (c *census) noteSchedules(jobs []api.Job) {
	for _, j := range jobs {
		c.scheduled[j.Name] = j.Schedule != ""
	}
}

// checkDoubles looks at all containers, and judges each that runs against the earlier ones of its slot.
func (y *year) checkDoubles() {
	for _, m := range y.machines {
		cut := slices.ContainsFunc(m.cuts, func(s span) bool { return s.to.Equal(never) })
		if cut || m.isolated && m.Agent != nil && m != y.census.late {
			y.census.apart = time.Now()
		}
		all, err := m.Engine.List(y.t.Context())
		y.must(err)
		for _, c := range where(all, func(c runtime.Container) bool { return !c.StartedAt.IsZero() }) {
			y.census.note(instance{c, m, time.Now()})
		}
	}
	for _, all := range y.census.slots {
		for at, second := range all {
			for _, first := range all[:at] {
				if second.runs() && !first.on.gone && !second.on.gone {
					y.judgePair(first, second)
				}
			}
		}
	}
}

func (c *census) note(i instance) {
	k := slot{i.Labels.Job, i.Labels.Incarnation, i.Labels.Slot}
	if known := first(where(c.slots[k], func(o *instance) bool { return o.on == i.on && o.ID == i.ID })); known != nil {
		*known = i
	} else {
		c.slots[k] = append(c.slots[k], &i)
	}
}

// judgePair judges two instances of a slot, of which the second runs.
func (y *year) judgePair(first, second *instance) {
	if first.Labels.TemplateHash != second.Labels.TemplateHash {
		return
	}
	began := second.StartedAt
	couldKnow := y.census.apart.Add(news).Before(began) && !first.on.troubled(began, began) && second.on.setBackTo.IsZero()
	uninformed := second.Labels.Epoch <= first.Labels.Epoch || second.on == y.census.late // a move has neither
	long := time.Now().Add(-maxOverlap)
	switch {
	case y.census.scheduled[first.Labels.Job] && first.completed():
		if couldKnow && !first.on.troubled(first.StartedAt, first.FinishedAt.Add(news)) {
			y.report(checkRerun, "%v repeats the run that %v has completed", second, first)
		}
	case !first.runs():
	case couldKnow && uninformed && !first.StartedAt.After(began):
		y.report(checkDouble, "%v has started although %v runs", second, first)
	case began.Before(long) && first.StartedAt.Before(long) && y.calmSince(long):
		y.report(checkDouble, "%v and %v have both run for %s", first, second, maxOverlap)
	}
}
