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

// ErrBroken is wrapped by the error that [Run] returns if the connection is lost before the command's result arrives.
var ErrBroken = errors.New("lost the connection to the command")

// client is the client's end of a connection.
type client struct {
	conn    Conn
	writing sync.Mutex          // held while a message is written
	room    *semaphore.Weighted // how many more bytes of stdin the client may send
}

// Run attaches c to the command at the other end of conn and returns the command's result. It does not close conn. A call to c.Stdin.Read
// may still be in progress when Run returns.
func Run(ctx context.Context, conn Conn, e api.Exec, c api.ExecClient) (api.ExecEnd, error) {
	// The loop below checks ctx instead of sending, because the caller may close conn before the cancellation reaches sending.
	sending, cancel := context.WithCancel(ctx)
	defer cancel()
	l := &client{conn: conn, room: semaphore.NewWeighted(math.MaxInt64)}
	l.room.TryAcquire(math.MaxInt64) // the window is empty until the node opens it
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

// readNote decodes a Note from the node and returns the note's error, if any.
func readNote(message []byte) (n Note, err error) {
	if err := json.Unmarshal(message, &n); err != nil || n.Stdin < 0 || n.Stdin > Window {
		return n, fmt.Errorf("%w: the node sent an invalid message: %.80q", ErrBroken, message)
	}
	if n.Error != nil {
		return n, n.Error
	}
	return n, nil
}

// sendInput copies r to the node, blocking while the window is full.
func (l *client) sendInput(ctx context.Context, r io.Reader) {
	message := make([]byte, 1+maxData) // its first byte is stdin
	for {
		n, err := r.Read(message[1:])
		if n > 0 && (l.room.Acquire(ctx, int64(n)) != nil || l.send(ctx, message[:1+n]) != nil) {
			return // Run detects the closed connection
		}
		if err != nil { // the protocol can only report a read error as EOF
			_ = l.send(ctx, message[:1])
			return
		}
	}
}

// sendControl forwards terminal resizes and signals.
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
