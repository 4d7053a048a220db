package rpc

import (
	"context"
	"io"

	"github.com/libp2p/go-libp2p/core/network"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

// ReadRequest reads a request as the node that serves it does. The result encodes to the frame that would pass it on.
func (e *Endpoint) ReadRequest(r io.Reader) (any, error) {
	return e.readRequest(p2p.NewStream(reader{what: r}, responseLimits))
}

// reader is a stream that delivers the contents of what, and then ends.
type reader struct {
	network.Stream
	what io.Reader
}

func (r reader) Read(b []byte) (int, error) { return r.what.Read(b) }

// Protocol returns the protocol on which the operation is called.
func (op Op[Req, Resp]) Protocol() string { return string(op.protocol) }

// Request returns what is encoded for a request.
func (op Op[Req, Resp]) Request(req Req) any { return request{op.name, req} }

// Response returns what is encoded for a response.
func (op Op[Req, Resp]) Response(resp Resp, err *api.Error, last bool) any {
	return response{responseHead{Error: err, Last: last}, resp}
}

// ReadResponse decodes a response as the caller does. The result encodes to the frame that would pass it on.
func (op Op[Req, Resp]) ReadResponse(frame []byte) (any, error) {
	head, resp, err := decodeResponse[Resp](frame)
	if logs, ok := any(&resp).(*LogsResponse); ok {
		logs.Last = false // head has it
	}
	return response{head, resp}, err
}

// Dispatch serves a request that ReadRequest has returned, and returns the error that the caller would get.
func (e *Endpoint) Dispatch(ctx context.Context, req any) *api.Error {
	_, err := e.dispatch(ctx, "", req.(request).op, req.(request).body, nil)
	return err
}
