package dockertest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
)

// Second is an engine beside the host's own, which a test can stop, freeze or kill.
type Second struct {
	*Daemon
	t      testing.TB
	frozen bool
}

// NewSecond starts an engine that ends with the test, or at the latest with this program.
// It needs Linux, root and dockerd. Without them the test is skipped, or fails if the
// variable CI is true.
func NewSecond(t testing.TB, cfg SecondConfig) *Second {
	t.Helper()
	testkit.Integration(t)
	daemon, err := StartDaemon(cfg)
	if errors.Is(err, ErrUnavailable) && os.Getenv("CI") != "true" {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() {
		if err := daemon.Close(); err != nil {
			t.Error(err)
		}
	})
	return &Second{Daemon: daemon, t: t}
}

// Configure replaces the engine's daemon.json, which the engine reads at its next start.
func (s *Second) Configure(daemonJSON string) {
	s.t.Helper()
	if err := s.configure(daemonJSON); err != nil {
		s.t.Fatal(err)
	}
}

// Install replaces the programs of a stopped engine with those of another flavor, and keeps its data. It resets daemon.json.
func (s *Second) Install(flavor Flavor) {
	s.t.Helper()
	installation, err := Find(flavor)
	if err != nil {
		s.t.Fatal(err)
	}

	s.installation = installation
	s.Configure("{}")
}

// Start starts the engine again and returns when it answers.
func (s *Second) Start() {
	s.t.Helper()
	if err := s.start(); err != nil {
		s.t.Fatal(err)
	}
}

// Stop ends the engine in the ordinary way, and returns when it has ended.
func (s *Second) Stop() {
	s.t.Helper()
	s.halt("TERM")
}

// Kill ends the engine as a crash does, so its containers go on.
func (s *Second) Kill() {
	s.t.Helper()
	s.halt("KILL")
}

func (s *Second) halt(signal string) {
	s.t.Helper()
	s.signal(signal)
	select {
	case <-s.ended:
	case <-time.After(wait):
		s.t.Fatalf("the second engine does not end; the end of its log:\n%s", s.endOfLog())
	}
}

// Freeze suspends the engine. Its socket still accepts connections, but nobody answers.
func (s *Second) Freeze() {
	s.t.Helper()
	s.signal("STOP")
	s.frozen = true
	s.t.Cleanup(s.Thaw) // the cleanup of the test may need it
}

// Thaw lets a frozen engine go on. It then does all that was asked of it meanwhile.
func (s *Second) Thaw() {
	s.t.Helper()
	if s.frozen {
		s.frozen = false
		s.signal("CONT")
	}
}

func (s *Second) signal(name string) {
	s.t.Helper()
	s.run("kill -"+name+` "$(cat "$0")"`, s.file("pid"))
}

// FillDisk fills the engine's own disk (SecondConfig.Disk) until only leave bytes are free.
func (s *Second) FillDisk(leave int64) {
	s.t.Helper()
	s.run(`cat /dev/zero >"$0" 2>/dev/null; truncate -s "-$1" "$0"`, s.file("data/filling"), fmt.Sprint(leave))
}

// FreeDisk reverts FillDisk.
func (s *Second) FreeDisk() {
	s.t.Helper()
	s.run(`rm "$0"`, s.file("data/filling"))
}

// run runs a script in the namespaces.
func (s *Second) run(script string, args ...string) {
	s.t.Helper()
	if out, err := s.Inside(context.Background(), append([]string{"sh", "-c", script}, args...)...).CombinedOutput(); err != nil {
		s.t.Fatalf("%s: %v\n%s", script, err, out)
	}
}
