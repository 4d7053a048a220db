package replicate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
	"github.com/exitae337/orchestergo/runtime"
)

// maxPauseBytes is how much is kept in memory of what is found while containers stand still.
const maxPauseBytes = 256 << 20

// finalPass finds the last changes while the containers that write to the volumes stand still. What it returns has to be sent, also
// after an error.
func (l *volumeGroup) finalPass(ctx context.Context, u Update, watched watchers) (found [][]dirsync.Step, at time.Time, pause time.Duration, err error) {
	frozen, err := l.freeze(ctx, u.MaxPause)
	if err != nil {
		return nil, at, 0, fmt.Errorf("the containers that write to %s cannot be held: %w", strings.Join(l.names, ", "), err)
	}
	at = l.nextSnapshotTime()
	if u.Last {
		err = l.lastRound(ctx)
	} else {
		found, err = l.pausedRound(ctx, u.MaxPause, watched, frozen)
	}
	pause, fault := frozen.Resume()
	if fault != nil && err == nil {
		err = fmt.Errorf("the containers that write to %s did not stand still: %w", strings.Join(l.names, ", "), fault)
	}
	return found, at, pause, err
}

// freeze holds the containers that write to the volumes. Processes is nil unless the Freezer can name them.
func (l *volumeGroup) freeze(ctx context.Context, longest time.Duration) (frozen runtime.Frozen, err error) {
	switch f := l.cfg.Freezer.(type) {
	case nil:
		frozen.Resume = func() (time.Duration, error) { return 0, nil }
	case runtime.ProcessFreezer:
		return f.FreezeProcesses(ctx, l.names, longest)
	default:
		frozen.Resume, err = f.Freeze(ctx, l.names, longest)
	}
	return frozen, err
}

// lastRound sends all that the copies lack when the tasks have stopped.
func (l *volumeGroup) lastRound(ctx context.Context) error {
	l.dirty = true // a part may be sent
	for i, s := range l.sources {
		s.Progress = func(dirsync.Round) error { return ctx.Err() }
		if _, err := s.Round(true, l.send(i)); err != nil {
			return err
		}
	}
	return nil
}

// errPauseExceeded is the kind of error of a round in a pause that would have taken too much time or memory.
var errPauseExceeded = errors.New("the last changes were not found in time")

// pausedRound finds changes while the containers stand still.
func (l *volumeGroup) pausedRound(ctx context.Context, longest time.Duration, watched watchers, frozen runtime.Frozen) ([][]dirsync.Step, error) {
	found, size, end := make([][]dirsync.Step, len(l.sources)), 0, time.Now().Add(longest)
	for i, s := range l.sources {
		report, unwatched := watched[i].report(frozen, s.Len())
		s.Progress = func(dirsync.Round) error {
			switch {
			case time.Now().After(end):
				return fmt.Errorf("%w: containers may stand still for %s, and %s needs more (--max-pause)%s",
					errPauseExceeded, longest, strings.Join(l.names, ", "), whySlow(l.names[i], s, unwatched))
			case size > maxPauseBytes:
				return fmt.Errorf("%w: more than %s of %s changed within a moment", errPauseExceeded, api.Bytes(maxPauseBytes), strings.Join(l.names, ", "))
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

// whySlow returns a clause that says why a pause is long for a volume, if that is not only because much has changed. Unwatched is
// why the kernel has not reported its changes, or nil.
func whySlow(volume string, s *dirsync.Source, unwatched error) string {
	switch {
	case s.CtimeUnreliable():
		return fmt.Sprintf(": each pause reads all files of %s, since only on ext4, XFS, btrfs and F2FS the times of a file show each write", volume)
	case unwatched != nil:
		return fmt.Sprintf(": the pause has looked at all %d names in %s, since the kernel has not reported what changed (%v)", s.Len(), volume, unwatched)
	}
	return ""
}

// After a last round that was too late, the next one waits, since containers stand still in vain each time.
const (
	minBackoff  = time.Minute // after the first; it doubles with each further one
	maxBackoff  = time.Hour
	resyncAfter = 5 // in a row, before the copies begin anew
)

// pauseBackoff remembers last rounds that were too late.
type pauseBackoff struct {
	tries    int
	until    time.Time
	maxPause time.Duration // that was too short
	err      error
}

// blocked returns the last error if it is too early to try again. A longer pause than before is tried at once.
func (l *pauseBackoff) blocked(now time.Time, longest time.Duration) error {
	if longest > l.maxPause || !now.Before(l.until) {
		return nil
	}
	return l.err
}

// record notes how a last round has ended. It reports whether the copies should begin anew.
func (l *pauseBackoff) record(now time.Time, longest time.Duration, err error) bool {
	if !errors.Is(err, errPauseExceeded) {
		if err == nil {
			*l = pauseBackoff{}
		}
		return false
	}
	l.tries++
	l.until, l.maxPause, l.err = now.Add(min(minBackoff<<min(l.tries-1, 10), maxBackoff)), longest, err
	return l.tries%resyncAfter == 0
}
