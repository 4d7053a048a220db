package attach

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/exitae337/orchestergo/api"
)

// ErrBroken is wrapped by the error of Run if the connection ended before the command did, as far
// as the client knows.
var ErrBroken = errors.New("lost the connection to the command")

// client is the client's end of a connection.
type client struct {
	conn    Conn
	writing sync.Mutex          // held while a message is written
	room    *semaphore.Weighted // how many more bytes of stdin the client may send
}

// Run connects c with the command that a node runs at the other end of conn, and returns how the
// command ended. It does not close conn. A call of c.Stdin.Read may be in progress when it returns.
func Run(ctx context.Context, conn Conn, e api.Exec, c api.ExecClient) (api.ExecEnd, error) {
	// The loop below checks ctx, and not sending. When ctx ends, the caller may close conn before sending has ended.
	sending, cancel := context.WithCancel(ctx)
	defer cancel()
	l := &client{conn: conn, room: semaphore.NewWeighted(math.MaxInt64)}
	l.room.TryAcquire(math.MaxInt64) // none until the node says so
	if e.Stdin && c.Stdin != nil {
		go l.sendInput(sending, c.Stdin)
	}
	go l.sendControl(sending, c.Control)
	for {
		m, err := conn.Read(ctx)
		switch {
		case ctx.Err() != nil:
			return api.ExecEnd{}, ctx.Err()
		case err != nil:
			return api.ExecEnd{}, fmt.Errorf("%w (the agent may have been reloaded or stopped): %w", ErrBroken, err)
		case len(m) == 0:
		case m[0] == stdout:
			_, err = c.Stdout.Write(m[1:])
		case m[0] == stderr:
			_, err = c.Stderr.Write(m[1:])
		default:
			n, err := readNote(m)
			if err != nil {
				return api.ExecEnd{}, err
			}
			if n.End != nil {
				return *n.End, nil
			}
			l.room.Release(int64(n.Stdin))
		}
		if err != nil {
			return api.ExecEnd{}, fmt.Errorf("cannot write the output: %w", err)
		}
	}
}

// readNote decodes a Note from the node. If the note has an error, it returns that.
func readNote(message []byte) (n Note, err error) {
	if err := json.Unmarshal(message, &n); err != nil || n.Stdin < 0 || n.Stdin > Window {
		return n, fmt.Errorf("%w: the node sent an invalid message: %.80q", ErrBroken, message)
	}
	if n.Error != nil {
		return n, n.Error
	}
	return n, nil
}

// sendInput sends what can be read from r, as far as the node takes it.
func (l *client) sendInput(ctx context.Context, r io.Reader) {
	message := make([]byte, 1+maxData) // its first byte is stdin
	for {
		n, err := r.Read(message[1:])
		if n > 0 && (l.room.Acquire(ctx, int64(n)) != nil || l.send(ctx, message[:1+n]) != nil) {
			return // Run sees that the connection has ended
		}
		if err != nil { // the command can only be told that nothing more comes
			_ = l.send(ctx, message[:1])
			return
		}
	}
}

// sendControl passes on changes of the terminal's size, and signals.
func (l *client) sendControl(ctx context.Context, control <-chan api.ExecControl) {
	for {
		select {
		case <-ctx.Done():
			return
		case c := <-control:
			if b, err := json.Marshal(c); err != nil || l.send(ctx, b) != nil {
				return
			}
		}
	}
}

func (l *client) send(ctx context.Context, message []byte) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	return l.conn.Write(ctx, message)
}
