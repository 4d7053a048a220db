package state

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/rights"
	"github.com/exitae337/orchestergo/peer/core/warnings"
	"github.com/exitae337/orchestergo/runtime"
)

// maxTries is how often a write is tried at most, if other writes get in first.
const maxTries = 100

// WriteJob applies a change to a job and stores the result, unless the conditions of the change do not hold, nothing changes, or
// the same request was executed before. It returns when the record is on enough disks, or [State.store] stops waiting.
func (s *State) WriteJob(ctx context.Context, ch change.Change) (w api.Written, err error) {
	if err := ch.Options.Validate(); err != nil {
		return api.Written{}, err
	}
	who := api.CallerOf(ctx)
	ch.By, ch.CanQueryRegistry = &who, true

	write := &jobWrite{change: ch, maySurvey: s.Surveyor != nil}
	defer func() {
		write.unlock()
		noteLookupError(&w, write.registryErr)
	}()

	for range maxTries {
		err := s.prepare(ctx, write)
		if api.CodeOf(err) == api.JobNotFound { // clients take this for a successful removal
			write.unlock()
			err = cmp.Or(s.AwaitStored(ctx, gossip.Topic{Keys: []string{record.JobKey(ch.Name)}}), err)
		}
		if err != nil {
			return api.Written{}, err
		}

		old, next := write.old, write.next
		if next == nil {
			return s.confirm(ctx, write.lock, ch.Name)
		}

		recs, err := next.Records(write.now)
		if err != nil {
			return api.Written{}, err
		}
		var risks []api.Warning
		if !ch.IsAutomatic {
			risks, err = warnings.Write{
				Old: old, Next: next, Sent: ch.Spec(), World: sync.OnceValue(s.View), AllHaveTaskNetwork: write.allHaveTaskNetwork,
			}.Check(ch.Options)
			if err != nil {
				return api.Written{}, err
			}
		}
		wanted := s.Disks()
		ack, stale, err := s.store(ctx, write.lock, wanted, anyDisk, recs)
		if err != nil {
			return api.Written{}, fmt.Errorf("cannot store job %s: %w", ch.Name, err)
		}
		if len(ack.Greater) == 0 {
			w, err := s.written(recs[0], ack.Disks, wanted)
			w.Created = old == nil || old.Removed
			w.Warnings = risks
			if next.Removed { // a tombstone has no variables and hooks, but the response does
				spec := old.Spec.Spec()
				w.Job.Env = maps.Clone(spec.Env)
				w.Job.PostStart, w.Job.PreStop = spec.PostStart, spec.PreStop
			}
			return w, err
		}
		if ctx.Err() != nil || !stale && !s.wasDone(ch) {
			break
		}
	}
	return api.Written{}, s.conflictError(ch.Name)
}

// A jobWrite is a change to a job on its way to the table.
type jobWrite struct {
	change      change.Change
	lock        replica.Lock
	maySurvey   bool
	registryErr error
	hasPolled   bool  // [State.pollRecorders] was called
	tooFewNodes error // its result

	// The result of [State.prepare].
	old, next *record.Job // next is nil if nothing changes
	now       time.Time

	allHaveTaskNetwork bool
}

func (w *jobWrite) unlock() {
	w.lock.End()
	w.lock = replica.Lock{}
}

// prepare computes the job's next version under the job's lock. Registries and surveys are slow, so they are queried without the lock,
// and usually before it is first taken.
func (s *State) prepare(ctx context.Context, w *jobWrite) (err error) {
	name := w.change.Name
	for renewals := 0; ; {
		w.now = time.Now()
		w.change.SawMajority = w.lock.SawMajority()
		s.lock()
		w.old = s.core.Table.Job(name)
		w.allHaveTaskNetwork = s.core.Table.AllHaveTaskNetwork()
		w.next, err = s.core.Editor().Next(w.change, w.now)
		s.unlock()

		if _, needsRegistry := errors.AsType[*change.AskRegistry](err); needsRegistry {
			w.unlock()
			_, w.registryErr = s.AskRegistry(ctx, &w.change, err)
			continue
		}
		if err == nil && w.next != nil && w.maySurvey && s.Surveyor.IsNeeded(w.old, w.next) {
			w.unlock()
			s.Surveyor.BeforeWrite(ctx, w.next)
			w.maySurvey = false
			continue
		}

		// A refusal needs the lock too, since it may rest on an old version.
		needsLock := api.ValidJobName(name) && api.CodeOf(err) != api.NotReady
		if needsLock && !w.lock.IsValid() && renewals < maxLockRenewals {
			if w.lock.Lookup != nil {
				renewals++
			}

			w.unlock()
			w.lock, err = s.LockTopic(ctx, record.JobTopic(name), w.change.Reads()...)
			if err != nil {
				return err
			}
			continue
		}

		if err != nil || !w.startsAtMostOnce() {
			return err
		}
		if w.hasPolled {
			return w.tooFewNodes
		}
		w.hasPolled = true
		w.tooFewNodes = s.pollRecorders(ctx, w) // the next pass may find that the request is a retry
	}
}

// startsAtMostOnce reports whether the write starts an at-most-once job that has no schedule.
func (w *jobWrite) startsAtMostOnce() bool {
	lifecycle := w.next.Lifecycle()
	if !lifecycle.AtMostOnce || lifecycle.Scheduled {
		return false
	}
	return w.old == nil || w.old.Incarnation() != w.next.Incarnation()
}

// pollRecorders fetches an at-most-once job from as many nodes as must record its start, or fails with [api.TooFewNodes]. A node that
// reaches fewer could start the job only later, and cannot tell whether the others have already run it for the same request.
func (s *State) pollRecorders(ctx context.Context, w *jobWrite) error {
	recorders := func(c *core.Core) int {
		if w.change.Spec() == nil {
			return c.Peers.AwardDisks(time.Now()) // a client does not know that it restarts a command, and may retry at any node
		}
		return c.Peers.LeastAwardDisks(w.next, time.Now())
	}
	responded := s.Table.Poll(ctx, record.JobTopic(w.change.Name), s.Get(recorders))

	// Members may have turned out to be down during the poll.
	wanted := s.Get(recorders)
	if responded >= wanted {
		return nil
	}
	return api.Errorf(api.TooFewNodes,
		"the job runs at most once, so %d nodes must record its start, but node %s reaches only %d, including itself",
		wanted, s.Config.Name, responded).
		WithHint("try another node; to run a command in a running task, use orch exec; " +
			"to remove a node that is permanently down, use orch node rm")
}

// noteLookupError adds to the result of a write why the image's digest is unknown. The error may be nil.
func noteLookupError(w *api.Written, err error) {
	if err != nil {
		w.Unresolved = err.Error()
	}
	if errors.Is(err, runtime.ErrRefused) {
		w.Refused = err.Error()
	}
}

// wasDone reports whether the table shows that the request behind ch was executed already.
func (s *State) wasDone(ch change.Change) bool {
	s.lock()
	defer s.unlock()
	return s.core.Editor().Done(ch)
}

// conflictError returns the error for a write of a job that has lost against another node's write at the same time.
func (s *State) conflictError(name string) error {
	e := api.Errorf(api.Stale, "job %s was changed by a concurrent request", name).
		WithHint("check the current state, and repeat your change if it is still needed")
	if job, there := s.FindJob(name); there {
		e.Current = &job
	}
	return e
}

// confirm returns the result of a write that changes nothing.
func (s *State) confirm(ctx context.Context, lock replica.Lock, name string) (api.Written, error) {
	r, stored, err := s.countDisks(ctx, lock, record.JobKey(name))
	if err != nil {
		return api.Written{}, fmt.Errorf("cannot store job %s: %w", name, err)
	}
	w, err := s.written(r, stored.Disks, stored.Wanted)
	w.Existed = true
	return w, err
}

// written returns what a user is told after a write of the job record r, which the table has.
func (s *State) written(r gossip.Record, disks, wanted int) (api.Written, error) {
	j, err := record.DecodeJob(r, Zone)
	if err != nil {
		return api.Written{}, err
	}
	now := time.Now()
	w := api.Written{Disks: disks, Wanted: wanted}
	s.Update(func(c *core.Core) {
		c.Table.Apply(now, []gossip.Record{r}, nil)
		if len(j.Spec.Secrets) > 0 {
			c.NoteSecrets(j.Spec, now)
			s.Wake()
		}
		w.Job = c.ShowJob(j, now)
	})
	return w, nil
}

// FindJob returns a job as users see it. It returns false if there is none of that name, or it was removed.
func (s *State) FindJob(name string) (api.Job, bool) {
	s.lock()
	defer s.unlock()
	j := s.core.Table.Job(name)
	if j == nil || j.Removed {
		return api.Job{}, false
	}
	return s.core.ShowJob(j, time.Now()), true
}

// May applies a check of package rights to the caller and a name, unless the caller is an admin.
func (s *State) May(ctx context.Context, check func(*rights.Cluster, api.Token, string) error, name string) error {
	who := api.CallerOf(ctx)
	if who.Role == api.AdminRole {
		return nil
	}
	return check(s.View().Rights(), who, name)
}
