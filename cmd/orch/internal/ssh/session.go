package ssh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-yamux/v5"
)

// A session carries many connections over the standard streams of one ssh, so that a command logs in once: sshd turns away
// clients that log in many times at once, and a key may need a touch for each login. The server writes greeting, and then both
// speak yamux. Each stream begins with a line from the server, which is empty if it has connected, and otherwise says why not.

// maxRefusal is how many bytes the first line of a stream may have.
const maxRefusal = 4 << 10

// A Dialer makes connections through a program on another machine, which calls [Serve]. It logs in at the first call of Dial, and
// again if the session has broken. It is safe for concurrent use.
type Dialer struct {
	life   context.Context // ends with Close, and with it a login that is under way
	cancel context.CancelFunc

	turn    chan struct{} // held while the following are used; unlike a mutex, a caller can stop waiting for it
	login   login
	session *yamux.Session
	ssh     *process // that of session
}

// NewDialer returns a Dialer that runs script, which is one line without ', \ and !, on t. The caller has to close it.
func NewDialer(t Target, script string) *Dialer {
	life, cancel := context.WithCancel(context.Background())
	return &Dialer{login: login{target: t, script: script}, life: life, cancel: cancel, turn: make(chan struct{}, 1)}
}

// SetHasFallback makes d give up sooner on a host that does not answer, if another can be tried. Call it before Dial.
func (d *Dialer) SetHasFallback(hasFallback bool) { d.login.hasFallback = hasFallback }

// Dial returns a connection to what the program on the other machine dials. The connection outlives ctx. If the program cannot be
// started, the error wraps [ErrConnection], or else the *exec.ExitError of the script.
func (d *Dialer) Dial(ctx context.Context) (net.Conn, error) {
	session, err := d.open(ctx)
	if err != nil {
		return nil, err
	}
	conn, err := session.Open(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConnection, err)
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.SetReadDeadline(time.Now()) }) // the read below reports it
	refusal, err := readLine(conn)
	switch {
	case !stop():
		err = ctx.Err()
	case err != nil:
		err = fmt.Errorf("%w: %w", ErrConnection, err)
	case refusal != "":
		err = errors.New(refusal)
	default:
		return conn, nil
	}
	_ = conn.Close() // nothing was sent
	return nil, err
}

// Close ends the session with all its connections.
func (d *Dialer) Close() {
	d.cancel()
	d.turn <- struct{}{}
	defer func() { <-d.turn }()
	d.closeSession()
}

func (d *Dialer) closeSession() {
	if d.session != nil {
		_ = d.session.Close() // it only closes pipes
		d.ssh.end()
		d.session = nil
	}
}

// open returns the session, and logs in if there is none.
func (d *Dialer) open(ctx context.Context) (*yamux.Session, error) {
	select {
	case d.turn <- struct{}{}:
		defer func() { <-d.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if d.session != nil && !d.session.IsClosed() {
		return d.session, nil
	}
	d.closeSession()
	if err := d.life.Err(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(d.life, cancel)()
	p, err := d.login.start(ctx)
	if err != nil {
		return nil, err
	}
	d.session, err = yamux.Client(p, sessionConfig(), nil)
	if err != nil {
		p.end()
		return nil, err
	}
	d.ssh = p
	return d.session, nil
}

// readLine reads one line from r and nothing after it, and returns it without its end.
func readLine(r io.Reader) (string, error) {
	var line []byte
	for b := make([]byte, 1); len(line) < maxRefusal; line = append(line, b[0]) {
		if _, err := io.ReadFull(r, b); err != nil || b[0] == '\n' {
			return string(line), err
		}
	}
	return string(line), nil
}

// Serve is the other end of a [Dialer], on the standard streams of its program. It joins each connection of the Dialer with one from
// dial, and returns nil when the session or ctx has ended.
func Serve(ctx context.Context, in io.Reader, out io.Writer, dial func(context.Context) (net.Conn, error)) error {
	if _, err := io.WriteString(out, greeting); err != nil {
		return err
	}
	r, w := io.Pipe() // closing the session has to end its read, which closing a standard input does not
	go func() { _, err := io.Copy(w, in); w.CloseWithError(err) }()
	session, err := yamux.Server(&stdio{Reader: r, Writer: out, closers: []io.Closer{r}}, sessionConfig(), nil)
	if err != nil {
		return err
	}
	var streams sync.WaitGroup
	defer streams.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = session.Close() }) // it only closes a pipe
	for ctx.Err() == nil {
		if stream, err := session.AcceptStream(); err == nil {
			streams.Go(func() { join(ctx, stream, dial) })
		} else {
			cancel()
		}
	}
	return nil
}

// join copies between stream and a connection from dial, until either ends. Each side sees a failure as the end of its connection.
func join(ctx context.Context, stream net.Conn, dial func(context.Context) (net.Conn, error)) {
	defer stream.Close()
	conn, err := dial(ctx)
	if err != nil {
		fmt.Fprintln(stream, strings.ReplaceAll(err.Error(), "\n", "; "))
		return
	}
	defer conn.Close()
	fmt.Fprintln(stream)
	go func() { _, _ = io.Copy(conn, stream); _ = conn.Close() }()
	_, _ = io.Copy(stream, conn)
}

// sessionConfig leaves it to ssh to notice a dead connection.
func sessionConfig() *yamux.Config {
	c := yamux.DefaultConfig()
	c.EnableKeepAlive, c.LogOutput = false, io.Discard
	return c
}

// A stdio is a pair of standard streams as the connection that yamux wants. It has no deadlines.
type stdio struct {
	io.Reader
	io.Writer
	closers []io.Closer
}

func (s *stdio) Close() error {
	for _, c := range s.closers {
		if err := c.Close(); err != nil && !errors.Is(err, os.ErrClosed) {
			return err
		}
	}
	return nil
}

func (*stdio) LocalAddr() net.Addr              { return &net.UnixAddr{Net: "stdio"} }
func (*stdio) RemoteAddr() net.Addr             { return &net.UnixAddr{Net: "stdio"} }
func (*stdio) SetDeadline(time.Time) error      { return nil }
func (*stdio) SetReadDeadline(time.Time) error  { return nil }
func (*stdio) SetWriteDeadline(time.Time) error { return nil }
