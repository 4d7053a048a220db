package volumes

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

// checkAnonymousVolumes is a rate-limited call of anonymousConditions, which finds the anonymous volumes that need an
// alert. Before *nextQuery, or if the call fails, it returns the previous result. A successful call advances *nextQuery.
func (in *inspector) checkAnonymousVolumes(ctx context.Context, w *world.World, nextQuery *time.Time) []alerts.Condition {
	if !alerts.MayHaveLeftData(w) && len(alerts.UncopiedAnonymousVolumes(w)) == 0 {
		return nil
	}
	if time.Now().Before(*nextQuery) {
		return in.anonymous.Conditions()
	}

	ctx, cancel := context.WithTimeout(ctx, engineWait)
	defer cancel()
	found, err := in.anonymousConditions(ctx, w)
	if err != nil {
		return in.anonymous.Conditions()
	}

	*nextQuery = time.Now().Add(queryInterval)
	return found
}

// anonymousConditions finds the anonymous volumes on this node that need an alert. There are two kinds: volumes that are
// not copied to other nodes, and volumes that their task has left behind. Volumes without files are skipped.
func (m *Manager) anonymousConditions(ctx context.Context, w *world.World) ([]alerts.Condition, error) {
	var conditions []alerts.Condition
	for _, fact := range alerts.UncopiedAnonymousVolumes(w) {
		if m.hasNoFile(ctx, fact.Volume) {
			continue
		}
		conditions = append(conditions, alerts.Condition{Fact: fact})
	}

	driver := state.DriverWith[runtime.VolumeDriver](m.state)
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

	for _, volume := range policy.StrandedOn(w, w.Self) {
		deleted, err := driver.LostVolumes(ctx, []string{volume.Name})
		if err != nil {
			return nil, err
		}
		if reported[volume.Name] || len(deleted) > 0 || m.hasNoFile(ctx, volume.Name) {
			continue
		}

		fact := alerts.LeftData{Volume: volume.Name, Slot: volume.Slot, Path: volume.Path, CreatedAt: volume.At}
		conditions = append(conditions, alerts.Condition{Fact: fact})
	}
	return conditions, nil
}
