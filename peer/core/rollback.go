package core

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// When a task fails soon after its job was changed, and the earlier version was good, the job's
// coordinator gives the job that version again. There is no master to decide this, so a person may
// change the job at the same moment, on the other side of a partition too. Then the person's change
// counts: its stamp is greater, see autoWriter.

// Back says that a version of a job was written by a coordinator, in place of one that failed.
type Back struct {
	From uint64 `json:"from"` // the version that failed
	Why  string `json:"why"`
}

// autoWriter begins the writer in the stamp of such a version. It sorts before the id of every
// node, so that a version that a person writes at the same time has the greater stamp.
const autoWriter = "-"

// WriterID returns the node that wrote a stamp.
func WriterID(s gossip.Stamp) api.NodeID {
	id, _, _ := strings.Cut(strings.TrimPrefix(s.Writer, autoWriter), ".") // a writer is ID.BOOT
	return api.NodeID(id)
}

// RollBack gives a job its previous version again, since a task of the present one has failed.
type RollBack struct {
	Job  string
	ETag string // of the version that failed
	Why  string
}

func (a RollBack) String() string { return "roll back " + a.Job }

// rollBack returns the RollBack of a job, or nil if there is none to make.
func (w *World) rollBack(j *JobRecord, t tally) *RollBack {
	if len(t.failed) <= j.Spec.MayFail(t.wanted) || !j.mayGoBack() || !w.seesMost() && !w.seesAllOf(j) {
		return nil
	}
	i := slices.IndexFunc(t.failed, func(a *Assignment) bool {
		tried := !a.StartedAt.IsZero() || a.Failures >= 2 // else it may be that only one node cannot start it
		return tried && a.Replaces == j.Previous.Template
	})
	if i < 0 {
		return nil
	}
	failed := t.failed[i]
	return &RollBack{j.Spec.Name, j.ETag, fmt.Sprintf("%s: %s", failed.Key, failed.Reason)}
}

// keepsPrevious reports whether the version after old has the same previous version as old has. So it is
// while tasks still run in that form, and none has worked in that of old: the job can then go back to it,
// and its nodes can start these tasks again.
func (e *Editor) keepsPrevious(old, next *JobRecord) bool {
	if old == nil || old.Previous == nil || old.Back != nil || next.Back != nil || next.Life() != old.Life() {
		return false
	}
	last, still := old.Previous.Template, false
	if last == "" || last == old.Hash || last == next.Hash {
		return false
	}
	for k, a := range e.Index.slots[old.Spec.Name] {
		if k.Life != old.Life() || !old.Wants(k.Slot) {
			continue
		}
		good := a.lastGood()
		if good == old.Hash && next.Hash != old.Hash {
			return false
		}
		still = still || good == last
	}
	return still
}

// mayGoBack reports whether j gets its previous version again if tasks of the present one fail. A rollback is
// never rolled back.
func (j *JobRecord) mayGoBack() bool {
	return j.Back == nil && j.Previous != nil && !j.Lifecycle().Scheduled && j.Spec.Update.FailureAction != api.FailurePause
}

// seesMost reports whether at least half of the members are alive. A node that sees fewer may be
// the one that is cut off, and the tasks may fail because of that.
func (w *World) seesMost() bool {
	alive, all := w.membersAlive()
	return 2*alive >= all
}

func (w *World) membersAlive() (alive, all int) {
	for _, n := range w.Nodes {
		if n.Member && !n.Left {
			all++
			if n.Up() {
				alive++
			}
		}
	}
	return alive, all
}

// seesAllOf reports whether all tasks of j have data, and all of that is on nodes that are alive. Then no task
// of j can do well on the other side of a partition, however many members are away.
func (w *World) seesAllOf(j *JobRecord) bool {
	if j.Lifecycle().Global {
		return false
	}
	for i := range w.Wanted(j) {
		h := w.bound(j, j.Slot(i))
		if h == nil || len(h.nodes) == 0 || slices.ContainsFunc(h.nodes, func(id api.NodeID) bool { return !w.Node(id).Up() }) {
			return false
		}
	}
	return true
}

// whyNotBack says why a job keeps a version that fails, if that is because too many members are away, or nil.
// A is a task of it.
func (w *World) whyNotBack(j *JobRecord, a *Assignment) *reason.Reason {
	if a.State != api.Failed || a.Hash != j.Hash || a.Replaces == "" || !j.mayGoBack() || w.seesMost() || w.seesAllOf(j) {
		return nil
	}
	alive, all := w.membersAlive()
	return reason.New(reason.NotRolledBack, alive, all, j.Spec.Name)
}

// rollBack returns the change that gives a job its previous version again.
func rollBack(a RollBack) Change {
	ch := newChange("roll back", a.Job, api.WriteOptions{}, nil)
	ch.next = func(e *Editor, _ Change, old *JobRecord, now time.Time) (*JobRecord, error) {
		if old == nil || old.Removed || old.ETag != a.ETag || old.Previous == nil {
			return nil, nil // somebody has changed the job since
		}
		next := e.nextOf(old, now)
		next.Spec, next.Previous = old.Previous.Spec(), old.AsRead()
		next.Back = &Back{From: old.Version(), Why: reason.Cut(a.Why, 300) + e.Index.leaveTaken(old, next)}
		next.Stamp.Writer = autoWriter + next.Stamp.Writer
		return next, nil
	}
	return ch
}
