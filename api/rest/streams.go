package rest

import (
	"context"
	"net/http"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// maxStreams is how many streams of logs, events and commands a node has at most. Each costs it a connection
// and a few goroutines.
const maxStreams = 4096

// endGrace is how long a stream that has to end can take to write its last line.
const endGrace = time.Second

// beginStream counts a new stream, which has to end when ctx does. The caller must call end when it
// has ended. beginStream fails with TooMany if there are too many streams.
func (s *Server) beginStream(r *http.Request, rc *http.ResponseController) (ctx context.Context, end func(), err error) {
	if s.open.Add(1) > s.cfg.MaxStreams {
		s.open.Add(-1)
		e := api.Errorf(api.TooMany, "this node has reached its limit of %d open streams", s.cfg.MaxStreams).
			WithHint("close some streams, or use another node")
		e.RetryAfter = time.Second
		return nil, nil, e
	}
	ctx, cancel := context.WithCancel(r.Context())
	stopShutdown := context.AfterFunc(s.streams, cancel)
	// A write that waits for a slow reader does not notice that ctx has ended, so it needs a
	// deadline.
	stopDeadline := context.AfterFunc(ctx, func() { _ = rc.SetWriteDeadline(time.Now().Add(endGrace)) })
	return ctx, func() {
		stopDeadline()
		stopShutdown()
		cancel()
		s.open.Add(-1)
	}, nil
}
