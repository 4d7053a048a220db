package volumes

import (
	"errors"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/volumes/erase"
)

// This file reports the data that this node should have deleted and cannot. Commands return before a node deletes anything, so only an
// alert can tell users of it.

// deletionGrace is how long a deletion may keep failing without an alert. A task may have to stop first.
const deletionGrace = time.Minute

// failedDeletions has the first error of each removed volume that this node keeps failing to delete.
type failedDeletions struct {
	byVolume sync.Map // from the name to a failedDeletion
}

type failedDeletion struct {
	incarnation int64
	since       time.Time
	err         error
}

// noteDeletion records the result of an attempt to delete a removed volume. An ordinary removal that waits for a container or for the
// engine is not reported, since its data would stay on the disk for a day anyway.
func (m *Manager) noteDeletion(name string, incarnation int64, err error) {
	volume := m.localRecord(name)
	isPurge := volume != nil && volume.Purge
	if err == nil || !isPurge && !errors.Is(err, erase.ErrMounted) {
		m.failedDeletions.byVolume.Delete(name)
		return
	}

	earlier, failedBefore := m.failedDeletions.byVolume.Load(name)
	if !failedBefore || earlier.(failedDeletion).incarnation != incarnation {
		m.failedDeletions.byVolume.Store(name, failedDeletion{incarnation, time.Now(), err})
	}
}

// undeletedConditions returns a condition for each deleted or removed volume whose data this node fails to delete.
func (m *Manager) undeletedConditions() (conditions []alerts.Condition) {
	report := func(name string, err error) {
		const maxLength = 300
		conditions = append(conditions, alerts.Condition{Fact: alerts.UndeletedData{Volume: name, Why: reason.Cut(err.Error(), maxLength)}})
	}

	for name, err := range m.trash.FailedPurges() {
		report(name, err)
	}
	for key, value := range m.failedDeletions.byVolume.Range {
		name, failure := key.(string), value.(failedDeletion)
		volume := m.localRecord(name)
		isPending := volume != nil && volume.Removed && volume.Incarnation == failure.incarnation
		if isPending && time.Since(failure.since) >= deletionGrace {
			report(name, failure.err)
		}
	}
	return conditions
}
