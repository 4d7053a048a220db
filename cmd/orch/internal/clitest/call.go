package clitest

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/commands"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// A Cluster is a [Fake], or a type that embeds one to add or replace methods.
type Cluster interface {
	console.Client
	fake() *Fake
}

// A Result is the exit code and the output of a command line, with the writes that it sent to the fake cluster.
type Result struct {
	Line     string
	Code     int
	Out, Err string
	Calls    string        // its writes to the fake: "stop web, remove web"
	Took     time.Duration // virtual time that the command took; set only by InTime
}

// A Setup is a command line and its environment.
type Setup struct {
	Ctx       context.Context
	Env       map[string]string
	Stdin     string
	Now       func() time.Time
	Terminal  bool
	Width     int // of the terminal; 0 if it reports none
	Args      []string
	Interrupt time.Duration // InTime presses Ctrl-C after that; 0 is never
}

// A Screen is a buffer that commands take for a terminal with that many columns.
type Screen struct {
	bytes.Buffer
	Columns int
}

// Width implements the method that output.Width uses.
func (s *Screen) Width() int { return s.Columns }

// NewEnv returns an Env with the given environment variables, no terminal, a fixed clock, and discarded output.
func NewEnv(variables map[string]string) *console.Env {
	var environ []string
	for key, value := range variables {
		environ = append(environ, key+"="+value)
	}
	env := console.NewEnv(environ)
	env.Now = func() time.Time { return Base }
	return env
}

// Call runs a command line against c, or over HTTP if c is nil.
func Call(c Cluster, s Setup) Result {
	out, errs := Screen{Columns: s.Width}, Screen{Columns: s.Width}
	env := NewEnv(s.Env)
	env.Stdin = strings.NewReader(s.Stdin)
	env.Stdout, env.Stderr = &out, &errs
	env.IsTerminal = func(any) bool { return s.Terminal }
	if s.Now != nil {
		env.Now = s.Now
	}
	var f *Fake
	if c != nil {
		f = c.fake()
	}
	before := 0
	if f != nil {
		f.outer = c
		before = len(f.Calls)
		env.AgentFile = f.AgentFile
		env.Connect = func(endpoints []string, token string) (console.Client, error) {
			if _, err := rest.NewClient(endpoints, token); err != nil {
				return nil, err
			}
			f.Token, f.Endpoints = token, endpoints
			return c, nil
		}
	}
	if s.Ctx == nil {
		s.Ctx = context.Background()
	}
	code := commands.Execute(s.Ctx, env, s.Args)
	r := Result{Line: strings.Join(s.Args, " "), Code: code, Out: out.String(), Err: errs.String()}
	if f != nil {
		r.Calls = strings.Join(f.Calls[before:], ", ")
	}
	return r
}

// Orch runs a command line against c.
func Orch(c Cluster, args ...string) Result { return Call(c, Setup{Args: args}) }

// InTime is like [Call], but runs the command in virtual time.
func InTime(t *testing.T, c Cluster, s Setup) (got Result) {
	t.Helper()
	testkit.InVirtualTime(t, func(t *testing.T) {
		start := time.Now()
		s.Now = func() time.Time { return time.Now().UTC() }
		if s.Interrupt > 0 {
			ctx, cancel := context.WithCancel(t.Context())
			defer time.AfterFunc(s.Interrupt, cancel).Stop()
			s.Ctx = ctx
		}
		got = Call(c, s)
		got.Took = time.Since(start)
	})
	return got
}

// Waited runs the words of line against c, in virtual time.
func Waited(t *testing.T, c Cluster, line string) Result {
	t.Helper()
	return InTime(t, c, Setup{Args: strings.Fields(line)})
}

// CheckGolden compares got with testdata/name.golden, or writes it if the
// environment has UPDATE_GOLDEN.
func CheckGolden(t *testing.T, name, got string) {
	t.Helper()
	file := filepath.Join("testdata", name+".golden")
	if want := testkit.Golden(t, file, got); got != want {
		t.Errorf("got:\n%s\nwant, as in %s:\n%s", got, file, want)
	}
}

// Text formats r as the golden files have it: stdout, stderr and the exit code.
func (r Result) Text() string {
	return fmt.Sprintf("%s--- stderr\n%s--- exit %d\n", r.Out, r.Err, r.Code)
}

// Transcript is the text of r below its command line.
func (r Result) Transcript() string { return "$ orch " + r.Line + "\n" + r.Text() }

// Want checks the exit code, and that stderr has each of says.
func (r Result) Want(t *testing.T, code int, says ...string) Result {
	t.Helper()
	if r.Code != code || slices.ContainsFunc(says, func(s string) bool { return !strings.Contains(r.Err, s) }) {
		t.Errorf("got\n%swant exit %d and %q on stderr", r.Transcript(), code, says)
	}
	return r
}

// WantOut checks all of stdout.
func (r Result) WantOut(t *testing.T, out string) Result {
	t.Helper()
	if r.Out != out {
		t.Errorf("got\n%swant %q on stdout", r.Transcript(), out)
	}
	return r
}

// WantErr checks all of stderr.
func (r Result) WantErr(t *testing.T, err string) Result {
	t.Helper()
	if r.Err != err {
		t.Errorf("got\n%swant %q on stderr", r.Transcript(), err)
	}
	return r
}

// WantTook checks how long it took in virtual time.
func (r Result) WantTook(t *testing.T, least, most time.Duration) Result {
	t.Helper()
	if r.Took < least || r.Took > most {
		t.Errorf("after %s got\n%swant it after %s to %s", r.Took, r.Transcript(), least, most)
	}
	return r
}

// WantCalls checks all writes; "" is none.
func (r Result) WantCalls(t *testing.T, calls string) Result {
	t.Helper()
	if r.Calls != calls {
		t.Errorf("got the calls %q and\n%swant %q", r.Calls, r.Transcript(), calls)
	}
	return r
}
