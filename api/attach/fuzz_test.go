package attach_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/attach"
	"github.com/exitae337/orchestergo/api/testkit"
)

// replay is a connection that delivers some messages and then ends. It drops what is written to it.
type replay struct{ messages [][]byte }

// newReplay returns a connection with one message for each line of b.
func newReplay(b []byte) *replay { return &replay{bytes.Split(b, []byte("\n"))} }

func (r *replay) Read(context.Context) ([]byte, error) {
	synctest.Wait() // until the receiver has dealt with the message before
	if len(r.messages) == 0 {
		return nil, io.EOF
	}
	m := r.messages[0]
	r.messages = r.messages[1:]
	return m, nil
}

func (*replay) Write(context.Context, []byte) error { return nil }

// stream returns what the messages that were delivered carry for one stream.
func (r *replay) stream(all []byte, id byte) (data []byte) {
	messages := newReplay(all).messages
	for _, m := range messages[:len(messages)-len(r.messages)] {
		if len(m) > 0 && m[0] == id {
			data = append(data, m[1:]...)
		}
	}
	return data
}

// FuzzNodeMessages checks that a client passes on the output up to the last message that it reads,
// and gives a reason unless a node has said how the command ended.
func FuzzNodeMessages(f *testing.F) {
	f.Add([]byte("{\"stdin\":262144}\n\x01out\n\x02err\n\x01\n{\"end\":{}}\n\x01too late"))
	f.Add([]byte("\x01out\n{\"error\":{\"code\":\"internal\",\"detail\":\"no shell\"}}"))
	f.Add([]byte("{\"stdin\":-1}"))
	f.Add([]byte("{\"stdin\":9223372036854775807}\n{\"stdin\":1}"))
	f.Add([]byte("\n\x00in\n\x03"))
	f.Fuzz(func(t *testing.T, b []byte) {
		testkit.InVirtualTime(t, func(t *testing.T) {
			var stdout, stderr bytes.Buffer
			conn := newReplay(b)
			_, err := attach.Run(t.Context(), conn, api.Exec{}, api.ExecClient{Stdout: &stdout, Stderr: &stderr})
			if _, told := errors.AsType[*api.Error](err); err != nil && !told && !errors.Is(err, attach.ErrBroken) {
				t.Errorf("got %v, want the node's error or %v", err, attach.ErrBroken)
			}
			for id, got := range map[byte][]byte{1: stdout.Bytes(), 2: stderr.Bytes()} {
				if want := conn.stream(b, id); !bytes.Equal(got, want) {
					t.Errorf("stream %d has %q, want %q", id, got, want)
				}
			}
		})
	})
}

// FuzzClientMessages checks that a command reads only what a client has sent as its input, in that
// order, and that it ends with the connection.
func FuzzClientMessages(f *testing.F) {
	f.Add([]byte("\x00one\n{\"signal\":\"INT\"}\n\x00two\n\x00"))
	f.Add([]byte("\x00\n\x00after the end"))
	f.Add([]byte("\x00in\n\x01out"))
	f.Add(bytes.Repeat([]byte("{}\n"), 20))
	f.Fuzz(func(t *testing.T, b []byte) {
		testkit.InVirtualTime(t, func(t *testing.T) {
			var got bytes.Buffer
			var unfinished error
			conn := newReplay(b)
			err := attach.Serve(t.Context(), conn, func(ctx context.Context, c api.ExecClient) (api.ExecEnd, error) {
				_, unfinished = got.ReadFrom(c.Stdin)
				<-ctx.Done()
				return api.ExecEnd{}, nil
			})
			if err == nil || len(err.Error()) > 1000 {
				t.Errorf("Serve says %.1100v, want in a few words why the connection ended", err)
			}
			want := conn.stream(b, 0)
			if !bytes.HasPrefix(want, got.Bytes()) || unfinished != nil && got.Len() < min(len(want), attach.Window/2) {
				t.Errorf("the command has read %q and then %v, want %q", got.Bytes(), unfinished, want)
			}
		})
	})
}
