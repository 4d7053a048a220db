package rest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/coder/websocket"
)

const (
	relayBufferSize = 32 << 10         // bytes in one message
	relayKeepAlive  = 15 * time.Second // the time between keep-alive messages
)

// errRelayBroken is wrapped by the error of relayConn if the WebSocket has ended before both directions did.
var errRelayBroken = errors.New("the connection was lost or reset by the remote end")

// errLocalBroken is the cause of a relay whose own connection has broken.
var errLocalBroken = errors.New("the local connection was lost")

// A halfCloser is a connection whose directions end one by one. A *net.TCPConn is one.
type halfCloser interface {
	io.ReadWriteCloser
	CloseWrite() error
}

// A relay carries one TCP connection over a WebSocket. Both ends do the same:
//
//   - A binary message has bytes of the connection.
//   - An empty binary message says that its sender has no more. The other direction goes on.
//   - A text message means nothing. It keeps proxies from closing a connection that is idle.
//
// The WebSocket is closed when both directions have ended. If it ends earlier, the connection is reset, so that nobody takes a part of
// the bytes for all.
type relay struct {
	ctx    context.Context // ends if either breaks
	abort  context.CancelCauseFunc
	socket *websocket.Conn
	conn   halfCloser

	mu    sync.Mutex // guards ended, and is held while a keep-alive message is sent
	ended bool       // conn has no more to send; nothing may follow the message that says so
}

// relayConn copies between socket and conn until both directions have ended, and closes both. If one of them breaks or ctx ends, it resets
// both. It returns nil if conn is the one that broke, which its other end knows.
func relayConn(ctx context.Context, socket *websocket.Conn, conn halfCloser) error {
	r := &relay{socket: socket, conn: conn}
	r.ctx, r.abort = context.WithCancelCause(ctx)
	defer r.abort(nil)
	socket.SetReadLimit(-1) // messages are not kept
	wasReset := make(chan struct{})
	stop := context.AfterFunc(r.ctx, func() {
		resetConn(conn)
		_ = socket.CloseNow()
		close(wasReset)
	})
	go r.pulse() // it ends with r.ctx
	var sending sync.WaitGroup
	sending.Go(r.send)
	r.receive()
	sending.Wait()
	if stop() {
		_, _ = conn.Close(), socket.Close(websocket.StatusNormalClosure, "") // all bytes are on their way
		return nil
	}
	<-wasReset
	if err := context.Cause(r.ctx); !errors.Is(err, errLocalBroken) {
		return err
	}
	return nil
}

// send copies from the connection to the WebSocket, and then says that nothing more comes.
func (r *relay) send() {
	buf := make([]byte, relayBufferSize)
	for {
		n, err := r.conn.Read(buf)
		if n > 0 && !r.write(websocket.MessageBinary, buf[:n]) {
			return
		}
		switch {
		case errors.Is(err, io.EOF):
			r.mu.Lock()
			r.ended = true
			r.mu.Unlock()
			r.write(websocket.MessageBinary, nil)
			return
		case err != nil:
			r.abort(errLocalBroken)
			return
		}
	}
}

// write sends a message, and reports whether that has worked.
func (r *relay) write(kind websocket.MessageType, message []byte) bool {
	err := r.socket.Write(r.ctx, kind, message)
	if err != nil {
		r.abort(fmt.Errorf("%w: %w", errRelayBroken, err))
	}
	return err == nil
}

// receive copies from the WebSocket to the connection, until the other end says that nothing more comes.
func (r *relay) receive() {
	buf := make([]byte, relayBufferSize)
	for {
		kind, message, err := r.socket.Reader(r.ctx)
		var n int64
		switch {
		case err != nil:
		case kind == websocket.MessageText:
			_, err = io.Copy(io.Discard, message)
		default:
			n, err = io.CopyBuffer(localWriter{r}, message, buf)
		}
		switch {
		case err != nil:
			r.abort(fmt.Errorf("%w: %w", errRelayBroken, err))
			return
		case kind == websocket.MessageBinary && n == 0:
			if r.conn.CloseWrite() != nil {
				r.abort(errLocalBroken)
			}
			go r.watch() // it ends with the WebSocket
			return
		}
	}
}

// localWriter writes to the connection of a relay, and aborts the relay if that fails.
type localWriter struct{ *relay }

func (w localWriter) Write(b []byte) (int, error) {
	n, err := w.conn.Write(b)
	if err != nil {
		w.abort(errLocalBroken)
	}
	return n, err
}

// watch notices if the other end goes away after its last byte, while this end has more to send and is silent.
func (r *relay) watch() {
	for {
		_, message, err := r.socket.Reader(r.ctx)
		if err == nil {
			_, err = io.Copy(io.Discard, message)
		}
		if err == nil {
			continue
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		if !r.ended {
			r.abort(fmt.Errorf("%w: %w", errRelayBroken, err))
		}
		return
	}
}

// pulse sends keep-alive messages for as long as bytes may follow. One that arrived at a closed socket would cause a reset, in which
// the last bytes of the other direction could be lost.
func (r *relay) pulse() {
	tick := time.NewTicker(relayKeepAlive)
	defer tick.Stop()
	for goOn := true; goOn; {
		select {
		case <-r.ctx.Done():
			return
		case <-tick.C:
		}
		r.mu.Lock()
		goOn = !r.ended && r.write(websocket.MessageText, nil)
		r.mu.Unlock()
	}
}

// resetConn closes conn so that its other end sees a reset, and not an orderly end. It does not block.
func resetConn(conn io.Closer) {
	switch c := conn.(type) {
	case interface {
		SetDeadline(time.Time) error
		Reset() error
	}: // a stream to another node
		_ = c.SetDeadline(time.Unix(1, 0))
		go func() { _ = c.Reset() }() // waits for that node, which may be cut off
		return
	case interface{ SetLinger(sec int) error }:
		_ = c.SetLinger(0)
	}
	_ = conn.Close()
}
