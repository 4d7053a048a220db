package change

import (
	"cmp"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A Change is one write to one job.
type Change struct {
	Name    string // of the job
	Options api.WriteOptions

	// By is the token of who asks for the change. If it is nil, orch itself does, and may do everything.
	By *api.Token
	// CanAsk says that the caller can ask registries, see [AskRegistry].
	CanAsk bool
	// Digest is the answer of the registry, or "" if there is none.
	Digest string
	// Found has those of [world.World.UnknownVolumes] that some engine has.
	Found []string

	key   record.UsedKey // of the request; the zero value if it has none
	wants *api.Job       // the specification that it has; nil if it has none
	// next returns the next version of the job, or nil if nothing changes. Old is the current
	// version: nil if there never was a job of that name, and Removed if it was removed.
	next func(e *Editor, ch Change, old *record.Job, now time.Time) (*record.Job, error)
}

// newChange begins a change. What and body describe the request, so that an idempotency key cannot
// be used for two different requests.
func newChange(what, name string, o api.WriteOptions, body any) Change {
	ch := Change{Name: name, Options: o}
	if o.Key != "" {
		ch.key = record.NewUsedKey(o.Key, what, name, body)
	}
	return ch
}

// Create makes a job that must not exist yet.
func Create(spec api.Job, o api.WriteOptions) Change {
	ch := newChange("submit", spec.Name, o, spec)
	ch.wants = &spec
	ch.next = func(e *Editor, ch Change, old *record.Job, now time.Time) (*record.Job, error) {
		if old != nil && !old.Removed {
			return nil, e.nameTaken(old, now)
		}
		return e.firstVersion(ch, spec, old, now)
	}
	return ch
}

// Replace gives a job another specification, or creates the job.
func Replace(spec api.Job, o api.WriteOptions) Change {
	ch := newChange("put", spec.Name, o, spec)
	ch.wants = &spec
	ch.next = func(e *Editor, ch Change, old *record.Job, now time.Time) (*record.Job, error) {
		if old == nil || old.Removed {
			return e.firstVersion(ch, spec, old, now)
		}
		spec := o.Replacing(old.Spec, spec)
		if err := cmp.Or(settleSchedule(&spec, &old.Spec), e.changesVolume(&spec, &old.Spec)); err != nil {
			return nil, err
		}
		if err := e.pin(ch, &spec, &old.Spec); err != nil {
			return nil, err
		}
		if !o.Knows(api.FormatThree) { // what it keeps of the old job may not fit the rest
			if err := spec.Validate(); err != nil {
				return nil, err
			}
		}
		if len(spec.Differs(old.Spec)) == 0 {
			return nil, nil
		}
		next := e.nextOf(old, now)
		// A batch job never changes. Its tasks may have run to their end, so another
		// specification begins a new life.
		if keeps := old.KeepsRun(&spec); keeps && (spec.Schedule != old.Spec.Schedule || spec.TimeZone != old.Spec.TimeZone) {
			if next.Timer.Set, next.Timer.Last = now.UTC(), (time.Time{}); !record.LifecycleOf(&spec).Scheduled {
				next.Timer = record.Timer{}
			}
		} else if !keeps && (record.LifecycleOf(&spec).Batch || old.Lifecycle().Batch) {
			var err error
			if next, err = e.newLife(spec, old, now); err != nil {
				return nil, err
			}
			if record.LifecycleOf(&spec).Scheduled && old.Lifecycle().Scheduled {
				next.EarlierRuns = e.runsBefore(next, old, now)
			}
		}
		next.Spec, next.Previous = spec, old.AsRead()
		return next, nil
	}
	return ch
}

// firstVersion returns the first version of a job that a user wants. Old is the removed job of that
// name, or nil.
func (e *Editor) firstVersion(ch Change, spec api.Job, old *record.Job, now time.Time) (*record.Job, error) {
	if err := cmp.Or(settleSchedule(&spec, nil), e.changesVolume(&spec, nil)); err != nil {
		return nil, err
	}
	if err := e.pin(ch, &spec, nil); err != nil {
		return nil, err
	}
	return e.newLife(spec, old, now)
}

// Restore creates a job again from aside, a job that this node has set aside. If aside is nil, the
// change only succeeds if the same request was carried out before.
func Restore(r api.Restoring, aside *record.Job, o api.WriteOptions) Change {
	ch := newChange("restore", r.Job, o, r)
	ch.next = func(e *Editor, _ Change, old *record.Job, now time.Time) (*record.Job, error) {
		switch {
		case aside == nil:
			return nil, api.Errorf(api.JobNotFound, "node %s has set aside no job %.80q", e.Name, r.Job).WithHint(reason.TryRecover)
		case old != nil && !old.Removed:
			return nil, e.nameTaken(old, now)
		case aside.Unknown != "":
			return nil, e.newerRelease(aside, now)
		}
		next, err := e.newLife(aside.Spec, old, now)
		if err != nil {
			return nil, err
		}
		next.Stamp.Major = max(next.Stamp.Major, aside.Stamp.Major+1) // in case the old one still comes back
		next.Stopped, next.RestartSeq = aside.Stopped, aside.RestartSeq
		next.Previous, next.Restored = aside.AsRead(), aside.Incarnation()
		return next, nil
	}
	return ch
}

// edited makes ch the change of a job that exists. Edit turns the current version into the next
// one, and reports whether anything changes.
func edited(ch Change, edit func(e *Editor, j *record.Job) (changed bool, err error)) Change {
	ch.next = func(e *Editor, ch Change, old *record.Job, now time.Time) (*record.Job, error) {
		if old == nil || old.Removed {
			return nil, world.JobNotFound(ch.Name)
		}
		next := e.nextOf(old, now)
		if changed, err := edit(e, next); err != nil || !changed {
			return nil, err
		}
		if next.Spec.Replicas != old.Spec.Replicas {
			next.Previous = old.AsRead()
		}
		return next, nil
	}
	return ch
}

// Remove removes a job for good.
func Remove(name string, o api.WriteOptions) Change {
	return edited(newChange("remove", name, o, o.Force), func(_ *Editor, j *record.Job) (bool, error) {
		j.Removed, j.Forced, j.Stamp.Mid = true, o.Force, record.RemovedMid
		return true, nil
	})
}

// Scale sets the number of replicas.
func Scale(name string, replicas int, o api.WriteOptions) Change {
	return edited(newChange("scale", name, o, replicas), func(_ *Editor, j *record.Job) (bool, error) {
		if j.Lifecycle().Batch {
			return false, api.Errorf(api.NotScalable, "job %s is a batch job: its number of tasks never changes", name).
				WithHint("submit another job with the number wanted")
		}
		if j.Lifecycle().Global {
			return false, api.Errorf(api.NotScalable, "job %s is a global job: it has one task on each node", name).WithHint(reason.TryConstraint, name)
		}
		changed := j.Spec.Replicas != replicas
		j.Spec.Replicas = replicas
		return changed, j.Spec.Workable() // the rest of a stored job is not checked again
	})
}

// Stop stops the tasks of a job, but keeps the job.
func Stop(name string, o api.WriteOptions) Change {
	return edited(newChange("stop", name, o, nil), func(_ *Editor, j *record.Job) (bool, error) {
		changed := !j.Stopped
		j.Stopped = true
		return changed, nil
	})
}

// anyOver reports whether a task of j has ended, and does not start again in its present form.
func (e *Editor) anyOver(j *record.Job) bool {
	for k, a := range e.Index.Slots[j.Spec.Name] {
		if k.Incarnation == j.Incarnation() && a.IsOver(j) {
			return true
		}
	}
	return false
}

// Restart starts a stopped job again, or replaces all tasks of one that is not stopped.
func Restart(name string, o api.WriteOptions) Change {
	ch := edited(newChange("restart", name, o, nil), func(e *Editor, j *record.Job) (bool, error) {
		if j.Stopped {
			if j.Stopped = false; e.anyOver(j) {
				j.RestartSeq++
			}
			return true, nil
		}
		if j.Lifecycle().Batch {
			return false, api.Errorf(api.Invalid, "job %s is a batch job: what is complete is not run again", name).
				WithHint("submit it under another name")
		}
		j.RestartSeq++
		return true, nil
	})
	again := ch.next
	ch.next = func(e *Editor, ch Change, old *record.Job, now time.Time) (*record.Job, error) {
		if old != nil && !old.Removed && (old.Lifecycle().AtMostOnce || old.Lifecycle().Scheduled) {
			if err := e.mayCreate(); err != nil {
				return nil, err
			}
			return e.runAgain(ch, old, now, now) // a task that may have run does not run again in this life
		}
		next, err := again(e, ch, old, now)
		if err != nil || next == nil {
			return nil, err
		}
		return next, e.pinAgain(ch, next, old)
	}
	return ch
}

// inherit returns the change that makes this node the awarder of a job whose tasks run at most once.
func inherit(a action.BecomeAwarder) Change {
	return edited(newChange("inherit", a.Job, api.WriteOptions{}, nil), func(e *Editor, j *record.Job) (bool, error) {
		after := uint64(1)
		if j.Awarder != nil {
			after += j.Awarder.After
		}
		j.Awarder = e.awarder(after)
		return j.Incarnation() == a.Incarnation, nil
	})
}

// Next returns the version of a job that carries out a change, or nil if there is nothing to do.
func (e *Editor) Next(ch Change, now time.Time) (*record.Job, error) {
	if err := e.NotReady; err != nil {
		return nil, err
	}
	if ch.Options.Key != "" {
		if done, err := e.Index.WasDone(ch.Name, ch.key); done || err != nil {
			return nil, err
		}
	}
	if !e.Index.CanRead(ch.Name) {
		return nil, status.Readable(e.World(now), ch.Name)
	}
	old := e.Index.Jobs[ch.Name]
	if err := e.permitted(ch, old, ch.asked(old)); err != nil { // before any error that tells of what others have
		return nil, err
	}
	if old == nil || old.Removed {
		if !ch.Options.Meets("") {
			return nil, api.Errorf(api.Stale, "the request is for an existing job, and there is no job %s", ch.Name).WithHint(reason.TryJobs)
		}
	} else if !ch.Options.Meets(old.ETag) {
		return nil, e.stale(old, now)
	}
	next, err := ch.next(e, ch, old, now)
	if err != nil || next == nil {
		return nil, err
	}
	if !next.Removed { // it can have more than the request, which may be of an older client
		if err := e.permitted(ch, old, &next.Spec); err != nil {
			return nil, err
		}
	}
	// A new version only has the fields that this release knows. An unknown field cannot just be
	// carried over, since it may not fit the change. Refusing loses nothing: the node that wrote
	// the field can make the change.
	if old != nil && !old.Removed && old.Unknown != "" && !next.Removed {
		return nil, e.newerRelease(old, now)
	}
	if err := e.takesPort(old, next); err != nil {
		return nil, err
	}
	if err := e.settleTimer(next, now); err != nil {
		return nil, err
	}
	next.RemovedVolumes = e.removedBefore(old, next)
	next.Rehash(old)
	if e.keepsPrevious(old, next) {
		last := *old.Previous
		if now := next.Spec; next.Hash == old.Hash { // how many tasks a user wants, and where, holds for both forms
			last.Replicas, last.Constraints, last.SpreadOver, last.MaxPerNode = now.Replicas, now.Constraints, now.SpreadOver, now.MaxPerNode
		}
		next.Previous = &last
	}
	next.SetFormat()
	if ch.Options.Key != "" {
		next.Keys = record.WithKey(next.Keys, ch.key)
	}
	sign(next, ch.By)
	confine(next, ch, old)
	return next, nil
}

// Done reports whether a change with an idempotency key has been carried out.
func (e *Editor) Done(ch Change) bool {
	return ch.Options.Key != "" && e.Index.Jobs[ch.Name].HasKey(ch.key)
}

// mayCreate returns an error if the clock of this node is so far off that it must not create anything.
func (e *Editor) mayCreate() error {
	off := e.ClockOff
	if off <= record.ClockLimit {
		return nil
	}
	err := api.Errorf(api.ClockOff, "the clock of node %s is %s off from the other nodes'", e.Name, off.Round(time.Second)).
		WithHint("set the clocks right (chrony, systemd-timesyncd) or ask another node")
	err.RetryAfter = 30 * time.Second
	return err
}

// newLife returns the first version of a new life of a job.
func (e *Editor) newLife(spec api.Job, old *record.Job, now time.Time) (*record.Job, error) {
	if err := e.mayCreate(); err != nil {
		return nil, err
	}
	return e.lifeAfter(spec, old, now), nil
}

// lifeAfter is newLife, whatever other nodes make of the clock of this one.
func (e *Editor) lifeAfter(spec api.Job, old *record.Job, now time.Time) *record.Job {
	j := &record.Job{Spec: spec, Timer: record.Timer{Waits: record.LifecycleOf(&spec).Scheduled}, UpdatedAt: now.UTC(), Stamp: e.Writer.First(uint64(now.UnixMilli()))}
	if spec.Once() {
		j.Awarder = e.awarder(0)
	}
	if old != nil {
		j.Stamp.Major = max(j.Stamp.Major, old.Stamp.Major+1)
		j.Keys = old.Keys
	}
	return j
}

// nextOf returns the version after old, to be changed further.
func (e *Editor) nextOf(old *record.Job, now time.Time) *record.Job {
	next := *old
	next.Rollback, next.UpdatedAt, next.Timer.Follows = nil, now.UTC(), gossip.Stamp{}
	next.Stamp = e.Writer.Next(old.Stamp)
	return &next
}

// nameTaken returns the error that the job to be created exists already.
func (e *Editor) nameTaken(old *record.Job, now time.Time) error {
	job := status.Job(e.World(now), old)
	return &api.Error{
		Code: api.JobExists, Detail: fmt.Sprintf("the name %s is taken (generation %d)", old.Spec.Name, old.Version()), Current: &job, Hint: TakenHint(old.Spec.Name),
	}
}

// TakenHint says what to do about a name that is taken.
func TakenHint(name string) string {
	return fmt.Sprintf(reason.TryUpdate, name)
}

// stale returns the error that a job does not meet the condition of a write.
func (e *Editor) stale(j *record.Job, now time.Time) error {
	job := status.Job(e.World(now), j)
	err := api.Errorf(api.Stale, "job %s does not meet the condition of the request: it is at generation %d, ETag %s", j.Spec.Name, j.Version(), j.ETag).
		WithHint("look at it again, and repeat what is still wanted")
	err.Current = &job
	return err
}

// newerRelease returns the error that a write would lose a field that this release does not know.
func (e *Editor) newerRelease(j *record.Job, now time.Time) error {
	return api.Errorf(api.NewerRelease, "job %s has the field %.80s, which this node (%s, orch %s) does not know and would lose; node %s wrote it",
		j.Spec.Name, j.Unknown, e.Name, e.Version, e.World(now).DescribeWriter(j.Stamp)).
		WithHint("ask a node of the release that wrote it, or upgrade this one")
}
