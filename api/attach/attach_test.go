package attach_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/attach"
	"github.com/exitae337/orchestergo/api/testkit"
)

// pipe is one end of a connection in memory that holds one message in each direction.
type pipe struct {
	in, out chan []byte
	broken  context.Context
}

func (p pipe) Read(ctx context.Context) ([]byte, error) {
	select {
	case m := <-p.in:
		return m, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-p.broken.Done():
		return nil, io.ErrUnexpectedEOF
	}
}

func (p pipe) Write(ctx context.Context, m []byte) error {
	select {
	case p.out <- bytes.Clone(m):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-p.broken.Done():
		return io.ErrClosedPipe
	}
}

// connect returns both ends of a connection, and a function that breaks it.
func connect(t *testing.T) (client, server pipe, cut func()) {
	ctx, cut := context.WithCancel(t.Context())
	t.Cleanup(cut)
	up, down := make(chan []byte, 1), make(chan []byte, 1)
	return pipe{down, up, ctx}, pipe{up, down, ctx}, cut
}

type command = func(context.Context, api.ExecClient) (api.ExecEnd, error)

// run runs a command with this input, and returns what its client gets.
func run(t *testing.T, stdin io.Reader, control <-chan api.ExecControl, do command) (stdout, stderr string, end api.ExecEnd, err error) {
	t.Helper()
	client, server, cut := connect(t)
	served := make(chan error, 1)
	go func() { served <- attach.Serve(t.Context(), server, do) }()
	var out, errs bytes.Buffer
	end, err = attach.Run(t.Context(), client, api.Exec{Stdin: true},
		api.ExecClient{Stdin: stdin, Stdout: &out, Stderr: &errs, Control: control})
	cut()
	if failed := <-served; failed != nil {
		t.Errorf("Serve: got %v, want no error", failed)
	}
	return out.String(), errs.String(), end, err
}

// A command gets all of its input, however much there is, and the client all output.
func TestStreams(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		input := strings.Repeat("0123456789abcdef", 3*attach.Window/16) + "{"
		stdout, stderr, end, err := run(t, strings.NewReader(input), nil, func(_ context.Context, c api.ExecClient) (api.ExecEnd, error) {
			_, err := io.Copy(c.Stdout, c.Stdin)
			_, _ = io.WriteString(c.Stderr, "{done}")
			return api.ExecEnd{ExitCode: 7}, err
		})
		if stdout != input || stderr != "{done}" || end.ExitCode != 7 || err != nil {
			t.Errorf("got %d bytes, %q, %v, %v; want %d bytes, {done}, 7 and no error", len(stdout), stderr, end, err, len(input))
		}
	})
}

// A command that reads nothing still gets signals, and its client learns of the end.
func TestSignalWithFullInput(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		control := make(chan api.ExecControl)
		go func() {
			time.Sleep(time.Minute)
			control <- api.ExecControl{Signal: "TERM"}
		}()
		endless := io.MultiReader(slices.Repeat([]io.Reader{strings.NewReader(strings.Repeat("x", 2*attach.Window))}, 2)...)
		_, _, end, err := run(t, endless, control, func(ctx context.Context, c api.ExecClient) (api.ExecEnd, error) {
			select {
			case got := <-c.Control:
				return api.ExecEnd{Reason: got.Signal}, nil
			case <-ctx.Done():
				return api.ExecEnd{}, ctx.Err()
			}
		})
		if end.Reason != "TERM" || err != nil {
			t.Errorf("got %v, %v; want TERM", end, err)
		}
	})
}

// A refusal arrives as it is.
func TestRefusal(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		_, _, _, err := run(t, strings.NewReader(""), nil, func(context.Context, api.ExecClient) (api.ExecEnd, error) {
			return api.ExecEnd{}, api.Errorf(api.NotRunning, "it has ended").WithHint("look")
		})
		var got *api.Error
		if !errors.As(err, &got) || got.Code != api.NotRunning || got.Detail != "it has ended" || got.Hint != "look" {
			t.Errorf("got %#v, want the error of the command", err)
		}
	})
}

// If the connection breaks, the command ends and the client gets an error.
func TestBrokenConnection(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		client, server, cut := connect(t)
		served, ended := make(chan error, 1), make(chan error, 1)
		go func() {
			served <- attach.Serve(t.Context(), server, func(ctx context.Context, _ api.ExecClient) (api.ExecEnd, error) {
				<-ctx.Done()
				ended <- ctx.Err()
				return api.ExecEnd{}, ctx.Err()
			})
		}()
		time.AfterFunc(time.Hour, cut)
		_, err := attach.Run(t.Context(), client, api.Exec{}, api.ExecClient{Stdout: io.Discard, Stderr: io.Discard})
		if !errors.Is(err, attach.ErrBroken) {
			t.Errorf("Run: got %v, want %v", err, attach.ErrBroken)
		}
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("the command: got %v, want %v", err, context.Canceled)
		}
		if err := <-served; !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("Serve: got %v, want %v", err, io.ErrUnexpectedEOF)
		}
	})
}

// A client that sends more input than it may is cut off, so that it cannot fill the node's memory.
func TestFlood(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		client, server, _ := connect(t)
		go func() {
			for client.Write(t.Context(), make([]byte, 32<<10)) == nil { // each begins with the byte of stdin
				continue
			}
		}()
		err := attach.Serve(t.Context(), server, func(ctx context.Context, _ api.ExecClient) (api.ExecEnd, error) {
			<-ctx.Done()
			return api.ExecEnd{}, ctx.Err()
		})
		if err == nil || !strings.Contains(err.Error(), "more input than the node can buffer") {
			t.Errorf("got %v, want that there is too much input", err)
		}
	})
}
