package balancer

import (
	"errors"
	"io"
	"sync"
	"time"
)

// promptClose is the time after a client's first bytes within which an orderly end counts as an answer. It is all that a log sink ever
// says. A later end may be that of a server that hangs, and whose client has given up.
const promptClose = 250 * time.Millisecond

// A Stream tells a [Use] what happens on a TCP connection whose protocol is not known. Its methods get nil when one side sends its first
// bytes, io.EOF when that side ends in order, and any other error when it breaks. They are safe for concurrent use.
type Stream struct {
	use   *Use
	began time.Time

	mu        sync.Mutex
	askedAt   time.Time // when the client first sent or ended; zero before that
	clientEnd error     // nil while the client may send more
	settled   bool      // the task has sent or ended
}

// Stream returns the Stream for u, whose connection has just been made.
func (u *Use) Stream() *Stream {
	if u.of.snapshot().speaksFirst {
		u.Ask()
	}
	return &Stream{use: u, began: time.Now()}
}

// FromClient notes what has come from the client. Its end asks too, since it may have waited for a greeting.
func (s *Stream) FromClient(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clientEnd = err
	if s.askedAt.IsZero() {
		s.askedAt = time.Now()
	}
	if !s.settled && !isBroken(err) { // the health checks of load balancers connect and reset
		s.use.Ask()
	}
}

// FromTask notes what has come from the task.
func (s *Stream) FromTask(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.settled {
		return
	}
	s.settled = true
	wasIdle := s.askedAt.IsZero() && time.Since(s.began) >= promptClose
	switch {
	case err == nil:
		s.use.of.setSpeaksFirst(s.askedAt.IsZero())
		s.use.Answer()
	case isBroken(s.clientEnd): // which has broken the task's side too
	case wasIdle:
	case isBroken(err), s.clientEnd == nil: // it has turned the client away, perhaps before that could ask
		s.use.Ask()
		s.use.Fail()
	case time.Since(s.askedAt) < promptClose:
		s.use.Answer()
	}
}

func isBroken(err error) bool { return err != nil && !errors.Is(err, io.EOF) }

func (b *Backend) setSpeaksFirst(first bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.speaksFirst = first
}
