package volumes

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

// lookForLeft returns the conditions of this node's anonymous volumes. It queries the engine once askAt has passed, and then advances
// askAt. If the query fails, the previous result stays valid.
func (in *inspector) lookForLeft(ctx context.Context, w *world.World, askAt *time.Time) []alerts.Condition {
	if !alerts.MayHaveLeftData(w) && len(alerts.Uncopied(w)) == 0 {
		return nil
	}
	if time.Now().Before(*askAt) {
		return in.unnamed.Conditions()
	}

	ctx, cancel := context.WithTimeout(ctx, engineWait)
	defer cancel()
	found, err := in.left(ctx, w)
	if err != nil {
		return in.unnamed.Conditions()
	}

	*askAt = time.Now().Add(askEvery)
	return found
}

// leftData returns a condition for each anonymous volume on this node with files that its task has left behind, or that are not copied.
func (m *Manager) leftData(ctx context.Context, w *world.World) (out []alerts.Condition, err error) {
	for _, fact := range alerts.Uncopied(w) {
		if !m.hasNoFile(ctx, fact.Volume) {
			out = append(out, alerts.Condition{Fact: fact})
		}
	}

	all, err := state.DriverWith[runtime.VolumeDriver](m.state).TaskVolumes(ctx)
	for _, v := range all {
		if fact, ok := alerts.LeftIn(w, v); ok && !m.hasNoFile(ctx, v.Name) {
			out = append(out, alerts.Condition{Fact: fact})
		}
	}
	return out, err
}
