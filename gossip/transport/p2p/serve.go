package p2p

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/gossip/wire"
)

// ErrTooManyStreams says that there are too many streams, from one peer or from all.
var ErrTooManyStreams = errors.New("too many streams at once")

// Server handles the streams that other nodes open to a host.
type Server struct {
	host      host.Host
	log       logrus.FieldLogger
	ctx       context.Context // ends with Close
	cancel    context.CancelFunc
	protocols []protocol.ID

	mu      sync.Mutex // guards closed, and calls of serving.Add
	closed  bool
	serving sync.WaitGroup
}

// Handler describes how the streams of a protocol are handled.
type Handler struct {
	Streams *StreamLimit  // limits the open streams; several handlers may share it
	Limits  wire.Limits   // of each frame
	Timeout time.Duration // of each stream; 0 for none

	// Serve handles one stream. When ctx ends, or if Serve returns an error, the stream is reset; otherwise the
	// Server closes it.
	Serve func(ctx context.Context, s *Stream) error

	// Refusal is the response to a stream that exceeds the limit Streams. If it is nil, such streams are reset.
	// RefusalStreams limits the streams on which it is being sent.
	Refusal        any
	RefusalStreams *StreamLimit
}

// NewServer returns a server without handlers. The caller must close it.
func NewServer(h host.Host, log logrus.FieldLogger) *Server {
	s := &Server{host: h, log: log}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Handle registers the handler of a protocol. It must not be called during or after Close.
func (s *Server) Handle(id protocol.ID, h Handler) {
	s.protocols = append(s.protocols, id)
	s.host.SetStreamHandler(id, func(raw network.Stream) {
		if !s.startServing() {
			_ = raw.Reset()
			return
		}
		defer s.serving.Done()
		s.serve(NewStream(raw, h.Limits), h)
	})
}

// startServing counts a stream for which Close must wait. It returns false after Close.
func (s *Server) startServing() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.serving.Add(1)
	}
	return !s.closed
}

// serve handles one stream.
func (s *Server) serve(st *Stream, h Handler) {
	from := st.Conn().RemotePeer()
	log := s.log.WithFields(logrus.Fields{"peer": from, "protocol": st.Protocol()})
	ctx, cancel := s.ctx, func() {}
	if h.Timeout > 0 {
		ctx, cancel = context.WithTimeout(ctx, h.Timeout)
	}
	defer cancel()
	end := st.Bind(ctx)
	err := h.handle(ctx, st, log)
	if errors.Is(err, ErrTooManyStreams) && h.Refusal != nil && h.RefusalStreams.Acquire(from) {
		st.SendAndReset(h.Refusal)
		h.RefusalStreams.Release(from)
	}
	end(&err)
	if err != nil {
		log.WithError(err).Debug("a stream from another node failed")
	}
}

// handle calls h.Serve, or returns ErrTooManyStreams if the stream exceeds h.Streams. It turns a panic into an
// error.
func (h Handler) handle(ctx context.Context, st *Stream, log logrus.FieldLogger) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v", p)
			log.WithError(err).WithField("stack", string(debug.Stack())).Error("the handler of a stream panicked")
		}
	}()
	from := st.Conn().RemotePeer()
	if !h.Streams.Acquire(from) {
		return ErrTooManyStreams
	}
	defer h.Streams.Release(from)
	return h.Serve(ctx, st)
}

// Close ends the context of all streams, and waits for their handlers.
func (s *Server) Close() {
	for _, id := range s.protocols {
		s.host.RemoveStreamHandler(id)
	}
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.cancel()
	s.serving.Wait()
}
