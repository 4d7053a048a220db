package volumes

import (
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// queryInterval is how often the inspector repeats a query to the engine, such as the check that idle volumes still exist.
const queryInterval = time.Minute

// idleVolumeCheck caches the last check of this node's idle volumes: which were checked, which were missing, and when to check again.
type idleVolumeCheck struct {
	checked, lost []string
	nextCheck     time.Time
}

// checkIdleVolumes reports the idle volumes that have disappeared from this node's engine. A volume is idle if a job needs it but no
// running task uses it. Between queries, or if the engine does not respond, the cached result is used.
func (in *inspector) checkIdleVolumes(ctx context.Context, w *world.World, cache *idleVolumeCheck) []alerts.Condition {
	idle := alerts.IdleVolumes(w)
	if len(idle) == 0 {
		*cache = idleVolumeCheck{}
		return nil
	}

	if cache.isDue(idle) {
		if lost, err := in.lostVolumes(ctx, idle); err == nil {
			cache.checked = idle
			cache.lost = lost
			cache.nextCheck = time.Now().Add(queryInterval)
		}
	}

	var conditions []alerts.Condition
	for _, name := range cache.lost {
		if slices.Contains(idle, name) {
			conditions = append(conditions, alerts.Condition{Fact: alerts.LostVolume{Volume: name}})
		}
	}
	return conditions
}

// isDue reports whether the check should be repeated, given the volumes that are idle now.
func (c *idleVolumeCheck) isDue(idle []string) bool {
	// Check ahead of schedule while a volume is missing, or if the set of idle volumes has changed.
	if len(c.lost) > 0 || !slices.Equal(idle, c.checked) {
		return true
	}
	return !time.Now().Before(c.nextCheck)
}
