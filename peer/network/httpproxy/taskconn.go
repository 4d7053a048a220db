package httpproxy

import (
	"bytes"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"time"
)

// lingerTime is how long the error of a write to a task is held back, for an answer that the task has sent before it closed.
const lingerTime = time.Second

// A streamConn is a stream as a net.Conn, for users that need neither the addresses nor the deadlines.
type streamConn struct{ io.ReadWriteCloser }

func (streamConn) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (streamConn) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (streamConn) SetDeadline(time.Time) error      { return nil }
func (streamConn) SetReadDeadline(time.Time) error  { return nil }
func (streamConn) SetWriteDeadline(time.Time) error { return nil }

// A taskConn is a connection to a task, for an http.Transport.
type taskConn struct {
	streamConn
	of     *backend
	closed chan struct{}

	// These are for HTTP/1, with its one request at a time.
	requests atomic.Int64 // that it was chosen for
	wrote    atomic.Bool  // some of the latest has been sent
	kept     atomic.Bool  // nothing has come since an answer that left it open
	midBody  atomic.Bool  // the last read has not ended with an empty line, as a header does
}

func (c *taskConn) Read(p []byte) (int, error) {
	n, err := c.ReadWriteCloser.Read(p)
	if n > 0 {
		c.kept.Store(false)
		c.midBody.Store(!mayEndHeader(p[:n]))
	} else if errors.Is(err, io.EOF) && c.kept.Load() && !c.isClosed() {
		c.of.reuse.noteClosed()
	}
	return n, err
}

func mayEndHeader(p []byte) bool {
	return len(p) < 3 || bytes.HasSuffix(p, []byte("\n\r\n")) || bytes.HasSuffix(p, []byte("\n\n"))
}

// Write delays its error, which would make the transport drop an early answer, such as a 413 to an upload.
func (c *taskConn) Write(p []byte) (int, error) {
	n, err := c.ReadWriteCloser.Write(p)
	if n > 0 {
		c.wrote.Store(true)
	}
	if err != nil && !c.of.key.h2c {
		select {
		case <-c.closed:
		case <-time.After(lingerTime):
		}
	}
	return n, err
}

func (c *taskConn) isClosed() bool {
	select {
	case <-c.closed:
		return true
	default:
		return false
	}
}

func (c *taskConn) Close() error {
	c.of.mu.Lock()
	if !c.isClosed() {
		close(c.closed)
	}
	delete(c.of.conns, c)
	c.of.mu.Unlock()
	return c.ReadWriteCloser.Close()
}

func (c *taskConn) CloseWrite() error { return closeWrite(c.ReadWriteCloser) }

// closeWrite ends the writing to c if that can be done by itself, and else closes it.
func closeWrite(c io.Closer) error {
	if half, ok := c.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return c.Close()
}

// abort closes c without waiting for the other side.
func abort(c *taskConn) {
	_ = reset(c.ReadWriteCloser) // it may be closed already
	_ = c.Close()
}

// reset resets c if it is a stream of the tunnel.
func reset(c io.Closer) error {
	if s, ok := c.(interface{ Reset() error }); ok {
		return s.Reset()
	}
	return nil
}
