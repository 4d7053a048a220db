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

// Window is the maximum number of unread stdin bytes that a node buffers for a command.
const Window = 256 << 10

const (
	// MaxMessage is the maximum size of a message in bytes.
	MaxMessage = 64 << 10

	maxData  = 32 << 10         // maximum data bytes per message
	pulse    = 15 * time.Second // the time between keep-alive messages
	controls = 16               // capacity of the control message queue

	closeWait = 5 * time.Second // how long the client has to close the connection after the last message
)

// The streams of a command.
const (
	stdin byte = iota
	stdout
	stderr
)

// A Conn is a message-based connection. One goroutine reads while another writes. Both methods fail when ctx is done. A message is valid
// until the next Read.
type Conn interface {
	Read(ctx context.Context) ([]byte, error)
	Write(ctx context.Context, message []byte) error
}

// A Note is a status message that a node sends to the client of a command.
type Note struct {
	Stdin int          `json:"stdin,omitempty"` // how many more bytes of stdin the client may send
	End   *api.ExecEnd `json:"end,omitempty"`   // the command's result
	Error *api.Error   `json:"error,omitempty"` // why the command did not run, or why its result is unknown
}

// errFlood ends the connection of a client that sends more input than Window allows.
var errFlood = errors.New("the client sent more input than the node can buffer")

// server is a node's end of a connection.
type server struct {
	ctx     context.Context // cancelled when the connection closes
	conn    Conn
	writing sync.Mutex // held while a message is written
	message []byte     // the buffer for output; guarded by writing
	input   input
	control chan api.ExecControl
}

// Serve calls run with the client at the other end of conn, and sends the result to that client. The context passed to run is cancelled
// when the connection closes. After sending the result, Serve waits up to five seconds for the client to close the connection.
func Serve(ctx context.Context, conn Conn, run func(context.Context, api.ExecClient) (api.ExecEnd, error)) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	s := &server{ctx: ctx, conn: conn, control: make(chan api.ExecControl, controls)}
	s.input = input{done: ctx.Done(), news: make(chan struct{}, 1), taken: func(n int) error { return s.note(Note{Stdin: n}) }}
	if err := s.note(Note{Stdin: Window}); err != nil {
		return err
	}
	go func() { cancel(s.receive()) }() // exits when ctx is done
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
	select { // closing while the client is still sending could lose the last message
	case <-ctx.Done():
	case <-time.After(closeWait):
	}
	return nil
}

// asError returns the *api.Error in err's chain, or an Internal error with err's message.
func asError(err error) *api.Error {
	if known, ok := errors.AsType[*api.Error](err); ok {
		return known
	}
	return api.Errorf(api.Internal, "%v", err)
}

// receive handles the client's messages until the connection closes.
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
			default: // drop the message; interactive use never fills the queue
			}
		}
	}
}

// pulse sends keep-alive messages so that both ends can detect a broken connection.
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

// Write blocks until b is written to the connection.
func (o output) Write(b []byte) (n int, err error) {
	o.writing.Lock()
	defer o.writing.Unlock()

	for n < len(b) {
		data := b[n:min(len(b), n+maxData)]
		o.message = append(o.message[:0], o.stream)
		o.message = append(o.message, data...)
		if err := o.conn.Write(o.ctx, o.message); err != nil {
			return n, err
		}
		n += len(data)
	}
	return n, nil
}

// input buffers the stdin that the client has sent and the command has not read yet.
type input struct {
	done  <-chan struct{} // closed when the connection closes
	news  chan struct{}   // signals new input; has capacity 1
	taken func(int) error // tells the client how much more it may send

	mu       sync.Mutex // guards the following fields
	buffered bytes.Buffer
	ended    bool
	owed     int // bytes that were read since the last call of taken
}

// add buffers b, or marks EOF if b is empty. It returns false if b would exceed the window.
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

// Read blocks until input is available. It returns io.EOF at the end of the input.
func (in *input) Read(b []byte) (int, error) {
	for {
		in.mu.Lock()
		n, _ := in.buffered.Read(b) // io.EOF only means that the buffer is empty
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
