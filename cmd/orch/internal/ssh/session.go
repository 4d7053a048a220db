package ssh

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-yamux/v5"
)

// A session carries many connections over the standard streams of one ssh, so that a command logs in once: sshd turns away
// clients that log in many times at once, and a key may need a touch for each login. The server writes greeting, and then both
// speak yamux. Each stream begins with a line from the server, which is empty if it has connected, and otherwise says why not.
const (
	greeting    = "orch-session 1\n"
	maxPreamble = 1 << 20 // bytes that the login scripts of a user may print before the greeting
	maxRefusal  = 4 << 10 // bytes of the first line of a stream
)

// A Dialer makes connections through a program on another machine, which calls [Serve]. It logs in at the first call of Dial, and
// again if the session has broken. It is safe for concurrent use.
type Dialer struct {
	target Target
	script string
	life   context.Context // ends with Close, and with it a login that is under way
	cancel context.CancelFunc

	turn    chan struct{} // held while the following are used; unlike a mutex, a caller can stop waiting for it
	session *yamux.Session
	end     func() // ends the ssh of session, and waits for it
}

// NewDialer returns a Dialer that runs script on t. The caller has to close it.
func NewDialer(t Target, script string) *Dialer {
	life, cancel := context.WithCancel(context.Background())
	return &Dialer{target: t, script: script, life: life, cancel: cancel, turn: make(chan struct{}, 1)}
}

// Dial returns a connection to what the program on the other machine dials. The connection outlives ctx. If the program cannot be
// started, the error is like that of [Target.Run].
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
		d.end()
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
	if _, err := exec.LookPath("ssh"); err != nil {
		return nil, explain(err, "")
	}
	// Ssh ignores Ctrl-C, after which a command may still have to remove what it has started.
	life, cancel := context.WithCancel(d.life)
	defer context.AfterFunc(ctx, cancel)()
	cmd := endGently(exec.CommandContext(life, "sh",
		append([]string{"-c", `trap "" INT; exec ssh "$@"`, "sh"}, d.target.args(d.script)...)...))
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	conn, err := startPiped(cmd)
	if err != nil {
		cancel()
		return nil, explain(err, "")
	}
	if err := awaitGreeting(conn); err != nil {
		_ = conn.Close() // the exit of ssh says more
		timer := time.AfterFunc(cmd.WaitDelay, cancel)
		if exit := cmd.Wait(); exit != nil {
			err = explain(exit, stderr.String())
		}
		timer.Stop()
		cancel()
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return nil, err
	}
	d.end = func() { cancel(); _ = cmd.Wait() } // its error is that of the signal
	if d.session, err = yamux.Client(conn, sessionConfig(), nil); err != nil {
		d.end()
	}
	return d.session, err
}

// startPiped starts cmd, and returns its standard input and output as one connection.
func startPiped(cmd *exec.Cmd) (*stdio, error) {
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	return &stdio{Reader: bufio.NewReader(out), Writer: in, closers: []io.Closer{in, out}}, cmd.Start()
}

// awaitGreeting reads r up to the end of the greeting.
func awaitGreeting(r io.Reader) error {
	var seen []byte
	for b := make([]byte, 1); len(seen) < maxPreamble; {
		if _, err := io.ReadFull(r, b); err != nil {
			break
		}
		if seen = append(seen, b[0]); bytes.HasSuffix(seen, []byte(greeting)) {
			return nil
		}
	}
	return fmt.Errorf("the program there did not answer as orch does, but %.200q", seen)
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
