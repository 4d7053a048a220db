package attach

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// Window is how many bytes of stdin a node keeps for a command that does not read them.
const Window = 256 << 10

const (
	// MaxMessage is how many bytes a message has at most.
	MaxMessage = 64 << 10

	maxData  = 32 << 10         // bytes of a stream in one message
	pulse    = 15 * time.Second // the time between keep-alive messages
	controls = 16               // how many control messages can wait for the command

	closeWait = 5 * time.Second // how long the client has to close the connection after the last message
)

// The streams of a command.
const (
	stdin byte = iota
	stdout
	stderr
)

// A Conn carries messages. One goroutine reads and another one writes. Both calls fail when ctx
// ends. The caller of Read owns the message.
type Conn interface {
	Read(ctx context.Context) ([]byte, error)
	Write(ctx context.Context, message []byte) error
}

// A Note is what a node tells the client about a command.
type Note struct {
	Stdin int          `json:"stdin,omitempty"` // how many more bytes of stdin the client may send
	End   *api.ExecEnd `json:"end,omitempty"`   // how the command ended
	Error *api.Error   `json:"error,omitempty"` // why it did not run, or why nobody knows how it ended
}

// errFlood ends the connection of a client that sends more input than Window allows.
var errFlood = errors.New("the client sent more input than the node can buffer")

// server is a node's end of a connection.
type server struct {
	ctx     context.Context // ends with the connection
	conn    Conn
	writing sync.Mutex // held while a message is written
	input   input
	control chan api.ExecControl
}

// Serve calls run with a client that is at the other end of conn, and tells it how the command
// ended. The context of run ends when the connection does. Serve returns when the client has closed
// the connection.
func Serve(ctx context.Context, conn Conn, run func(context.Context, api.ExecClient) (api.ExecEnd, error)) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	s := &server{ctx: ctx, conn: conn, control: make(chan api.ExecControl, controls)}
	s.input = input{done: ctx.Done(), news: make(chan struct{}, 1), taken: func(n int) error { return s.note(Note{Stdin: n}) }}
	if err := s.note(Note{Stdin: Window}); err != nil {
		return err
	}
	go func() { cancel(s.receive()) }() // it ends with ctx
	go s.pulse()
	end, err := run(ctx, api.ExecClient{Stdin: &s.input, Stdout: output{s, stdout}, Stderr: output{s, stderr}, Control: s.control})
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	last := Note{End: &end}
	if err != nil {
		last = Note{Error: asError(err)}
	}
	if err := s.note(last); err != nil {
		return err
	}
	select { // if the node closed the connection while the client still sends, the last message could be lost
	case <-ctx.Done():
	case <-time.After(closeWait):
	}
	return nil
}

// asError returns the *api.Error that err is or wraps, or else one with its text.
func asError(err error) *api.Error {
	if known, ok := errors.AsType[*api.Error](err); ok {
		return known
	}
	return api.Errorf(api.Internal, "%v", err)
}

// receive takes messages of the client until the connection ends.
func (s *server) receive() error {
	for {
		m, err := s.conn.Read(s.ctx)
		switch {
		case err != nil:
			return fmt.Errorf("the client disconnected: %w", err)
		case len(m) == 0:
		case m[0] == stdin:
			if !s.input.add(m[1:]) {
				return errFlood
			}
		default:
			var c api.ExecControl
			if err := json.Unmarshal(m, &c); err != nil {
				return fmt.Errorf("the client sent invalid JSON: %.200s", err.Error())
			}
			select {
			case s.control <- c:
			default: // the queue is full, which no user causes by hand
			}
		}
	}
}

// pulse sends keep-alive messages, which show both ends whether the connection works.
func (s *server) pulse() {
	tick := time.NewTicker(pulse)
	defer tick.Stop()
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-tick.C:
			_ = s.write([]byte{stdout}) // if it fails, so does Read
		}
	}
}

func (s *server) note(n Note) error {
	b, err := json.Marshal(n)
	if err != nil {
		return err
	}
	return s.write(b)
}

func (s *server) write(message []byte) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	return s.conn.Write(s.ctx, message)
}

// output is a stream that a command writes to.
type output struct {
	*server
	stream byte
}

// Write returns when the connection has taken b.
func (o output) Write(b []byte) (n int, err error) {
	for n < len(b) {
		data := b[n:min(len(b), n+maxData)]
		if err := o.write(append([]byte{o.stream}, data...)); err != nil {
			return n, err
		}
		n += len(data)
	}
	return n, nil
}

// input buffers the stdin that the client has sent and the command has not read yet.
type input struct {
	done  <-chan struct{} // closed when nothing more will come
	news  chan struct{}   // of capacity 1; full if there may be something new
	taken func(int) error // tells the client how much more it may send

	mu       sync.Mutex // guards what follows
	buffered bytes.Buffer
	ended    bool
	owed     int // bytes that were read since the last call of taken
}

// add appends b, or ends the input if b is empty. It returns false if that is more than Window.
func (in *input) add(b []byte) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.buffered.Len()+in.owed+len(b) > Window {
		return false
	}
	in.buffered.Write(b)
	in.ended = in.ended || len(b) == 0
	select {
	case in.news <- struct{}{}:
	default:
	}
	return true
}

// Read waits for input. It returns io.EOF at its end.
func (in *input) Read(b []byte) (int, error) {
	for {
		in.mu.Lock()
		n, _ := in.buffered.Read(b) // it is io.EOF if there is nothing now
		ended, owed := in.ended, 0
		in.owed += n
		if in.owed >= Window/2 {
			owed, in.owed = in.owed, 0
		}
		in.mu.Unlock()
		switch {
		case owed > 0:
			return n, in.taken(owed)
		case n > 0 || len(b) == 0:
			return n, nil
		case ended:
			return 0, io.EOF
		}
		select {
		case <-in.news:
		case <-in.done:
			return 0, io.ErrClosedPipe
		}
	}
}
