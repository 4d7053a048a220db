package token_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/token"
)

// newTerminal returns a terminal, and the end at which a person types.
func newTerminal(t *testing.T) (terminal, person *os.File) {
	t.Helper()
	person, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	testkit.Must(t, err)
	t.Cleanup(func() { person.Close() })
	fd := int(person.Fd())
	n, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	testkit.Must(t, errors.Join(err, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0)))
	terminal, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	testkit.Must(t, err)
	t.Cleanup(func() { terminal.Close() })
	return terminal, person
}

func TestPrompt(t *testing.T) {
	tty, person := newTerminal(t)
	echoes := func() bool {
		s, err := unix.IoctlGetTermios(int(tty.Fd()), unix.TCGETS)
		testkit.Must(t, err)
		return s.Lflag&unix.ECHO != 0
	}
	source := token.Source{Stdin: tty, Stderr: io.Discard, Terminal: true, Getenv: func(string) string { return "" }}
	type answer struct {
		token string
		err   error
	}
	ask := func(ctx context.Context) chan answer {
		answers := make(chan answer, 1)
		go func() {
			typed, err := source.Join(ctx)
			answers <- answer{typed, err}
		}()
		tick := time.NewTicker(time.Millisecond)
		defer tick.Stop()
		for late := time.After(20 * time.Second); echoes(); {
			select {
			case <-tick.C:
			case <-late:
				t.Fatal("what is typed is shown")
			}
		}
		return answers
	}
	answers := ask(t.Context())
	fmt.Fprintln(person, " the token ")
	if got := <-answers; got.token != "the token" || got.err != nil || !echoes() {
		t.Errorf("got %q, %v, and a terminal that echoes: %v", got.token, got.err, echoes())
	}
	ctx, cancel := context.WithCancel(t.Context())
	answers = ask(ctx)
	cancel()
	select {
	case got := <-answers:
		if !errors.Is(got.err, context.Canceled) || !echoes() {
			t.Errorf("interrupted: got %v, and a terminal that echoes: %v", got.err, echoes())
		}
	case <-time.After(20 * time.Second):
		t.Error("interrupted: it goes on waiting for the token")
	}
	// The reader still runs, and restores the terminal when it ends. Wait for that, or it could change a later terminal with
	// the same file number.
	_, err := term.MakeRaw(int(tty.Fd()))
	testkit.Must(t, err)
	fmt.Fprintln(person)
	testkit.Await(t, "the reading ends", echoes)
}
