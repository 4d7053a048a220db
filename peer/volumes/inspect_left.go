package volumes

import (
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// anonymousCheck is the state of [Manager.checkAnonymousVolumes] between two rounds.
type anonymousCheck struct {
	nextQuery  time.Time
	stranded   []policy.Stranded // as of the last query
	found      []policy.Stranded // the stranded volumes that the engine had
	conditions []alerts.Condition
}

// checkAnonymousVolumes is a rate-limited call of anonymousConditions, which finds the anonymous volumes that need an
// alert. If no call is due, or if the call fails, it returns the previous result.
func (m *Manager) checkAnonymousVolumes(ctx context.Context, w *world.World, last *anonymousCheck) []alerts.Condition {
	if !alerts.MayHaveLeftData(w) && len(alerts.UncopiedAnonymousVolumes(w)) == 0 {
		*last = anonymousCheck{}
		return nil
	}

	// Confirm a volume one round after it was reported, so that its alert has no gap.
	for _, volume := range last.found {
		if volume.Presence == record.PresenceUnknown && w.Stale == nil {
			m.state.Update(func(c *core.Core) { c.Volumes.ConfirmStranded(volume, w.Now) })
		}
	}

	stranded := policy.StrandedOn(w, w.Self)
	if time.Now().Before(last.nextQuery) && slices.Equal(stranded, last.stranded) {
		return last.conditions
	}

	ctx, cancel := context.WithTimeout(ctx, engineWait)
	defer cancel()

	next := anonymousCheck{nextQuery: time.Now().Add(queryInterval), stranded: stranded}
	for _, volume := range stranded {
		deleted, err := m.state.DriverWith[runtime.VolumeDriver]().LostVolumes(ctx, []string{volume.Name})
		if err != nil {
			return last.conditions
		}
		if len(deleted) == 0 {
			next.found = append(next.found, volume)
		}
	}

	var err error
	next.conditions, err = m.anonymousConditions(ctx, w, next.found)
	if err == nil {
		*last = next
	}
	return last.conditions
}

// confirmIfStranded records that this node has an anonymous volume, so that a user's removal is not taken for a loss.
func (m *Manager) confirmIfStranded(name string) {
	w := m.state.View()
	if volume, ok := policy.FindStranded(w, w.Self, name); ok {
		m.state.Update(func(c *core.Core) { c.Volumes.ConfirmStranded(volume, w.Now) })
	}
}

// anonymousConditions finds the anonymous volumes on this node that need an alert. There are two kinds: volumes that are
// not copied to other nodes, and volumes that their task has left behind. Volumes without files are skipped.
func (m *Manager) anonymousConditions(ctx context.Context, w *world.World, stranded []policy.Stranded) ([]alerts.Condition, error) {
	var conditions []alerts.Condition
	for _, fact := range alerts.UncopiedAnonymousVolumes(w) {
		if m.hasNoFile(ctx, fact.Volume) {
			continue
		}
		conditions = append(conditions, alerts.Condition{Fact: fact})
	}

	driver := m.state.DriverWith[runtime.VolumeDriver]()
	anonymous, err := driver.TaskVolumes(ctx)
	if err != nil {
		return nil, err
	}

	reported := map[string]bool{}
	for _, volume := range anonymous {
		fact, leftBehind := alerts.LeftDataIn(w, volume)
		if !leftBehind || m.hasNoFile(ctx, volume.Name) {
			continue
		}
		reported[volume.Name] = true
		conditions = append(conditions, alerts.Condition{Fact: fact})
	}

	for _, volume := range stranded {
		if reported[volume.Name] || m.hasNoFile(ctx, volume.Name) {
			continue
		}

		fact := alerts.LeftData{Volume: volume.Name, Slot: volume.Slot, Path: volume.Path, CreatedAt: volume.At}
		conditions = append(conditions, alerts.Condition{Fact: fact})
	}
	return conditions, nil
}
