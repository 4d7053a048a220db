package jobview

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// NoteKeptCopies says which volumes of job keep copies, and how to end these. It says nothing if the node does
// not list its volumes.
func NoteKeptCopies(ctx context.Context, env *cli.Env, c cli.Client, job api.Job) {
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	all, err := c.Volumes(ctx)
	if err != nil {
		return
	}
	commands := map[string][]string{}
	for _, v := range all {
		if v.Copy && job.Mounts(v.Name) {
			commands[v.Name] = append(commands[v.Name], fmt.Sprintf("orch volume rm %s --node %s", v.Name, v.NodeName))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(commands)) {
		fmt.Fprintf(env.Stderr, "volume %s keeps its copies. Unless a job asks for them, %s ends them\n",
			output.Clean(name), output.Clean(strings.Join(commands[name], " && ")))
	}
}
