package ssh

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
)

// TestMain makes the test program the far end of a session if its argument is "echo" or "refuse".
func TestMain(m *testing.M) {
	if len(os.Args) != 2 || os.Args[1] != "echo" && os.Args[1] != "refuse" {
		os.Exit(m.Run())
	}
	_ = Serve(context.Background(), os.Stdin, os.Stdout, func(context.Context) (net.Conn, error) {
		if os.Args[1] == "refuse" {
			return nil, errors.New("no agent\nanswers")
		}
		near, far := net.Pipe()
		go func() { _, _ = io.Copy(far, far) }()
		return near, nil
	})
}

// dialer returns a Dialer whose ssh runs script on this machine after a banner, and a function that counts its logins.
func dialer(t *testing.T, script string) (*Dialer, func() int) {
	t.Helper()
	logins := fakeSSH(t, `exec sh -c "$remote"`)
	d := NewDialer(Target{Host: "first"}, script)
	t.Cleanup(d.Close)
	return d, logins
}

// echo checks that a new connection of d returns what is sent to it.
func echo(t *testing.T, d *Dialer, want []byte) {
	conn, err := d.Dial(t.Context())
	if err != nil {
		t.Error(err)
		return
	}
	defer conn.Close()
	go func() { _, _ = conn.Write(want) }()
	got := make([]byte, len(want))
	if _, err := io.ReadFull(conn, got); err != nil || !bytes.Equal(got, want) {
		t.Errorf("got %.20q, %v; want %.20q", got, err, want)
	}
}

func TestConnectionsShareOneLogin(t *testing.T) {
	d, logins := dialer(t, "exec "+Quote(os.Args[0])+" echo")
	var all sync.WaitGroup
	for i := range 20 {
		all.Go(func() { echo(t, d, bytes.Repeat([]byte{byte('a' + i), '\n'}, 200_000)) })
	}
	all.Wait()
	if got := logins(); got != 1 {
		t.Errorf("got %d logins, want 1", got)
	}

	d.ssh.interrupt()
	<-d.session.CloseChan()
	echo(t, d, []byte("again"))
	if got := logins(); got != 2 {
		t.Errorf("after the session broke: got %d logins, want 2", got)
	}
}

func TestDialSaysWhyNot(t *testing.T) {
	for script, want := range map[string]string{
		"exec " + Quote(os.Args[0]) + " refuse": "no agent; answers",
		"echo unknown command >&2; exit 2":      "unknown command (exit status 2)",
		"echo no route >&2; exit 255":           "ssh failed: no route",
		"echo Please log in as ubuntu":          "Please log in as ubuntu",
	} {
		d, _ := dialer(t, script)
		_, err := d.Dial(t.Context())
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got the error %v, want %q", script, err, want)
		}
		if got, want := errors.As(err, new(*exec.ExitError)), strings.HasSuffix(script, "exit 2"); got != want {
			t.Errorf("%s: got an exit code in the error: %t, want %t", script, got, want)
		}
	}
}

func TestDialGivesUpSoonerWithFallback(t *testing.T) {
	fakeSSH(t, `echo "$@" >&2; exit 255`)
	for hasFallback, want := range map[bool]string{false: "ConnectTimeout=15", true: "ConnectTimeout=4"} {
		d := NewDialer(Target{Host: "first"}, "true")
		t.Cleanup(d.Close)
		d.SetHasFallback(hasFallback)
		if _, err := d.Dial(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got the arguments %v, want %s", err, want)
		}
	}
}

func FuzzServe(f *testing.F) {
	f.Add([]byte{0, 1, 0, 1, 0, 0, 0, 1, 0, 0, 0, 0})
	f.Fuzz(func(t *testing.T, in []byte) {
		refuse := func(context.Context) (net.Conn, error) { return nil, errors.New("no") }
		if err := Serve(t.Context(), bytes.NewReader(in), io.Discard, refuse); err != nil {
			t.Errorf("got %v, want the session to end without an error", err)
		}
	})
}
