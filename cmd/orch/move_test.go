package main

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/exit"
)

func TestMove(t *testing.T) {
	for line, want := range map[string]struct {
		code      int
		out, says string
		did       string
	}{
		"move web.0 n2":    {exit.Done, "web.0\n", "", `move task web.0 to "n2"`},
		"move web.0":       {exit.Done, "web.0\n", "", `move task web.0 to ""`},
		"move -d web.0 n2": {exit.Done, "web.0\n", "", `move task web.0 to "n2"`},
		"move web.7 n2":    {exit.NotFound, "", "cannot move web.7", ""},
		"move web n2":      {exit.Usage, "", "a task is missing, as pg.0", ""},
		"move":             {exit.Usage, "", "a task is missing", ""},
		"move web.0 a b":   {exit.Usage, "", `"b" is one word too many`, ""},
	} {
		f := withJobs(steps([]api.Task{task(0, api.Running, "n1")}), "web")
		waited(t, f, line).want(t, want.code, want.says).wantOut(t, want.out).wantCalls(t, want.did)
	}
}
