package progress

import (
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// How long a wait goes on while a move does not.
const (
	stallWait = 30 * time.Second // a node tries three times meanwhile
	staleWait = 75 * time.Second // if the move has failed before the wait began: the next try can be a minute away
)

// A stall is what a wait remembers of a move that does not get on.
type stall struct {
	earlier string    // Task.Stays when the wait began
	refused time.Time // when the task was first seen to stay
	waits   time.Time // since when it has no node to run on; zero if it has one
	why     string    // what to say after the name of the task, once lasts has reported true
}

// lasts is called at each look with the task. It reports whether the move has failed for so long that waiting is of no use. It
// never does while data are copied.
func (s *stall) lasts(now time.Time, t api.Task) bool {
	if t.State == api.Running || t.State == api.Stopping || strings.HasPrefix(t.Reason, api.CopiesData) {
		s.waits = time.Time{}
	}
	switch {
	case strings.HasPrefix(t.Reason, api.CopiesData):
	case t.Stays != "":
		patience := stallWait
		if t.Stays == s.earlier {
			patience = staleWait
		}
		if since(&s.refused, now) >= patience {
			s.why = t.Stays
		}
	case t.Reason != "" && (t.State == api.Pending || t.State == api.Failed || t.State == api.Lost):
		if since(&s.waits, now) >= stallWait {
			s.why = fmt.Sprintf("is %s: %s", t.State, t.Reason)
		}
	}
	return s.why != ""
}

// since returns how long ago first was. It sets first to now if that is zero.
func since(first *time.Time, now time.Time) time.Duration {
	if first.IsZero() {
		*first = now
	}
	return now.Sub(*first)
}
