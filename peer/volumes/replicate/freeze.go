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

// finalPass takes a consistent snapshot: it freezes the containers that write to the volumes, reads the last changes, and
// resumes the containers. The caller must send the changes in the result even after an error, because they will not be
// read again.
func (g *volumeGroup) finalPass(ctx context.Context, request Update, watched watchers) (passResult, error) {
	volumes := strings.Join(g.names, ", ")
	frozen, err := g.freeze(ctx, request.MaxPause)
	if err != nil {
		return passResult{}, fmt.Errorf("cannot pause the containers that write to volume %s: %w", volumes, err)
	}

	result := passResult{snapshotTime: g.nextSnapshotTime()}
	var roundErr error
	if request.TasksStopped { // the tasks have stopped, so the steps are sent without buffering
		roundErr = g.lastRound(ctx)
	} else {
		result.steps, roundErr = g.pausedRound(ctx, request.MaxPause, watched, frozen)
	}

	pause, resumeErr := frozen.Resume()
	result.pause = pause
	if roundErr != nil {
		return result, roundErr
	}
	if resumeErr != nil {
		return result, fmt.Errorf("the containers that write to volume %s did not stay paused: %w", volumes, resumeErr)
	}
	return result, nil
}

// passResult is the outcome of a final pass.
type passResult struct {
	steps        [][]dirsync.Step // the buffered steps of each volume
	snapshotTime time.Time
	pause        time.Duration // how long the containers were frozen
}

// freeze freezes the containers that write to the volumes, for at most maxPause.
// The result has a Processes function only if the Freezer can list processes.
func (g *volumeGroup) freeze(ctx context.Context, maxPause time.Duration) (runtime.Frozen, error) {
	if g.cfg.Freezer == nil {
		noop := func() (time.Duration, error) { return 0, nil }
		return runtime.Frozen{Resume: noop}, nil
	}
	if freezer, ok := g.cfg.Freezer.(runtime.ProcessFreezer); ok {
		return freezer.FreezeProcesses(ctx, g.names, maxPause)
	}

	resume, err := g.cfg.Freezer.Freeze(ctx, g.names, maxPause)
	return runtime.Frozen{Resume: resume}, err
}

// lastRound sends everything that the copies lack, after the tasks have stopped.
func (g *volumeGroup) lastRound(ctx context.Context) error {
	g.dirty = true // even a round that fails may have sent steps
	for i, source := range g.sources {
		source.Progress = func(dirsync.Round) error { return ctx.Err() }
		if _, err := source.Round(writersStopped, g.stepSender(i)); err != nil {
			return err
		}
	}
	return nil
}

// errPauseExceeded is wrapped by the error of a paused round that would have taken too much time or memory.
var errPauseExceeded = errors.New("cannot finish the snapshot while containers are paused")

// pausedRound reads the changes of each volume into memory while the containers are frozen.
// It fails with errPauseExceeded if that takes longer than maxPause, or more than maxPauseBytes.
func (g *volumeGroup) pausedRound(
	ctx context.Context, maxPause time.Duration, watched watchers, frozen runtime.Frozen,
) ([][]dirsync.Step, error) {
	steps := make([][]dirsync.Step, len(g.sources))
	bufferedBytes := 0
	deadline := time.Now().Add(maxPause)
	volumes := strings.Join(g.names, ", ")

	for i, source := range g.sources {
		// A watch error is not fatal: without a report, the round walks the whole volume.
		report, watchErr := watched[i].report(frozen, source.Len())

		source.Progress = func(dirsync.Round) error {
			if time.Now().After(deadline) {
				return fmt.Errorf("%w: containers may be paused for at most %s, but volume %s needs longer (--max-pause)%s",
					errPauseExceeded, maxPause, volumes, slowPauseHint(g.names[i], source, watchErr))
			}
			if bufferedBytes > maxPauseBytes {
				return fmt.Errorf("%w: more than %s of data in volume %s changed at once",
					errPauseExceeded, api.Bytes(maxPauseBytes), volumes)
			}
			return ctx.Err()
		}

		bufferStep := func(step dirsync.Step) error {
			step.Data = bytes.Clone(step.Data)
			steps[i] = append(steps[i], step)
			bufferedBytes += len(step.Data)
			return nil
		}
		if _, err := source.PausedRound(report, bufferStep); err != nil {
			return steps, err
		}
	}
	return steps, nil
}

// slowPauseHint explains a long pause, as a suffix for an error message. It returns "" if there is no special cause.
func slowPauseHint(volume string, source *dirsync.Source, watchErr error) string {
	if source.CtimeUnreliable() {
		return fmt.Sprintf(": every pause must read all files of %s, because file timestamps are reliable only on ext4, "+
			"XFS, btrfs and F2FS", volume)
	}
	if watchErr != nil {
		return fmt.Sprintf(": all %d files in volume %s had to be checked during the pause, "+
			"because the kernel did not report which had changed (%v)",
			source.Len(), volume, watchErr)
	}
	return ""
}

// After a paused round has run out of time or memory, updates back off, since each attempt freezes the containers in vain.
const (
	minBackoff  = time.Minute // the wait after the first failure; it doubles with each further one
	maxBackoff  = time.Hour
	resyncAfter = 5 // after so many consecutive failures the copies are reconnected, which discards their pending deltas
)

// pauseBackoff delays the updates of a volume group after paused rounds have failed with errPauseExceeded.
type pauseBackoff struct {
	tries    int
	until    time.Time
	maxPause time.Duration // the limit that the last failed round had
	err      error
}

// checkRetryDue returns the last error if it is too early to try again, or nil.
func (b *pauseBackoff) checkRetryDue(now time.Time, maxPause time.Duration) error {
	if maxPause > b.maxPause {
		return nil // a higher limit is tried at once
	}
	if now.Before(b.until) {
		return b.err
	}
	return nil
}

// record notes the result of an attempt to take a snapshot while containers are paused. If the attempt exceeded its
// limits, the next one is delayed. After every resyncAfter such failures it returns true, and the caller should reconnect
// the copies.
func (b *pauseBackoff) record(now time.Time, maxPause time.Duration, err error) bool {
	if err == nil {
		*b = pauseBackoff{}
		return false
	}
	if !errors.Is(err, errPauseExceeded) {
		return false
	}

	delays := timing.Backoff{Min: minBackoff, Max: maxBackoff}
	b.until = now.Add(delays.At(b.tries))
	b.maxPause = maxPause
	b.err = err
	b.tries++
	return b.tries%resyncAfter == 0
}
