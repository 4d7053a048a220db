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

	// By is the token of the user who asks for the change. It is nil if orch itself does, which may do everything.
	By *api.Token
	// CanAsk says that the caller can look up an image in its registry, so that [Editor.Next] may return [AskRegistry].
	CanAsk bool
	// Dry says that the result will not be stored.
	Dry bool
	// Digest is the digest that the registry has for the job's image, or "" if it was not asked or did not respond.
	Digest string
	// Found names the volumes of the job that the table does not know, but that some engine has. See
	// [world.World.UnknownVolumes].
	Found []string

	// key is the idempotency key of the request, or the zero value if it has none.
	key record.UsedKey
	// wants is the specification that the request brings, or nil.
	wants *api.Job
	// next returns the next version of the job, or nil if nothing changes. Old is the current
	// version: nil if there never was a job of that name, and Removed if it was removed.
	next func(e *Editor, ch Change, old *record.Job, now time.Time) (*record.Job, error)
}

// newChange returns a change of the named job, whose next function the caller has to set. What and body describe the request, so
// that an idempotency key cannot be used for two different requests.
func newChange(what, name string, o api.WriteOptions, body any) Change {
	ch := Change{Name: name, Options: o}
	if o.Key != "" {
		ch.key = record.NewUsedKey(o.Key, what, name, body)
	}
	return ch
}

// edited makes ch a change of a job that must exist. Edit modifies j, a copy of the current version with the next stamp, and
// reports whether anything has changed.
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
	if err := e.permitted(ch, old, ch.asked(old)); err != nil { // first: other errors tell of other projects
		return nil, err
	}
	if err := e.checkPrecondition(ch, old, now); err != nil {
		return nil, err
	}

	next, err := ch.next(e, ch, old, now)
	if err != nil || next == nil {
		return nil, err
	}
	if !next.Removed { // the result can ask for more than the request did, if that came from an older client
		if err := e.permitted(ch, old, &next.Spec); err != nil {
			return nil, err
		}
	}

	// A new version only has the fields that this release knows. An unknown field cannot just be
	// kept, since it may not fit the change. Refusing loses nothing: the node that wrote
	// the field can make the change.
	if dropsUnknownFields(old, next) {
		return nil, e.newerRelease(old, now)
	}

	if err := e.checkPorts(old, next); err != nil {
		return nil, err
	}
	if err := cmp.Or(e.checkDomains(old, next, now), e.checkDomainOptions(ch, old, next, now)); err != nil {
		return nil, err
	}

	if err := e.settleTimer(next, now); err != nil {
		return nil, err
	}
	next.RemovedVolumes = e.removedBefore(old, next)
	next.Rehash(old)
	if err := cmp.Or(e.settlePrevious(old, next, now), e.allKnowOptions(old, next, now)); err != nil {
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

// dropsUnknownFields reports whether next would lack fields of old, which may be nil, that this release does not know.
func dropsUnknownFields(old, next *record.Job) bool {
	return old != nil && !old.Removed && old.Unknown != "" && !next.Removed
}

// checkPrecondition returns a Stale error if ch is meant for another version of its job than old, which may be nil.
func (e *Editor) checkPrecondition(ch Change, old *record.Job, now time.Time) error {
	if old == nil || old.Removed {
		if !ch.Options.Meets("") {
			return api.Errorf(api.Stale, "precondition failed: job %s does not exist", ch.Name).
				WithHint(reason.TryJobs)
		}
	} else if !ch.Options.Meets(old.ETag) {
		return e.stale(old, now)
	}
	return nil
}

// Done reports whether a change has an idempotency key, and the job's record shows that it was executed.
func (e *Editor) Done(ch Change) bool {
	return ch.Options.Key != "" && e.Index.Jobs[ch.Name].HasKey(ch.key)
}

// keepsPrevious reports whether next should inherit old.Previous as its rollback target, instead of old. It should if no task has
// become good with old's template and some slot last worked with the template before it. A rollback then returns to a working version.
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
		if good == old.Hash && next.Hash != old.Hash {
			return false
		}
		previousWorked = previousWorked || good == previousHash
	}
	return previousWorked
}

// newIncarnation returns the first version of a new incarnation of a job, or an error if this node's clock is too far off for that. Old
// is the last version of that name, or nil.
func (e *Editor) newIncarnation(spec api.Job, old *record.Job, now time.Time) (*record.Job, error) {
	if err := e.mayCreate(); err != nil {
		return nil, err
	}
	return e.incarnationAfter(spec, old, now), nil
}

// incarnationAfter returns the first version of a new incarnation of a job, above that of old, which may be nil. It does not check this
// node's clock.
func (e *Editor) incarnationAfter(spec api.Job, old *record.Job, now time.Time) *record.Job {
	j := &record.Job{
		Spec:      spec,
		Timer:     record.Timer{Waits: record.LifecycleOf(&spec).Scheduled},
		UpdatedAt: now.UTC(),
		Stamp:     e.Writer.First(record.NextIncarnation(now.UnixMilli(), old)),
	}
	if spec.Once() {
		j.Awarder = e.awarder(0)
	}
	if old != nil {
		j.Keys = old.Keys
	}
	return j
}

// nextOf returns a copy of the job version old with the next stamp, for the caller to modify.
func (e *Editor) nextOf(old *record.Job, now time.Time) *record.Job {
	next := *old
	next.Rollback = nil
	next.StopTimeout = nil
	next.UpdatedAt = now.UTC()
	next.Timer.Follows = gossip.Stamp{}
	next.Stamp = e.Writer.Next(old.Stamp)
	return &next
}

// awarder returns the value that names this node as the awarder of a job, which has had that many awarders before.
func (e *Editor) awarder(before uint64) *record.Awarder {
	a := &record.Awarder{Node: e.Self, After: before}
	if m := e.Index.Members[e.Self]; m != nil {
		a.Joined = int64(m.Stamp.Major)
	}
	return a
}

// inheritedPrevious returns old.Previous as the previous version of next.
func inheritedPrevious(old, next *record.Job) *api.Job {
	last := *old.Previous
	if spec := next.Spec; next.Hash == old.Hash { // how many tasks a user wants, and where, holds for both versions
		last.Replicas, last.Constraints = spec.Replicas, spec.Constraints
		last.SpreadOver = spec.SpreadOver
		last.MaxPerNode = spec.MaxPerNode
		last.Domains = spec.Domains
		last.Priority = spec.Priority
	}
	return &last
}

// allKnowOptions returns an error if next, the version after old or nil, gets an option that some member does not know.
func (e *Editor) allKnowOptions(old, next *record.Job, now time.Time) error {
	return cmp.Or(e.allKnowTimeLimit(old, next, now), e.allKnowHooks(old, next, now), e.allKnowPriority(old, next, now))
}
