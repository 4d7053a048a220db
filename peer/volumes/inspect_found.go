package volumes

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// findsPerRound limits how many new volume names are looked up in one round.
const findsPerRound = 100

// scanPauseFactor is the pause after scanning a large volume, as a multiple of the scan's duration.
const scanPauseFactor = 100

// A foundVolume describes the data that an earlier cluster left in a volume. The zero value means that no data was found.
type foundVolume struct {
	Incarnation int64     // nonzero if data was found, because only volumes created by orch count
	Replica     bool      // the volume is empty, and has a complete copy beside it
	Changed     time.Time // when the data last changed; zero if that is not known
	Writer      string    // the name of a running container that may write to the volume, or ""
}

// A finding is the cached result of searching one volume for leftover data, with the time of the next search.
type finding struct {
	foundVolume
	askAt time.Time
}

// checkEarlierClusterData reports the volumes that belong on another engine but also have leftover data from an earlier cluster on this
// node. Results are cached by volume name. Only volumes with leftovers are checked again, because no new leftovers appear while the agent
// runs.
func (in *inspector) checkEarlierClusterData(ctx context.Context, w *world.World, cache map[string]finding) (out []alerts.Condition) {
	names := alerts.VolumesElsewhere(w)
	maps.DeleteFunc(cache, func(name string, _ finding) bool {
		_, relevant := slices.BinarySearch(names, name)
		return !relevant
	})

	ctx, cancel := context.WithTimeout(ctx, engineWait)
	defer cancel()

	newNames := 0
	for _, name := range names {
		result, cached := cache[name]
		if !cached {
			newNames++
		}

		// A nonzero incarnation means that leftover data was found.
		recheckDue := result.Incarnation != 0 && !time.Now().Before(result.askAt)
		firstCheckDue := !cached && newNames <= findsPerRound
		if recheckDue || firstCheckDue {
			began := time.Now()
			if volume, err := in.find(ctx, name); err == nil {
				// The longer the scan took, the later it is repeated.
				result = finding{volume, time.Now().Add(max(askEvery, scanPauseFactor*time.Since(began)))}
				cache[name] = result
			}
		}

		if result.Incarnation != 0 {
			data := alerts.FoundData{Volume: name, Incarnation: result.Incarnation, Replica: result.Replica, Changed: result.Changed}
			out = append(out, alerts.Condition{Fact: data})
		}
	}
	return out
}
