package rpc

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/runtime"
)

// Limits of one call.
const (
	maxElements   = 1 << 17          // JSON elements in a frame, which may list every slot of a job
	Timeout       = 2 * time.Second  // for the first response, and between two responses
	followTimeout = 15 * time.Second // replaces Timeout while logs flow or are followed, or a copy is verified: a busy machine is not dead
)

// WriteTime is how long a node waits for a slow disk before it responds. Commands wait 30 s for the response.
const WriteTime = 25 * time.Second

var responseLimits = wire.Limits{Bytes: wire.MaxFrame, Elements: maxElements}

// AsError converts err to an error that can be sent to other nodes. It returns nil for nil.
func AsError(err error) *api.Error {
	var known *api.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &known):
		return known
	case errors.Is(err, runtime.ErrNotFound): // not there yet, or not any more, which is no fault
		return api.Errorf(api.TaskNotFound, "%v", err)
	}
	return api.Errorf(api.Internal, "%v", err)
}

// unreachable returns the error for a call to a node that has failed with err on the way there or back.
func (e *Endpoint) unreachable(to api.NodeID, err error) error {
	return api.Errorf(api.NodeUnreachable, "node %s cannot be reached: %v", e.cfg.NameOf(to), err)
}

// A call is one request to another node.
type call struct {
	to          api.NodeID
	protocol    protocol.ID
	request     request
	first, next time.Duration // how long the first response may take, and each later one
}

// call sends a request, and passes each frame that comes back to take, until take fails or says that the frame was the last.
func (e *Endpoint) call(ctx context.Context, c call, take func(frame []byte) (last bool, err error)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	timeout := time.AfterFunc(c.first, cancel)
	defer timeout.Stop()
	if c.protocol != logsProtocol {
		defer time.AfterFunc(c.first+streamTimeout, cancel).Stop()
	}
	s, release, err := e.openCall(ctx, c.to, c.protocol)
	if api.CodeOf(err) == api.TooMany {
		return err
	} else if err != nil {
		return e.unreachable(c.to, err)
	}
	defer release()
	defer context.AfterFunc(ctx, func() { _ = s.Reset() })()
	defer func() { _ = s.Reset() }()
	if err := s.Send(c.request); err != nil {
		return e.unreachable(c.to, err)
	}
	for total := 0; ; {
		frame, err := s.Next()
		timeout.Stop() // the time that take needs does not count
		if err != nil {
			return e.unreachable(c.to, err)
		}
		total += len(frame)
		if total > maxResponseBytes && c.protocol != logsProtocol {
			return e.unreachable(c.to, fmt.Errorf("the response exceeds %d bytes", maxResponseBytes))
		}
		if last, err := take(frame); err != nil || last {
			return err
		}
		timeout.Reset(c.next)
	}
}
