package core

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// A job with a schedule is a batch job that its coordinator runs again whenever that is due. Each run is a new life
// of the job, see [Runs], and its number is the time for which it was scheduled. So two coordinators that do not see
// each other make the same run, and when they meet, its tasks are sorted out as those of any other job.
//
// A new life wins over each write to the one before it, also over one that a user made at the same moment or on the
// other side of a partition. So each run says which write of a user it follows, and a node that knows a later one
// repeats that on top of the run.
//
// A clock that is ahead makes a life with a number in the future, and the next lives cannot go back. They count on by one,
// and [Timer.Last] says when they ran. A node begins no runs while a majority finds its clock wrong: the next rank does.

// standInAfter is how long each rank leaves a run that is due to the ranks before it. The ranks from standInRanks on wait equally long.
const (
	standInAfter = 10 * time.Second
	standInRanks = 4
)

// Timer is what the record of a job with a schedule has beside its specification. Other jobs have the zero value.
type Timer struct {
	Waits   bool         `json:"waits,omitempty"`  // the first run has yet to come
	Set     time.Time    `json:"set,omitzero"`     // when the schedule was changed, if this life had begun by then
	Skipped time.Time    `json:"skipped,omitzero"` // the last run that was left out, since this one still went on
	Follows gossip.Stamp `json:"follows,omitzero"` // the last version that a user wrote, if a coordinator wrote this one

	// Last is when the last run was due, or when the time of that was found to be in the future. The next run follows this time.
	// It is zero if the life, Set and Skipped lead to the same next run, as they do unless a clock was wrong. Earlier releases
	// do not know the field, and do not change a job that has it.
	Last time.Time `json:"last,omitzero"`
}

// BeginRun begins the run of a job that is due.
type BeginRun struct {
	Job  string
	ETag string // of the version that has run before
	Due  time.Time
	Skip bool // leave this one out, since the run before still goes on
}

func (a BeginRun) String() string {
	verb := "run"
	if a.Skip {
		verb = "skip"
	}
	return fmt.Sprintf("on schedule: %s %s of %s", verb, a.Job, a.Due.Format(time.RFC3339))
}

// ResetTimer makes the next run of a job the first one after a time. It begins none.
type ResetTimer struct {
	Job  string
	ETag string // of the version whose timer is wrong
	From time.Time
}

func (a ResetTimer) String() string {
	return fmt.Sprintf("on schedule: run %s next after %s", a.Job, a.From.Format(time.RFC3339))
}

// dueFor says since when a node has seen that one version of a job is due.
type dueFor struct {
	etag  string
	since time.Time
}

// dueRuns lists what this node has to do about schedules. Of several runs that were missed, the last is made.
func (c *Core) dueRuns(w *World) (out []Action) {
	for _, j := range w.Jobs {
		if !w.isDue(j) || w.Auctions[j.Spec.Name] || !w.Clock.usable() {
			continue
		}
		goes, known := w.goesOn(j)
		if !known || !c.beginsRuns(w, j) {
			continue
		}
		if inFuture(j.lastRun(), w.Now) {
			out = append(out, ResetTimer{j.Spec.Name, j.ETag, w.Now.UTC()})
		} else if due := j.schedule.Last(j.due, w.Now); j.hasMade(due, w.Now) {
			out = append(out, ResetTimer{j.Spec.Name, j.ETag, due})
		} else {
			out = append(out, BeginRun{j.Spec.Name, j.ETag, due, goes})
		}
	}
	return out
}

// beginsRuns reports whether it is up to this node to act on j, which is due. The coordinator does so at once. It may have a wrong
// clock, so the next ranks follow after a while. They need a majority for their own clocks, or two nodes would undo each other's timers.
func (c *Core) beginsRuns(w *World, j *JobRecord) bool {
	rank := slices.Index(w.ranks(j), w.Self)
	if rank <= 0 || w.Clock != ClockRight {
		return rank == 0
	}
	m := c.stateOf(j.Slot(0))
	if m.due.etag != j.ETag || m.due.since.Before(c.actsSince) {
		m.due = dueFor{j.ETag, w.Now}
	}
	return w.Now.Sub(m.due.since) >= time.Duration(min(rank, standInRanks))*standInAfter+c.ClockOff()
}

// isDue reports whether the next run of j should have begun, or its last run is in the future and does not count.
func (w *World) isDue(j *JobRecord) bool {
	return !j.due.IsZero() && !j.Stopped && (!w.Now.Before(j.due) || inFuture(j.lastRun(), w.Now))
}

// hasMade reports whether a run that seems to have been missed was made, before a clock that was behind reset the timer.
func (j *JobRecord) hasMade(due, now time.Time) bool {
	life, missed := time.UnixMilli(j.Life()), due.After(j.due) || now.Sub(due) > clockSpread
	return missed && !life.Before(due) && !life.After(now)
}

// goesOn reports whether a task of j has not ended, and whether that is known. A node that has just started may not have
// said yet that its task has ended meanwhile. Tasks that have failed, or that no node has taken, are left to the next run.
func (w *World) goesOn(j *JobRecord) (goes, known bool) {
	known = true
	for i := range w.Wanted(j) {
		switch k := j.Slot(i); w.Condition(j, k) {
		case Served:
			if !w.Node(w.Slots(k).Owner()).New {
				return true, true
			}
			known = false
		case Undecided:
			known = false
		}
	}
	return false, known
}

// setDue works out when the next run is due. That only depends on the record.
func (j *JobRecord) setDue(zones Zones) (err error) {
	if j.due = (time.Time{}); !j.Lifecycle().Scheduled || j.Removed {
		return nil
	}
	if j.schedule, err = ParseSchedule(j.Spec, zones); err != nil {
		return err
	}
	j.due = j.schedule.Next(j.lastRun())
	return nil
}

// lastRun returns the time that the next run follows.
func (j *JobRecord) lastRun() time.Time {
	if !j.Timer.Last.IsZero() {
		return j.Timer.Last
	}
	return slices.MaxFunc([]time.Time{time.UnixMilli(j.Life()), j.Timer.Set, j.Timer.Skipped}, time.Time.Compare)
}

// RunAt returns the time for which the present run of a job with a schedule was due, in the version that begins it.
func (j *JobRecord) RunAt() time.Time { return j.lastRun().UTC() }

// settleTimer completes the timer of a version that is about to be written. If a user writes it, a last run in the future stops
// counting at once, unless only another node may begin runs: that one may not know Timer.Last.
func (e *Editor) settleTimer(j *JobRecord, now time.Time) error {
	if err := j.setDue(e.Zones); err != nil || j.due.IsZero() {
		return err
	}
	byUser := j.Timer.Follows == (gossip.Stamp{})
	if byUser && inFuture(j.lastRun(), now) && e.mayCreate() == nil && (j.Taker == nil || j.Taker.Node == e.Self) {
		j.Timer.Last = now.UTC()
		j.due = j.schedule.Next(now)
	}
	without := *j
	if without.Timer.Last = (time.Time{}); j.schedule.Next(without.lastRun()).Equal(j.due) && !inFuture(without.lastRun(), now) {
		j.Timer = without.Timer
	}
	return nil
}

// beginRun returns the change that begins or skips a scheduled run.
func beginRun(a BeginRun) Change {
	return onSchedule(a.Job, a.ETag, a.Due, func(e *Editor, ch Change, old *JobRecord, now time.Time) (*JobRecord, error) {
		if !a.Skip {
			return e.runAgain(ch, old, a.Due, now)
		}
		next := e.nextOf(old, now)
		next.Timer.Skipped = a.Due
		return next, nil
	})
}

// resetTimer returns the change that sets the time that the next scheduled run follows.
func resetTimer(a ResetTimer) Change {
	return onSchedule(a.Job, a.ETag, a.From, func(e *Editor, _ Change, old *JobRecord, now time.Time) (*JobRecord, error) {
		next := e.nextOf(old, now)
		if inFuture(next.Timer.Skipped, now) {
			next.Timer.Skipped = time.Time{}
		}
		return next, nil
	})
}

// onSchedule returns a change that a node makes to the version of a job with that ETag. The next run follows the time last.
func onSchedule(job, etag string, last time.Time, edit func(*Editor, Change, *JobRecord, time.Time) (*JobRecord, error)) Change {
	ch := newChange("run", job, api.WriteOptions{}, nil)
	ch.next = func(e *Editor, ch Change, old *JobRecord, now time.Time) (*JobRecord, error) {
		if old == nil || old.Removed || old.ETag != etag {
			return nil, nil // somebody has changed the job since
		}
		next, err := edit(e, ch, old, now)
		if err != nil {
			return nil, err
		}
		next.Timer.Last, next.Timer.Follows = last, old.written()
		next.Stamp.Writer = autoWriter + next.Stamp.Writer
		return next, nil
	}
	return ch
}

// runAgain returns a new life of old that runs its tasks once more. At is the number of the run, unless old has a higher one.
func (e *Editor) runAgain(ch Change, old *JobRecord, at, now time.Time) (*JobRecord, error) {
	next := e.lifeAfter(old.Spec, old, now)
	if old.Lifecycle().Scheduled {
		next.Stamp.Major, next.Stamp.Minor = max(uint64(at.UnixMilli()), old.Stamp.Major+1), old.Version()+1
		next.Spec.Secrets = present(old.Spec.Secrets, e.Index.secret)
		next.Previous, next.Timer = old.Previous, Timer{}
	}
	next.ran = e.runsBefore(next, old, now)
	return next, e.pinAgain(ch, next, old)
}

// keepsRun reports whether a job of that specification can get another one while it runs. What runs goes on as it is,
// and the next run is as the new one says.
func (j *JobRecord) keepsRun(spec *api.Job) bool {
	old := &j.Spec
	return old.Type == spec.Type && old.Replicas == spec.Replicas && old.Once() == spec.Once() &&
		(LifecycleOf(spec).Scheduled || j.Lifecycle().Scheduled && !j.Timer.Waits)
}

// written returns the stamp of the last version that a user wrote: this one, or the one that it follows.
func (j *JobRecord) written() gossip.Stamp {
	if j.Timer.Follows != (gossip.Stamp{}) {
		return j.Timer.Follows
	}
	return j.Stamp
}

// overrules reports whether j is a run that was made without knowing of old, a later write of a user.
func (j *JobRecord) overrules(old *JobRecord) bool {
	return old != nil && j.Timer.Follows != (gossip.Stamp{}) && old.written().Compare(j.Timer.Follows) > 0
}

// repeatWrites repeats the writes of users that runs have overruled.
func (c *Core) repeatWrites(now time.Time) {
	for _, name := range slices.Sorted(maps.Keys(c.index.overruled)) {
		lost, run := c.index.overruled[name], c.index.jobs[name]
		delete(own(c.index.owned, &c.index.overruled), name)
		if run == nil || !run.overrules(lost) {
			continue // another node was faster, or the user has written again
		}
		next := *lost
		next.Stamp = gossip.Stamp{Major: run.Stamp.Major, Mid: lost.Stamp.Mid, Minor: max(run.Version(), lost.Version()) + 1, Writer: autoWriter + string(c.writer)}
		next.Timer.Follows = lost.written()
		if next.Timer.Last = run.Timer.Last; !run.Timer.Last.IsZero() && lost.Timer.Set.After(run.Timer.Last) {
			next.Timer.Last = lost.Timer.Set
		}
		if !lost.Removed && !run.keepsRun(&lost.Spec) {
			next.Stamp.Major++ // it is another job, which must not take over the tasks of the run
		} else if next.Timer.Waits = lost.Timer.Waits && run.Timer.Waits; run.Taker != nil {
			next.Taker = run.Taker // it may have awarded tasks of the run
		}
		next.rehash(run)
		c.put(next.Record, now)
	}
}

// showRuns adds to the status of a job with a schedule what is known of its next run.
func (w *World) showRuns(j *JobRecord, s *api.Status) {
	if j.Removed || j.Stopped || j.due.IsZero() {
		return
	}
	s.NextRun, s.SkippedRun = TimeOrNil(j.due), TimeOrNil(j.Timer.Skipped)
	switch {
	case !j.Lifecycle().AtMostOnce:
	case w.isDue(j) && !w.Node(j.Taker.Node).takes(j):
		s.Reason = reason.New(reason.RunsAwarderAway, w.NameOf(j.Taker.Node)).String()
	case j.Taker.Node == w.Self && w.Clock == ClockWrong:
		s.Reason = reason.New(reason.RunsClockWrong, w.NameOf(w.Self)).String()
	}
}
