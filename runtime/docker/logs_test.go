package docker_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/internal/drivertest"
)

func TestLogs(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	before := time.Now()
	c := r.run(t, r.spec("web", "out", "one", "err", "two", "long", "40000", "out", "three", "exit", "0"))
	all := drivertest.Logs(t, r, c.ID, api.LogOptions{Tail: -1})
	var got []string
	for _, l := range all {
		if strings.HasPrefix(l.Line, "xxx") {
			l.Line = strings.Repeat("x", len(l.Line)/8192)
		}
		if l.Partial {
			l.Line += "+"
		}
		if l.Time.Before(before) || l.Time.After(time.Now()) {
			t.Errorf("%q was written at %s, want since the start", l.Line, l.Time)
		}
		got = append(got, l.Stream+" "+l.Line)
		if len(l.Line) > 16<<10 {
			t.Errorf("a line has %d bytes", len(l.Line))
		}
	}
	if !slices.Contains(got, "stderr two") {
		t.Errorf("%q lacks the line of stderr", got)
	}
	// The streams are two pipes, so the place of the line from stderr is not certain.
	got = slices.DeleteFunc(got, func(s string) bool { return s == "stderr two" })
	// "xx" is 16 KiB, less than 8 is "".
	if want := []string{"stdout one", "stdout xx+", "stdout xx+", "stdout ", "stdout three"}; !slices.Equal(got, want) {
		t.Errorf("Logs = %q, want %q", got, want)
	}
	// The engine may put one stream's line after the other's later one.
	last := slices.MaxFunc(all, func(a, b api.LogLine) int { return a.Time.Compare(b.Time) })
	for what, q := range map[string]struct {
		o    api.LogOptions
		want []string
	}{
		"stderr":    {api.LogOptions{Tail: -1, Streams: []string{"stderr"}}, []string{"two"}},
		"two":       {api.LogOptions{Tail: 9, Streams: []string{"stderr"}}, []string{"two"}},
		"tail":      {api.LogOptions{Tail: 1, Streams: []string{"stdout"}}, []string{"three"}},
		"since":     {api.LogOptions{Tail: -1, Since: last.Time}, []string{last.Line}},
		"since it":  {api.LogOptions{Tail: -1, Since: last.Time.Add(1)}, []string{}},
		"until":     {api.LogOptions{Tail: 1, Until: last.Time}, []string{last.Line}},
		"until now": {api.LogOptions{Follow: true, Tail: 1, Streams: []string{"stderr"}, Until: time.Now()}, []string{"two"}},
		"text":      {api.LogOptions{Tail: 1, Grep: "o", Streams: []string{"stdout"}}, []string{"one"}},
		"texts":     {api.LogOptions{Tail: -1, Grep: "e", Streams: []string{"stdout"}}, []string{"one", "three"}},
		"new text":  {api.LogOptions{Follow: true, Tail: 1, Grep: "two"}, []string{"two"}},
		"none":      {api.LogOptions{Tail: 0}, []string{}},
		"followed":  {api.LogOptions{Follow: true, Tail: 1, Streams: []string{"stdout"}}, []string{"three"}},
		"follow on": {api.LogOptions{Follow: true, Tail: 0}, []string{}},
	} {
		if got := drivertest.Texts(t, r, c.ID, q.o); !slices.Equal(got, q.want) {
			t.Errorf("%s: %.80q, want %q", what, got, q.want)
		}
	}
	if err := r.Logs(t.Context(), c.ID, api.LogOptions{Tail: -1, Streams: []string{"both"}},
		func(api.LogLine) error { return nil }); err == nil {
		t.Error("an odd stream gave no error")
	}
}

// TestLogsOfATerminal has a program that writes to a terminal, which has only one stream.
func TestLogsOfATerminal(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	spec := r.spec("web", "out", "one", "err", "two", "long", "20000", "exit", "0")
	spec.Options.TTY, spec.Project = true, "shop"
	c := r.run(t, spec)
	all := drivertest.Logs(t, r, c.ID, api.LogOptions{Tail: -1})
	if len(all) < 3 || all[0].Line != "one" || all[1].Line != "two" || all[1].Stream != "stdout" || !strings.HasPrefix(all[2].Line, "xxx") {
		t.Errorf("Logs = %.200v, want the lines of both streams", all)
	}
	if got := drivertest.Texts(t, r, c.ID, api.LogOptions{Tail: 1, Streams: []string{"stderr"}}); len(got) > 0 {
		t.Errorf("the lines of stderr are %.80q, want none", got)
	}
}

// A log counts as rotated only when lines are gone, however many files it has.
func TestHasRotatedLog(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name, driver, files string
		lines               int // of 6,000 bytes, so that a file has two
		want                bool
	}{
		{"one file with room", "json-file", "1", 1, false},
		{"first of three files", "json-file", "3", 1, false},
		{"all of three files", "json-file", "3", 5, false},
		{"more than three files", "json-file", "3", 12, true},
		{"local with room", "local", "3", 1, false},
		{"local without room", "local", "3", 12, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r := newRig(t)
			steps := slices.Repeat([]string{"long", "6000"}, tc.lines)
			spec := r.spec("web", append(steps, "exit", "0")...)
			spec.Options.Logging = api.Logging{Driver: tc.driver, Options: map[string]string{"max-size": "10k", "max-file": tc.files}}
			c := r.run(t, spec)

			kept := drivertest.Texts(t, r, c.ID, api.LogOptions{Tail: -1})
			if lost := len(kept) < tc.lines; lost != tc.want {
				t.Fatalf("the engine has %d of %d lines, want lost lines: %t", len(kept), tc.lines, tc.want)
			}
			if got := r.HasRotatedLog(t.Context(), c.ID); got != tc.want {
				t.Errorf("HasRotatedLog = %t, want %t", got, tc.want)
			}
		})
	}
}
