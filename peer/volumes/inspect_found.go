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

// restFactor is the pause after scanning a large volume, as a multiple of the scan's duration.
const restFactor = 100

// A foundVolume is what an earlier cluster has left on an engine under the name of a volume. The zero value is nothing.
type foundVolume struct {
	Incarnation int64     // never 0, since orch has made the volume
	Replica     bool      // the volume is empty, and has a complete replica beside it
	Changed     time.Time // when the data last changed; zero if that is not known
	Writer      string    // the name of a running container that may write to them, or ""
}

// finding is the last answer of the engine about one name.
type finding struct {
	foundVolume
	askAt time.Time
}

// lookForFound returns a condition for each volume that belongs on another engine but also has data here. Known caches the results by
// name. Only volumes that were found are checked again, because no new leftovers appear while the agent runs.
func (in *inspector) lookForFound(ctx context.Context, w *world.World, known map[string]finding) (out []alerts.Condition) {
	names := alerts.VolumesElsewhere(w)
	maps.DeleteFunc(known, func(name string, _ finding) bool {
		_, still := slices.BinarySearch(names, name)
		return !still
	})

	ctx, cancel := context.WithTimeout(ctx, engineWait)
	defer cancel()

	newNames := 0
	for _, name := range names {
		f, asked := known[name]
		if !asked {
			newNames++
		}

		recheckDue := f.Incarnation != 0 && !time.Now().Before(f.askAt)
		firstCheckDue := !asked && newNames <= findsPerRound
		if recheckDue || firstCheckDue {
			began := time.Now()
			if volume, err := in.find(ctx, name); err == nil {
				f = finding{volume, time.Now().Add(max(askEvery, restFactor*time.Since(began)))}
				known[name] = f
			}
		}

		if f.Incarnation != 0 {
			data := alerts.FoundData{Volume: name, Incarnation: f.Incarnation, Replica: f.Replica, Changed: f.Changed}
			out = append(out, alerts.Condition{Fact: data})
		}
	}
	return out
}
