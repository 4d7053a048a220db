package replicate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// maxPauseBytes limits the changed data that are buffered in memory while containers are frozen.
const maxPauseBytes = 256 << 20

// finalPass freezes the containers that write to the volumes, reads the last changes, and resumes them. It returns the steps for each
// volume, the snapshot time and the length of the pause. The caller must send the steps even after an error, since the sources count them
// as sent. With u.Last, the steps are sent at once instead.
func (g *volumeGroup) finalPass(
	ctx context.Context, u Update, watched watchers,
) (found [][]dirsync.Step, at time.Time, pause time.Duration, err error) {
	frozen, err := g.freeze(ctx, u.MaxPause)
	if err != nil {
		return nil, at, 0, fmt.Errorf("cannot pause the containers that write to %s: %w", strings.Join(g.names, ", "), err)
	}
	at = g.nextSnapshotTime()
	if u.Last {
		err = g.lastRound(ctx)
	} else {
		found, err = g.pausedRound(ctx, u.MaxPause, watched, frozen)
	}
	pause, failure := frozen.Resume()
	if failure != nil && err == nil {
		err = fmt.Errorf("the containers that write to %s did not stay paused: %w", strings.Join(g.names, ", "), failure)
	}
	return found, at, pause, err
}

// freeze freezes the containers that write to the volumes, for at most longest. frozen.Processes is nil unless the Freezer can list their
// processes.
func (g *volumeGroup) freeze(ctx context.Context, longest time.Duration) (frozen runtime.Frozen, err error) {
	switch f := g.cfg.Freezer.(type) {
	case nil:
		frozen.Resume = func() (time.Duration, error) { return 0, nil }
	case runtime.ProcessFreezer:
		return f.FreezeProcesses(ctx, g.names, longest)
	default:
		frozen.Resume, err = f.Freeze(ctx, g.names, longest)
	}
	return frozen, err
}

// lastRound sends everything that the replicas lack, after the tasks have stopped.
func (g *volumeGroup) lastRound(ctx context.Context) error {
	g.dirty = true // even a round that fails may have sent steps
	for i, s := range g.sources {
		s.Progress = func(dirsync.Round) error { return ctx.Err() }
		if _, err := s.Round(true, g.send(i)); err != nil {
			return err
		}
	}
	return nil
}

// errPauseExceeded is wrapped by the error of a paused round that would have taken too much time or memory.
var errPauseExceeded = errors.New("could not collect the latest changes within the pause")

// pausedRound reads the changes of all volumes while the containers are frozen, and returns them as steps in memory, by volume. It fails
// with errPauseExceeded after the time longest, or beyond maxPauseBytes.
func (g *volumeGroup) pausedRound(
	ctx context.Context, longest time.Duration, watched watchers, frozen runtime.Frozen,
) ([][]dirsync.Step, error) {
	found := make([][]dirsync.Step, len(g.sources))
	size := 0
	end := time.Now().Add(longest)
	for i, s := range g.sources {
		report, unwatched := watched[i].report(frozen, s.Len())
		s.Progress = func(dirsync.Round) error {
			switch {
			case time.Now().After(end):
				return fmt.Errorf("%w: containers may be paused for at most %s, but %s needs longer (--max-pause)%s",
					errPauseExceeded, longest, strings.Join(g.names, ", "), whySlow(g.names[i], s, unwatched))
			case size > maxPauseBytes:
				return fmt.Errorf("%w: more than %s of %s changed at once",
					errPauseExceeded, api.Bytes(maxPauseBytes), strings.Join(g.names, ", "))
			}
			return ctx.Err()
		}
		_, err := s.PausedRound(report, func(step dirsync.Step) error {
			step.Data = bytes.Clone(step.Data)
			found[i], size = append(found[i], step), size+len(step.Data)
			return nil
		})
		if err != nil {
			return found, err
		}
	}
	return found, nil
}

// whySlow returns a clause for an error message that explains a long pause, or "" if the only cause is that much has changed. unwatched
// is the reason why the kernel has not reported the volume's changes, or nil.
func whySlow(volume string, s *dirsync.Source, unwatched error) string {
	switch {
	case s.CtimeUnreliable():
		return fmt.Sprintf(": every pause must read all files of %s, because file timestamps are reliable only on ext4, "+
			"XFS, btrfs and F2FS", volume)
	case unwatched != nil:
		return fmt.Sprintf(": all %d files in %s had to be checked during the pause, "+
			"because the kernel did not report which had changed (%v)",
			s.Len(), volume, unwatched)
	}
	return ""
}

// After a paused round has run out of time or memory, updates back off, since each attempt freezes the containers in vain.
const (
	minBackoff  = time.Minute // the wait after the first failure; it doubles with each further one
	maxBackoff  = time.Hour
	resyncAfter = 5 // after so many consecutive failures the replicas are reconnected, which discards their pending deltas
)

// pauseBackoff delays the updates of a volume group after paused rounds have failed with errPauseExceeded.
type pauseBackoff struct {
	tries    int
	until    time.Time
	maxPause time.Duration // the limit that the last failed round had
	err      error
}

// blocked returns the last error if it is too early to try again, or nil. A longer limit for the pause than before is tried at once.
func (b *pauseBackoff) blocked(now time.Time, longest time.Duration) error {
	if longest > b.maxPause || !now.Before(b.until) {
		return nil
	}
	return b.err
}

// record records the outcome of a paused round with the limit longest. It reports whether the replicas should be reconnected.
func (b *pauseBackoff) record(now time.Time, longest time.Duration, err error) bool {
	if !errors.Is(err, errPauseExceeded) {
		if err == nil {
			*b = pauseBackoff{}
		}
		return false
	}
	b.tries++
	b.until = now.Add(timing.Backoff{Min: minBackoff, Max: maxBackoff}.At(b.tries - 1))
	b.maxPause = longest
	b.err = err
	return b.tries%resyncAfter == 0
}
