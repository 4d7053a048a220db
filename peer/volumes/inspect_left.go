package volumes

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

// checkAnonymousVolumes reports the anonymous volumes on this node whose data was left behind by a task or is not copied. It queries the
// engine only once nextQuery has passed, and then advances that time. Between queries, or if a query fails, it returns the previous result.
func (in *inspector) checkAnonymousVolumes(ctx context.Context, w *world.World, nextQuery *time.Time) []alerts.Condition {
	if !alerts.MayHaveLeftData(w) && len(alerts.Uncopied(w)) == 0 {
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

// anonymousConditions returns a condition for each anonymous volume on this node that is not copied to other nodes, or
// that its task has left behind. Volumes without files are skipped.
func (m *Manager) anonymousConditions(ctx context.Context, w *world.World) ([]alerts.Condition, error) {
	var conditions []alerts.Condition
	for _, fact := range alerts.Uncopied(w) {
		if m.hasNoFile(ctx, fact.Volume) {
			continue
		}
		conditions = append(conditions, alerts.Condition{Fact: fact})
	}

	driver := state.DriverWith[runtime.VolumeDriver](m.state)
	anonymous, err := driver.TaskVolumes(ctx)
	for _, volume := range anonymous {
		fact, leftBehind := alerts.LeftDataIn(w, volume)
		if !leftBehind || m.hasNoFile(ctx, volume.Name) {
			continue
		}
		conditions = append(conditions, alerts.Condition{Fact: fact})
	}
	return conditions, err
}
