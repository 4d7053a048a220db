package record

import (
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// This file converts assignments to and from the records of the table.

// Record encodes the assignment for the table.
func (a *Assignment) Record(now time.Time) (gossip.Record, error) {
	return Encode(a.Key.TableKey(), a, a.Stamp, false, now)
}

// DecodeAssignment reads the record of a slot.
func DecodeAssignment(r gossip.Record) (*Assignment, error) {
	task, key, err := decode[Assignment](r, ParseSlotKey)
	if err != nil {
		return nil, err
	}
	if !isKnownState(task.State) {
		return nil, fmt.Errorf("cannot decode record %s: state %.40q is unknown to this version of orch", r.Key, task.State)
	}
	if len(task.Hash) > maxHash {
		return nil, fmt.Errorf("cannot decode record %s: template hash is too long: %d bytes (limit %d)", r.Key, len(task.Hash), maxHash)
	}

	// Clamp numbers that are out of range.
	task.Failures = max(task.Failures, 0)
	task.Restarts = max(task.Restarts, 0)
	task.EarlierRestarts = max(task.EarlierRestarts, 0)
	task.WorkingSet = clampMemory(task.WorkingSet)

	task.Key = key
	task.Stamp = r.Stamp
	task.deriveKinds()
	return task, nil
}

// isKnownState reports whether this version of orch accepts the state in an assignment.
func isKnownState(state api.TaskState) bool {
	if state == api.Stopping || state == Awarded {
		return true
	}
	return state.Live() || state.Final()
}

// UnreadableSlot returns a placeholder for an assignment that cannot be decoded, or nil if its key is malformed too.
func UnreadableSlot(r gossip.Record, why error) *Assignment {
	const maxReasonBytes = 200

	key, err := ParseSlotKey(r.Key)
	if err != nil {
		return nil
	}
	return &Assignment{
		State:      api.Running, // assumed for as long as the owner is alive
		Reason:     reason.Cut(why.Error(), maxReasonBytes),
		Key:        key,
		Stamp:      r.Stamp, // has the epoch and the owner
		Unreadable: true,    // keeps the task from being replaced as outdated
	}
}

// An exited container that no slot wants is kept for its logs while its job exists, within these limits. They keep a task that
// fails again and again from filling the disk.
const (
	LogRetention        = 24 * time.Hour // how long after its exit a container is kept
	MaxExitedContainers = 3              // how many exited containers of one slot are kept
)
