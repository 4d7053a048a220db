package rest

import (
	"context"
	"net/http"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// maxStreams is the default for Config.MaxStreams. Each stream uses a connection and a few goroutines.
const maxStreams = 4096

// endGrace is the time that a cancelled stream has to write its last line.
const endGrace = time.Second

// beginStream registers a stream, or fails with TooMany at the limit. The stream must stop when ctx is done. The caller must call end when
// the stream finishes.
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
	// Cancelling ctx does not interrupt a write that is blocked on a slow reader, so set a deadline.
	stopDeadline := context.AfterFunc(ctx, func() { _ = rc.SetWriteDeadline(time.Now().Add(endGrace)) })
	return ctx, func() {
		stopDeadline()
		stopShutdown()
		cancel()
		s.open.Add(-1)
	}, nil
}
