package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
)

// The tests of all commands, those of internal/deploy and internal/labcmd included, are in this package. They run whole command
// lines with execute, against the cluster in fake_test.go.

// TestMain sets the usual umask, since orch deploy treats a directory differently if others cannot read it.
func TestMain(m *testing.M) {
	syscall.Umask(0o022)
	m.Run()
}

// A result is the exit code and the output of a command line, with the writes that it sent to the fake cluster.
type result struct {
	line     string
	code     int
	out, err string
	calls    string        // its writes to the fake: "stop web, remove web"
	took     time.Duration // virtual time that the command took; set only by inTime
}

// A setup is a command line and its environment.
type setup struct {
	ctx       context.Context
	env       map[string]string
	stdin     string
	now       func() time.Time
	terminal  bool
	args      []string
	interrupt time.Duration // inTime presses Ctrl-C after that; 0 is never
}

// newEnv returns an Env with the given environment variables, no terminal, a fixed clock, and discarded output.
func newEnv(variables map[string]string) *cli.Env {
	var environ []string
	for key, value := range variables {
		environ = append(environ, key+"="+value)
	}
	return &cli.Env{
		Stdin: strings.NewReader(""), Stdout: io.Discard, Stderr: io.Discard,
		Getenv:     func(key string) string { return variables[key] },
		Environ:    func() []string { return environ },
		IsTerminal: func(any) bool { return false },
		Now:        func() time.Time { return base },
	}
}

// call runs a command line against f, or over HTTP if f is nil.
func call(f *fake, s setup) result {
	var out, errs bytes.Buffer
	env := newEnv(s.env)
	env.Stdin, env.Stdout, env.Stderr = strings.NewReader(s.stdin), &out, &errs
	env.IsTerminal = func(any) bool { return s.terminal }
	if s.now != nil {
		env.Now = s.now
	}
	before := 0
	if f != nil {
		before = len(f.calls)
		env.AgentFile = f.agentFile
		env.Connect = func(endpoints []string, token string) (cli.Client, error) {
			if _, err := rest.NewClient(endpoints, token); err != nil {
				return nil, err
			}
			f.token, f.endpoints = token, endpoints
			return f, nil
		}
	}
	if s.ctx == nil {
		s.ctx = context.Background()
	}
	code := execute(s.ctx, env, s.args)
	r := result{line: strings.Join(s.args, " "), code: code, out: out.String(), err: errs.String()}
	if f != nil {
		r.calls = strings.Join(f.calls[before:], ", ")
	}
	return r
}

// orch runs a command line against f.
func orch(f *fake, args ...string) result { return call(f, setup{args: args}) }

// inTime is like call, but runs the command in virtual time.
func inTime(t *testing.T, f *fake, s setup) (got result) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		s.now = func() time.Time { return time.Now().UTC() }
		if s.interrupt > 0 {
			ctx, cancel := context.WithCancel(t.Context())
			defer time.AfterFunc(s.interrupt, cancel).Stop()
			s.ctx = ctx
		}
		got = call(f, s)
		got.took = time.Since(start)
	})
	return got
}

// waited runs the words of line against f, in virtual time.
func waited(t *testing.T, f *fake, line string) result {
	t.Helper()
	return inTime(t, f, setup{args: strings.Fields(line)})
}

// checkGolden compares got with testdata/name.golden, or writes it if the
// environment has UPDATE_GOLDEN.
func checkGolden(t *testing.T, name, got string) {
	t.Helper()
	file := filepath.Join("testdata", name+".golden")
	if want := testkit.Golden(t, file, got); got != want {
		t.Errorf("got:\n%s\nwant, as in %s:\n%s", got, file, want)
	}
}

// text formats r as the golden files have it: stdout, stderr and the exit code.
func (r result) text() string {
	return fmt.Sprintf("%s--- stderr\n%s--- exit %d\n", r.out, r.err, r.code)
}

// transcript is the text of r below its command line.
func (r result) transcript() string { return "$ orch " + r.line + "\n" + r.text() }

// want checks the exit code, and that stderr has each of says.
func (r result) want(t *testing.T, code int, says ...string) result {
	t.Helper()
	if r.code != code || slices.ContainsFunc(says, func(s string) bool { return !strings.Contains(r.err, s) }) {
		t.Errorf("got\n%swant exit %d and %q on stderr", r.transcript(), code, says)
	}
	return r
}

// wantOut checks all of stdout.
func (r result) wantOut(t *testing.T, out string) result {
	t.Helper()
	if r.out != out {
		t.Errorf("got\n%swant %q on stdout", r.transcript(), out)
	}
	return r
}

// wantErr checks all of stderr.
func (r result) wantErr(t *testing.T, err string) result {
	t.Helper()
	if r.err != err {
		t.Errorf("got\n%swant %q on stderr", r.transcript(), err)
	}
	return r
}

// wantTook checks how long it took in virtual time.
func (r result) wantTook(t *testing.T, least, most time.Duration) result {
	t.Helper()
	if r.took < least || r.took > most {
		t.Errorf("after %s got\n%swant it after %s to %s", r.took, r.transcript(), least, most)
	}
	return r
}

// wantCalls checks all writes; "" is none.
func (r result) wantCalls(t *testing.T, calls string) result {
	t.Helper()
	if r.calls != calls {
		t.Errorf("got the calls %q and\n%swant %q", r.calls, r.transcript(), calls)
	}
	return r
}
