package docker_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// TestExecBeforeItsProcessIsKnown has a client go while the engine says that its command runs, but not yet as which
// process. The driver must ask again.
func TestExecBeforeItsProcessIsKnown(t *testing.T) {
	f := newFake(t)
	f.has("running")
	f.handle("POST /containers/"+fakeID+"/exec", http.StatusCreated, `{"Id":"x"}`)
	f.mux.HandleFunc("POST /exec/x/start", func(w http.ResponseWriter, _ *http.Request) {
		c, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer c.Close()
		fmt.Fprint(c, "HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\nready\n")
		_, _ = io.Copy(io.Discard, c) // until the driver closes it
	})
	var asked atomic.Int32
	f.mux.HandleFunc("GET /exec/x/json", func(w http.ResponseWriter, _ *http.Request) {
		if asked.Add(1) <= 3 {
			fmt.Fprint(w, `{"Running":true,"Pid":0}`)
		} else {
			fmt.Fprint(w, `{"Running":false,"Pid":4711}`)
		}
	})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, err := f.driver(t).Exec(ctx, fakeID, api.Exec{Command: []string{"sh"}, TTY: true}, api.ExecClient{Stdout: leaving(cancel)})
	if !errors.Is(err, context.Canceled) || errors.Is(err, runtime.ErrLeftRunning) {
		t.Errorf("got %v, want only %v", err, context.Canceled)
	}
}

func TestExecAsUnknownUser(t *testing.T) {
	f := newFake(t)
	f.has("running")
	f.handle("POST /containers/"+fakeID+"/exec", http.StatusBadRequest, `{"message":"unable to find user nobody9"}`)
	for _, detach := range []bool{false, true} {
		command := api.Exec{Command: []string{"true"}, User: "nobody9", Detach: detach}
		got, err := f.driver(t).Exec(t.Context(), fakeID, command, api.ExecClient{})
		if err != nil || got.ExitCode != api.ExitCannotInvoke {
			t.Errorf("detached %t: got %+v, %v, want the exit code %d", detach, got, err, api.ExitCannotInvoke)
		}
	}
}

// TestExecWithoutAPID has a command end without a PID. On Docker it has never run, while Podman clears the PID of every command that ends.
func TestExecWithoutAPID(t *testing.T) {
	for engine, want := range map[string]api.ExecEnd{
		"Podman Engine": {ExitCode: 3},
		"Engine":        {ExitCode: api.ExitCannotInvoke, Reason: "output"},
	} {
		f := newFake(t)
		f.has("running")
		f.handle("GET /version", http.StatusOK, fmt.Sprintf(`{"Components":[{"Name":%q}]}`, engine))
		f.handle("POST /containers/"+fakeID+"/exec", http.StatusCreated, `{"Id":"x"}`)
		f.handle("GET /exec/x/json", http.StatusOK, `{"Running":false,"Pid":0,"ExitCode":3}`)
		f.mux.HandleFunc("POST /exec/x/start", func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body) // closing with unread data would reset the connection
			c, _, err := http.NewResponseController(w).Hijack()
			if err != nil {
				t.Error(err)
				return
			}
			defer c.Close()
			fmt.Fprint(c, "HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\noutput\n")
		})

		got, err := f.driver(t).Exec(t.Context(), fakeID, api.Exec{Command: []string{"sh"}, TTY: true}, api.ExecClient{Stdout: io.Discard})
		if err != nil || got != want {
			t.Errorf("%s: got %+v, %v, want %+v", engine, got, err, want)
		}
	}
}

// leaving is a client that goes at the first output.
type leaving context.CancelFunc

func (l leaving) Write(b []byte) (int, error) {
	l()
	return len(b), nil
}
