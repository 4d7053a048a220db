package change

import (
	"cmp"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A Change is one requested write to one job. [Editor.Next] turns it into the job's next version.
type Change struct {
	Name    string // the name of the job
	Options api.WriteOptions

	// By is the token of the requesting user. It is nil for changes that orch makes itself, which are always permitted.
	By *api.Token
	// CanAsk says that the caller can look up an image in its registry, so that [Editor.Next] may return [AskRegistry].
	CanAsk bool
	// Dry says that the result will not be stored.
	Dry bool
	// Digest is the digest that the registry has for the job's image, or "" if it was not asked or did not respond.
	Digest string
	// Found lists the job's volumes that exist on some engine but have no record in the table. See [world.World.UnknownVolumes].
	Found []string

	// key is the idempotency key of the request, or the zero value if it has none.
	key record.UsedKey
	// wants is the spec sent with the request, or nil.
	wants *api.Job
	// next computes the job's next version, or returns nil if nothing changes. It receives the current version, which is nil if the job
	// never existed and a tombstone if the job was removed.
	next func(e *Editor, ch Change, old *record.Job, now time.Time) (*record.Job, error)
}

// newChange returns a change to the named job. The caller must set its next function. The operation and the body are hashed along with
// the idempotency key, so that reuse of the key for a different request can be detected.
func newChange(operation, name string, options api.WriteOptions, body any) Change {
	ch := Change{Name: name, Options: options}
	if options.Key != "" {
		ch.key = record.NewUsedKey(options.Key, operation, name, body)
	}
	return ch
}

// edited completes a change that modifies an existing job. The edit callback receives a copy of the current version that already has the
// next stamp, and reports whether it changed anything. The change fails if the job does not exist.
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
			next.Previous = old.PublicSpec()
		}
		return next, nil
	}
	return ch
}

// Next returns the version of a job that results from a change, or nil if there is nothing to do. It checks the idempotency key,
// the rights of the token and the conditions of the request. The caller stores the result.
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
		return nil, status.CheckReadable(e.World(now), ch.Name)
	}

	old := e.Index.Jobs[ch.Name]

	// Check permissions first, because later errors could reveal details of other projects.
	if err := e.permitted(ch, old, ch.requestedSpec(old)); err != nil {
		return nil, err
	}
	if err := e.checkPrecondition(ch, old, now); err != nil {
		return nil, err
	}

	next, err := ch.next(e, ch, old, now)
	if err != nil || next == nil {
		return nil, err
	}

	// Check again: the request of an older client is merged with the stored job, so the result may need more permissions.
	if !next.Removed {
		if err := e.permitted(ch, old, &next.Spec); err != nil {
			return nil, err
		}
	}

	// This version of orch would drop fields that it does not know. It cannot simply copy them, because they may conflict with the
	// change. Refusing is safe, since the node that wrote them can still make the change.
	if dropsUnknownFields(old, next) {
		return nil, e.newerVersionError(old, now)
	}

	if err := e.checkPorts(old, next); err != nil {
		return nil, err
	}
	if err := cmp.Or(e.checkDomains(old, next, now), e.checkDomainOptions(ch, old, next, now)); err != nil {
		return nil, err
	}

	// Fill in the derived fields.
	if err := e.setNextRun(next, now); err != nil {
		return nil, err
	}
	next.RemovedVolumes = e.removedBefore(old, next)
	next.Rehash(old)
	if err := cmp.Or(e.setRollbackTarget(old, next, now), e.checkOptionsSupported(old, next, now)); err != nil {
		return nil, err
	}

	next.Deployed = e.Index.KeptValues(&next.Spec)

	next.SetFormat()

	if ch.Options.Key != "" {
		next.Keys = record.WithKey(next.Keys, ch.key)
	}
	sign(next, ch.By)
	confine(next, ch, old)
	return next, nil
}

// dropsUnknownFields reports whether writing the next version would lose stored fields that this version of orch does not know. The old
// version may be nil.
func dropsUnknownFields(old, next *record.Job) bool {
	return old != nil && !old.Removed && old.Unknown != "" && !next.Removed
}

// checkPrecondition returns a Stale error if the job's current version, which may be nil, does not meet the request's ETag precondition.
func (e *Editor) checkPrecondition(ch Change, current *record.Job, now time.Time) error {
	if current == nil || current.Removed {
		if !ch.Options.Meets("") {
			return api.Errorf(api.Stale, "precondition failed: job %s does not exist", ch.Name).
				WithHint(reason.TryJobs)
		}
	} else if !ch.Options.Meets(current.ETag) {
		return e.staleError(current, now)
	}
	return nil
}

// Done reports whether a change has an idempotency key, and the job's record shows that it was executed.
func (e *Editor) Done(ch Change) bool {
	return ch.Options.Key != "" && e.Index.Jobs[ch.Name].HasKey(ch.key)
}

// keepsPrevious reports whether an update should keep the job's existing rollback target, instead of making the replaced version the
// target. That is the case if the replaced version never worked, and some slot last worked with the existing target. A rollback then
// returns to a working version.
func (e *Editor) keepsPrevious(old, next *record.Job) bool {
	if old == nil || old.Previous == nil {
		return false
	}
	if old.Rollback != nil || next.Rollback != nil || next.Incarnation() != old.Incarnation() {
		return false
	}

	previousHash, previousWorked := old.Previous.Template, false
	if previousHash == "" || previousHash == old.Hash || previousHash == next.Hash {
		return false
	}

	for k, a := range e.Index.Slots[old.Spec.Name] {
		if k.Incarnation != old.Incarnation() || !old.Wants(k.Slot) {
			continue
		}
		good := a.LastGood()

		// The replaced version has worked, so it is a valid rollback target itself.
		if good == old.Hash && next.Hash != old.Hash {
			return false
		}
		previousWorked = previousWorked || good == previousHash
	}
	return previousWorked
}

// newIncarnation returns the first version of a newly created job. It fails if this node's clock is too far off, because incarnation
// numbers are timestamps. The predecessor is the last record with the same job name, or nil.
func (e *Editor) newIncarnation(spec api.Job, predecessor *record.Job, now time.Time) (*record.Job, error) {
	if err := e.mayCreate(); err != nil {
		return nil, err
	}
	return e.incarnationAfter(spec, predecessor, now), nil
}

// incarnationAfter returns the first version of a newly created job, with an incarnation number above that of its predecessor, which may
// be nil. Unlike newIncarnation, it does not check this node's clock.
func (e *Editor) incarnationAfter(spec api.Job, predecessor *record.Job, now time.Time) *record.Job {
	j := &record.Job{
		Spec:      spec,
		Timer:     record.Timer{Waits: record.LifecycleOf(&spec).Scheduled},
		UpdatedAt: now.UTC(),
		Stamp:     e.Writer.First(record.NextIncarnation(now.UnixMilli(), predecessor)),
	}

	if spec.Once() {
		j.Awarder = e.awarder(0)
	}

	// Keep the idempotency keys, so that retries of earlier requests are still recognized.
	if predecessor != nil {
		j.Keys = predecessor.Keys
	}
	return j
}

// nextOf returns a copy of the job with the next stamp, for the caller to modify. Fields that describe only a single write are cleared.
func (e *Editor) nextOf(old *record.Job, now time.Time) *record.Job {
	next := *old
	next.Rollback = nil
	next.StopTimeout = nil
	next.UpdatedAt = now.UTC()
	next.Timer.Follows = gossip.Stamp{}
	next.Stamp = e.Writer.Next(old.Stamp)
	return &next
}

// awarder names this node as the only one that may assign the tasks of an at-most-once job. The argument is the number of nodes that had
// this role before.
func (e *Editor) awarder(predecessors uint64) *record.Awarder {
	a := &record.Awarder{Node: e.Self, After: predecessors}
	if m := e.Index.Members[e.Self]; m != nil {
		a.Joined = int64(m.Stamp.Major)
	}
	return a
}

// inheritedPrevious returns a copy of the old version's rollback target, for use by the next version.
func inheritedPrevious(old, next *record.Job) *api.Job {
	target := *old.Previous

	// If the write leaves the task template alone, its scale, placement, domains and priority should survive a rollback.
	if spec := next.Spec; next.Hash == old.Hash {
		target.Replicas, target.Constraints = spec.Replicas, spec.Constraints
		target.SpreadOver = spec.SpreadOver
		target.MaxPerNode = spec.MaxPerNode
		target.Domains = spec.Domains
		target.Priority = spec.Priority
	}
	return &target
}

// checkOptionsSupported returns an error if the write adds a time limit, hooks or a priority while some member is too old to support them.
// The old version is nil for a new job.
func (e *Editor) checkOptionsSupported(old, next *record.Job, now time.Time) error {
	return cmp.Or(e.checkTimeLimitSupported(old, next, now), e.checkHooksSupported(old, next, now), e.checkPrioritySupported(old, next, now))
}
