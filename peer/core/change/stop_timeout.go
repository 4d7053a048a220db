package change

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// withStopTimeout returns ch, a stop or a restart, so that the version that it writes has the stop timeout of its options.
func withStopTimeout(ch Change) Change {
	if ch.Options.StopTimeout == nil {
		return ch
	}
	plain := ch.next
	ch.next = func(e *Editor, ch Change, old *record.Job, now time.Time) (*record.Job, error) {
		next, err := plain(e, ch, old, now)
		if err != nil || next == nil {
			return nil, err
		}

		if node := e.memberWithout(api.FormatFive, now); node != "" {
			return nil, api.Errorf(api.NewerRelease, "cannot override the stop timeout: node %s runs an older version of orch", node).
				WithHint("omit -t, or upgrade that node")
		}
		next.StopTimeout = ch.Options.StopTimeout
		return next, nil
	}
	return ch
}
