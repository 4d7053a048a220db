package copies

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/carry/tree"
)

// mostInPause is how much is kept in memory of what is found while containers stand still.
const mostInPause = 256 << 20

// hold finds the last changes while the containers that write to the volumes stand still. What it returns has to be sent, also
// after an error.
func (l *load) hold(ctx context.Context, longest time.Duration) (found [][]tree.Step, at time.Time, pause time.Duration, err error) {
	resume := func() (time.Duration, error) { return 0, nil }
	if l.cfg.Freezer != nil {
		if resume, err = l.cfg.Freezer.Freeze(ctx, l.names, longest); err != nil {
			return nil, at, 0, fmt.Errorf("the containers that write to %s cannot be held: %w", strings.Join(l.names, ", "), err)
		}
	}
	at = l.moment(time.Now())
	found, err = l.lastRound(ctx, longest)
	pause, fault := resume()
	if fault != nil && err == nil {
		err = fmt.Errorf("the containers that write to %s did not stand still: %w", strings.Join(l.names, ", "), fault)
	}
	return found, at, pause, err
}

// errLate is the kind of error of a last round that would have taken too much time or memory.
var errLate = errors.New("the last changes were not found in time")

// lastRound finds changes while nobody writes.
func (l *load) lastRound(ctx context.Context, longest time.Duration) ([][]tree.Step, error) {
	found, size, end := make([][]tree.Step, len(l.sources)), 0, time.Now().Add(longest)
	for i, s := range l.sources {
		s.Progress = func(tree.Round) error {
			switch {
			case time.Now().After(end):
				return fmt.Errorf("%w: containers may stand still for %s, and %s needs more (--max-pause)", errLate, longest, strings.Join(l.names, ", "))
			case size > mostInPause:
				return fmt.Errorf("%w: more than %s of %s changed within a moment", errLate, api.Bytes(mostInPause), strings.Join(l.names, ", "))
			}
			return ctx.Err()
		}
		_, err := s.Round(true, func(step tree.Step) error {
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

// After a last round that was too late, the next one waits, since containers stand still in vain each time.
const (
	latePause    = time.Minute // after the first; it doubles with each further one
	latePauseMax = time.Hour
	lateMost     = 5 // in a row, before the copies begin anew
)

// late remembers last rounds that were too late.
type late struct {
	tries   int
	until   time.Time
	longest time.Duration // that was too short
	err     error
}

// why returns the last error if it is too early to try again. A longer pause than before is tried at once.
func (l *late) why(now time.Time, longest time.Duration) error {
	if longest > l.longest || !now.Before(l.until) {
		return nil
	}
	return l.err
}

// note notes how a last round has ended. It reports whether the copies should begin anew.
func (l *late) note(now time.Time, longest time.Duration, err error) bool {
	if !errors.Is(err, errLate) {
		if err == nil {
			*l = late{}
		}
		return false
	}
	l.tries++
	l.until, l.longest, l.err = now.Add(min(latePause<<min(l.tries-1, 10), latePauseMax)), longest, err
	return l.tries%lateMost == 0
}
