package job_test

import (
	"io"
	"os"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/cmd/orch/commands"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

func TestExecWarnsOfUnreadInput(t *testing.T) {
	pipe := func(content string, closed bool) *os.File {
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { w.Close() })
		_, _ = w.WriteString(content)
		if closed {
			w.Close()
		}
		return r
	}
	open := func(name string) *os.File {
		f, err := os.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	for _, c := range []struct {
		name, flag string
		stdin      *os.File
		warns      bool
	}{
		{"a pipe", "--", pipe("SQL", true), true},
		{"a file", "--", open(clitest.Save(t, "SQL")), true},
		{"an idle pipe", "--", pipe("", false), false},
		{"a closed pipe", "--", pipe("", true), false},
		{"the null device", "--", open(os.DevNull), false},
		{"-i", "-i", pipe("SQL", true), false},
		{"-T", "-T", pipe("SQL", true), false},
		{"-d", "-d", pipe("SQL", true), false},
		{"-i turned off", "-i=false", pipe("SQL", true), false},
	} {
		var stderr strings.Builder
		env := clitest.NewEnv(nil)
		env.Stdin, env.Stderr = c.stdin, &stderr
		env.Connect = func([]string, string) (console.Client, error) { return &clitest.Fake{}, nil }
		code := commands.Execute(t.Context(), env, []string{"exec", c.flag, "db.0", "0"})
		if got := strings.Contains(stderr.String(), "orch exec -i to attach it"); got != c.warns || code != 0 {
			t.Errorf("%s: got exit %d and %q, want 0 and a warning: %t", c.name, code, &stderr, c.warns)
		}
		if c.warns {
			if left, _ := io.ReadAll(c.stdin); string(left) != "SQL" {
				t.Errorf("%s: got %q left on stdin, want SQL", c.name, left)
			}
		}
		c.stdin.Close()
	}
}
