package events

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// maxMessage bounds the message of an event, in bytes: reasons come from other nodes.
const maxMessage = 500

// PendingAfter is how long a slot has no node before there is an event about it. Most are placed at once.
const PendingAfter = time.Second

// A Builder makes events from records.
type Builder struct {
	Name    func(api.NodeID) string // returns the name of a node
	IsBatch func(job string) bool
}

// UID returns the UID of an event, which is the same on all nodes that see the same change.
func UID(parts ...any) string {
	sum := sha256.Sum256([]byte(fmt.Sprint(parts...)))
	return hex.EncodeToString(sum[:8])
}

// Record returns the events that follow from the change of one record: all that the new record says
// and the old one did not, so that nothing is missing if this node never saw the versions in
// between. Lost means that an earlier event said that the slot is lost. At is when the record was
// written.
func (b Builder) Record(before, after core.Entry, lost bool, at time.Time) []api.Event {
	switch {
	case after.Slot != nil:
		return b.Slot(before.Slot, after.Slot, lost, at)
	case after.Job != nil, before.Job != nil:
		return Job(before.Job, after.Job, at)
	}
	if e := b.changed(before, after, at); e.Type != "" {
		return []api.Event{e}
	}
	return nil
}

// Job returns the events that follow from the change of a job's record. Before is nil if the job
// was not known, and after is nil if the job has left the table. At is when the record was written.
func Job(before, after *record.Job, at time.Time) []api.Event {
	if after == nil {
		if before == nil || before.Removed {
			return nil
		}
		gone := *before
		gone.Removed = true
		return []api.Event{jobEvent(api.EventJobRemoved, &gone, at, "removed from the cluster state, see alarm.set_aside")}
	}
	var out []api.Event
	if record.Conflicting(before, after) {
		e := jobEvent(api.EventJobConflict, after, at,
			fmt.Sprintf("concurrent writes: kept the write from %s, discarded the write from %s",
				WriterOf(after.Stamp), WriterOf(before.Stamp)))
		e.UID = UID(e.Type, after.Spec.Name, after.Stamp, before.Stamp)
		out = append(out, e)
	}
	known := before != nil && before.Incarnation() == after.Incarnation()
	if !after.Removed && after.Timer.BasedOn != (gossip.Stamp{}) && !known {
		return append(out, jobEvent(api.EventJobUpdated, after, at, "starting the run scheduled for "+after.RunAt().Format(time.RFC3339)))
	}
	switch {
	case after.Removed:
		if !known || !before.Removed {
			out = append(out, jobEvent(api.EventJobRemoved, after, at, "removed"))
		}
		return out
	case !known:
		out = append(out, jobEvent(api.EventJobCreated, after, time.UnixMilli(after.Incarnation()), "created with "+tasksOf(after.Spec)))
	case before.Stopped == after.Stopped || !after.Stopped:
		out = append(out, jobEvent(api.EventJobUpdated, after, after.UpdatedAt, whatChanged(before, after)))
	}
	if after.Stopped && (!known || !before.Stopped) {
		out = append(out, jobEvent(api.EventJobStopped, after, after.UpdatedAt, "stopped"))
	}
	return out
}

func jobEvent(t api.EventType, j *record.Job, at time.Time, what string) api.Event {
	return signed(api.Event{
		Type: t, Time: at, UID: UID(t, j.Spec.Name, j.Stamp), Message: j.Spec.Name + " " + what,
		Job: j.Spec.Name, Life: j.Incarnation(), Generation: j.Version(), Token: j.TokenName(),
	})
}

// WriterOf names the node that wrote a stamp.
func WriterOf(s gossip.Stamp) string {
	return "node " + record.WriterID(s).Short()
}

func tasksOf(j api.Job) string {
	switch {
	case record.LifecycleOf(&j).Global:
		return "one task on each node"
	case j.Replicas == 1:
		return "1 replica"
	}
	return strconv.Itoa(j.Replicas) + " replicas"
}

// wasTimerReset reports whether the schedule has moved the time of the last run by itself. That time also moves when a user's new schedule
// is reapplied after a concurrent run, which is no reset.
func wasTimerReset(before, after record.Timer) bool {
	isAutomatic := after.BasedOn != (gossip.Stamp{})
	lastRun := after.LastRunOverride
	return isAutomatic && !lastRun.Equal(before.LastRunOverride) && !lastRun.Equal(after.ChangedAt)
}

// whatChanged returns how a version differs from the one before, in words.
func whatChanged(before, after *record.Job) string {
	if after.Rollback != nil {
		return fmt.Sprintf("rolling back because version %d failed: %s", after.Rollback.From, after.Rollback.Why)
	}
	if skipped := after.Timer.LastSkipped; !skipped.IsZero() && !skipped.Equal(before.Timer.LastSkipped) {
		return fmt.Sprintf("skipped the run scheduled for %s because the previous run is still in progress", skipped.UTC().Format(time.RFC3339))
	}
	if wasTimerReset(before.Timer, after.Timer) {
		return "resumed its schedule after a clock error"
	}
	var words []string
	if before.Stopped && !after.Stopped {
		words = append(words, "started again")
	}
	if before.Spec.Replicas != after.Spec.Replicas {
		verb := "scaled"
		if before.IsAutoscaled() && after.IsAutoscaled() {
			verb = "minimum changed"
		}
		words = append(words, fmt.Sprintf("%s from %d to %d", verb, before.Spec.Replicas, after.Spec.Replicas))
	}
	if before.RestartSeq != after.RestartSeq {
		words = append(words, "restart requested")
	}
	if before.Spec.TemplateHash(0) != after.Spec.TemplateHash(0) {
		words = append(words, "task configuration changed")
	}
	if len(words) == 0 {
		return "changed"
	}
	return strings.Join(words, ", ")
}

// Slot returns the events that follow from the change of a slot's record. Before may be nil. Lost
// means that an earlier event said that the attempt before is lost. At is when the record was
// written.
func (b Builder) Slot(before, after *record.Assignment, lost bool, at time.Time) []api.Event {
	gaveUp := before != nil && before.Accepted() && before.Epoch() == after.Epoch() // it cannot run the image
	if !after.Accepted() && !gaveUp {
		return nil // no node has it
	}
	if before != nil && !before.Accepted() {
		before = nil
	}
	var out []api.Event
	if before == nil || before.RunEpoch() != after.RunEpoch() || before.Owner() != after.Owner() {
		if before != nil && !before.State.Final() && !lost {
			out = append(out,
				b.event(api.EventTaskSuperseded, before, at, fmt.Sprintf("by %s on %s", AttemptOf(after), b.Name(after.Owner()))))
		}
		out = append(out, b.placed(after, at))
		before = nil
	}
	return append(out, b.progress(before, after, at)...)
}

// progress returns the events between two records of one attempt. Before is nil if the attempt is new.
func (b Builder) progress(before, after *record.Assignment, at time.Time) (out []api.Event) {
	fresh := before == nil
	restarted := after.Restarts > 0
	if !fresh {
		restarted = after.TotalRestarts() > before.TotalRestarts()
	}
	if restarted && !after.State.Final() {
		out = append(out, b.exited(before, after, at))
	}
	changed := fresh || before.State != after.State
	switch after.State {
	case api.Pulling:
		if changed {
			out = append(out, b.event(api.EventTaskPulling, after, at, after.Reason))
		}
	case api.Running:
		if changed || restarted || before.ContainerID != after.ContainerID {
			out = append(out, b.running(after, runsSince(before, after, at)))
		}
		if after.MigrationProgress != "" && !fresh && before.MigrationProgress != after.MigrationProgress {
			e := b.event(api.EventTaskCopying, after, at, api.CopiesData+after.MigrationProgress)
			e.UID = UID(e.UID, after.MigrationProgress)
			out = append(out, e)
		}
		if fresh || before.Health != after.Health || restarted {
			out = append(out, b.health(after, at)...)
		}
	case api.Failed, api.Stopped, api.Complete:
		if changed {
			out = append(out, b.final(after, at))
		}
	}
	return out
}

// AttemptOf returns the name of a record's attempt: "web.1@2".
func AttemptOf(a *record.Assignment) string {
	return api.TaskID{Job: a.Key.Job, Index: a.Key.Slot, Epoch: a.RunEpoch()}.String()
}

// event returns an event about an attempt on its node.
func (b Builder) event(t api.EventType, a *record.Assignment, at time.Time, detail string) api.Event {
	e := api.Event{
		Type: t, Time: at, Job: a.Key.Job, Life: a.Key.Incarnation, Task: a.Key.String(), Epoch: a.RunEpoch(), Node: a.Owner(),
		NodeName: b.Name(a.Owner()), UID: UID(t, a.Key, a.RunEpoch(), a.Owner(), a.TotalRestarts()),
	}
	e.Message = AttemptOf(a) + " on " + e.NodeName
	if detail != "" {
		e.Message = reason.Cut(e.Message+": "+detail, maxMessage)
	}
	return e
}

func (b Builder) placed(a *record.Assignment, at time.Time) api.Event {
	if !a.AcceptedAt.IsZero() {
		at = a.AcceptedAt
	}
	e := b.event(api.EventTaskPlaced, a, at, "")
	e.UID = UID(e.Type, a.Key, a.RunEpoch(), a.Owner())
	e.Message = AttemptOf(a) + " → " + e.NodeName
	why := a.WinReason
	if a.AuctionKind != reason.KindFirstPlacement {
		why = reason.Join(why, a.AuctionReason)
	}
	if why != "" {
		e.Message = reason.Cut(e.Message+"  "+why, maxMessage)
	}
	return e
}

// runsSince returns when the program of a running attempt began to run. The record after was written at the time written.
//
// Docker sets StartedAt when a start begins, which can be seconds earlier. The owner writes the record as soon as the start has
// succeeded, so that time is better, unless this node has missed a version or the owner's agent has restarted in between.
func runsSince(before, after *record.Assignment, written time.Time) time.Time {
	isNextWrite := before != nil && before.Stamp.Writer == after.Stamp.Writer && before.Stamp.Minor+1 == after.Stamp.Minor
	isAdopted := after.StartedAt.Before(after.AcceptedAt) && after.ReusedContainer != ""
	if after.StartedAt.IsZero() || isNextWrite && !isAdopted && written.After(after.StartedAt) {
		return written
	}
	return after.StartedAt
}

// exited returns the event about a task that is restarted in place. Before is its previous record, or nil.
func (b Builder) exited(before, after *record.Assignment, at time.Time) api.Event {
	detail := fmt.Sprintf("%s; restarted in place (%d)", cmp.Or(after.WhyEnded(), "exited"), after.TotalRestarts())
	e := b.event(api.EventTaskExited, after, exitedAt(before, at), detail)

	hasCrashed := before != nil && after.Crashes.Last.After(before.StartedAt)
	if code := after.Crashes.ExitCode; hasCrashed && code != 0 {
		e.ExitCode = &code
	}
	return e
}

// exitedAt returns when a task exited that is restarted in place at the time restarted. Before is its previous record, or nil.
func exitedAt(before *record.Assignment, restarted time.Time) time.Time {
	if before != nil && before.RestartPending() && before.Crashes.Last.After(before.StartedAt) {
		return before.Crashes.Last // the restart had a delay
	}
	return restarted
}

func (b Builder) running(a *record.Assignment, at time.Time) api.Event {
	e := b.event(api.EventTaskRunning, a, at, "")
	e.UID = UID(e.UID, a.ContainerID, a.PID)
	if took := at.Sub(a.AcceptedAt); a.Restarts == 0 && !a.AcceptedAt.IsZero() && took >= 0 {
		e.Message += "  after " + took.Round(time.Millisecond).String()
	}
	return e
}

// health returns the event that the health checks of a task pass or fail, or none if they have not
// said yet.
func (b Builder) health(a *record.Assignment, at time.Time) []api.Event {
	t := map[runtime.Health]api.EventType{runtime.Healthy: api.EventTaskHealthy, runtime.Unhealthy: api.EventTaskUnhealthy}[a.Health]
	if t == "" {
		return nil
	}
	e := b.event(t, a, at, a.HealthReport)
	e.UID = UID(e.UID, a.ContainerID, a.HealthyAt.UnixNano())
	return []api.Event{e}
}

func (b Builder) final(a *record.Assignment, at time.Time) api.Event {
	if !a.FinishedAt.IsZero() {
		at = a.FinishedAt
	}
	t := map[api.TaskState]api.EventType{
		api.Failed: api.EventTaskFailed, api.Stopped: api.EventTaskStopped, api.Complete: api.EventTaskComplete,
	}[a.State]
	detail := a.Reason
	if a.State == api.Complete {
		detail = ""
	}
	if a.State == api.Failed && a.Failures > 1 {
		detail += fmt.Sprintf(" (%d attempts in a row)", a.Failures)
	}
	e := b.event(t, a, at, detail)
	e.ExitCode = a.ShownExitCode(b.IsBatch(a.Key.Job))
	return e
}

// VacantSlot is a slot that is wanted and that no node serves.
type VacantSlot struct {
	Key        record.SlotKey
	Record     *record.Assignment // nil if it was never placed
	Gone       bool               // the record has a live state, but its owner is dead
	Since      time.Time          // when this node first saw it unserved
	Version    uint64             // of the job
	OwnerFlaps int                // how often the owner came back after it was taken for dead
	Why        string             // why no node serves the slot, or why the owner is dead
}

// VacancyEvent is the last event about a slot that no node serves. The zero value means that there was none.
type VacancyEvent struct {
	kind  api.EventType
	epoch uint64
	owner api.NodeID
	flaps int // of the owner
}

// Lost reports whether the event said that the slot is lost.
func (o VacancyEvent) Lost() bool { return o.kind == api.EventTaskLost }

// Vacant returns the new events about a slot that no node serves, given the last one. It also returns what is the last one then.
func (b Builder) Vacant(before VacancyEvent, s VacantSlot, now time.Time) ([]api.Event, VacancyEvent) {
	is := VacancyEvent{flaps: s.OwnerFlaps}
	if s.Record != nil {
		is.epoch, is.owner = s.Record.RunEpoch(), s.Record.Owner()
	}
	same := is.epoch == before.epoch && is.owner == before.owner && is.flaps == before.flaps
	switch {
	case s.Gone:
		is.kind = api.EventTaskLost
		if same && before.kind == is.kind {
			return nil, before
		}
		e := b.event(is.kind, s.Record, now, s.Why)
		e.UID = UID(e.UID, is.flaps)
		return []api.Event{e}, is
	case s.Record != nil && s.Record.State != api.Stopped, now.Sub(s.Since) < PendingAfter:
		return nil, before // a failure was told when it happened
	}
	is.kind = api.EventTaskPending
	if same && before.kind == is.kind {
		return nil, before
	}
	k := s.Key
	e := api.Event{
		Type: is.kind, Time: s.Since, UID: UID(is.kind, k, is.epoch, s.Version),
		Job: k.Job, Life: k.Incarnation, Task: k.String(), Message: k.String(),
	}
	if s.Why != "" {
		e.Message = reason.Cut(e.Message+": "+s.Why, maxMessage)
	}
	return []api.Event{e}, is
}

// Returned returns the event that a lost slot is served again by the same attempt, since its node is back, or none if that is not so.
// The record of the slot is a, or nil.
func (b Builder) Returned(before VacancyEvent, a *record.Assignment, now time.Time) []api.Event {
	same := a != nil && a.RunEpoch() == before.epoch && a.Owner() == before.owner
	if !before.Lost() || !same || a.State.Final() {
		return nil
	}
	attempt := *a
	attempt.Health = "" // the event is that it runs
	all := b.Slot(nil, &attempt, false, now)
	e := all[len(all)-1]
	e.Time, e.UID = now, UID(e.UID, "back", before.flaps)
	e.Message = AttemptOf(a) + " on " + e.NodeName + ": its node is back"
	return []api.Event{e}
}
