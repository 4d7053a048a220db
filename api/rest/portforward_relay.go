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

// errRelayBroken is wrapped by the error that relayConn returns if the WebSocket closes before both directions reach EOF.
var errRelayBroken = errors.New("the connection was lost or reset by the remote end")

// errLocalBroken is the cancellation cause of a relay whose local connection failed.
var errLocalBroken = errors.New("the local connection was lost")

// A halfCloser is a connection that supports half-close, such as a *net.TCPConn.
type halfCloser interface {
	io.ReadWriteCloser
	CloseWrite() error
}

// A relay carries one TCP connection over a WebSocket. The protocol is symmetric:
//
//   - A binary message carries data.
//   - An empty binary message means EOF. The other direction stays open.
//   - A text message is a keep-alive, which stops proxies from closing an idle connection.
//
// The WebSocket is closed when both directions reach EOF. If it closes earlier, the TCP connection is reset so that a truncated stream does
// not look complete.
type relay struct {
	ctx    context.Context // cancelled if socket or conn fails
	abort  context.CancelCauseFunc
	socket *websocket.Conn
	conn   halfCloser

	mu    sync.Mutex // guards ended, and is held while a keep-alive message is sent
	ended bool       // conn has reached EOF; no message may follow the EOF message
}

// relayConn copies between socket and conn until both directions reach EOF, and then closes both. If either fails or ctx is done, it resets
// both. It returns nil if conn failed, because conn's peer already knows of the failure.
func relayConn(ctx context.Context, socket *websocket.Conn, conn halfCloser) error {
	r := &relay{socket: socket, conn: conn}
	r.ctx, r.abort = context.WithCancelCause(ctx)
	defer r.abort(nil)
	socket.SetReadLimit(-1) // messages are streamed, not buffered
	wasReset := make(chan struct{})
	stop := context.AfterFunc(r.ctx, func() {
		resetConn(conn)
		_ = socket.CloseNow()
		close(wasReset)
	})
	go r.pulse() // exits when r.ctx is done
	var sending sync.WaitGroup
	sending.Go(r.send)
	r.receive()
	sending.Wait()
	if stop() {
		_, _ = conn.Close(), socket.Close(websocket.StatusNormalClosure, "") // all data has been written
		return nil
	}
	<-wasReset
	if err := context.Cause(r.ctx); !errors.Is(err, errLocalBroken) {
		return err
	}
	return nil
}

// send copies from the connection to the WebSocket, and then sends EOF.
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

// write sends a message and reports whether it succeeded.
func (r *relay) write(kind websocket.MessageType, message []byte) bool {
	err := r.socket.Write(r.ctx, kind, message)
	if err != nil {
		r.abort(fmt.Errorf("%w: %w", errRelayBroken, err))
	}
	return err == nil
}

// receive copies from the WebSocket to the connection until the peer sends EOF.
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
			go r.watch() // exits when the WebSocket closes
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

// watch detects a peer that disconnects after sending EOF, while the local direction is still open but idle.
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

// pulse sends keep-alive messages until this end sends EOF. A later keep-alive could reach a closed socket and cause a reset, which could
// discard the last bytes in the other direction.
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

// resetConn closes conn so that the peer sees a reset instead of EOF. It does not block.
func resetConn(conn io.Closer) {
	switch c := conn.(type) {
	case interface {
		SetDeadline(time.Time) error
		Reset() error
	}: // a stream to another node
		_ = c.SetDeadline(time.Unix(1, 0))
		go func() { _ = c.Reset() }() // Reset waits for the remote node, which may be unreachable
		return
	case interface{ SetLinger(sec int) error }:
		_ = c.SetLinger(0)
	}
	_ = conn.Close()
}
