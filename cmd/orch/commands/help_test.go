package commands_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/commands"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// allCommands returns cmd and all commands below it that help shows.
func allCommands(cmd *cobra.Command) []*cobra.Command {
	var all []*cobra.Command
	if cmd.Runnable() && !cmd.Hidden {
		all = append(all, cmd)
	}
	for _, c := range cmd.Commands() {
		all = append(all, allCommands(c)...)
	}
	return all
}

func TestHelp(t *testing.T) {
	for _, line := range []string{"", "--help", "help", "help run", "run --help", "node", "help node rm",
		"help formats", "formats", "help environment"} {
		if got := clitest.Orch(&clitest.Fake{}, strings.Fields(line)...); got.Code != 0 || !strings.Contains(got.Out, "orch") || got.Err != "" {
			t.Errorf("orch %s: got %s", line, got.Text())
		}
	}
	first := clitest.Orch(&clitest.Fake{}).Out
	for _, want := range []string{"orch: containers on your machines, with no master.\n", "  orch run --name web",
		"\nAgent on this host:", "\nCluster management:", "\nJobs and projects:", "\nMonitoring and troubleshooting:", "exit-codes"} {
		if !strings.Contains(first, want) {
			t.Errorf("the first screen lacks %q:\n%s", want, first)
		}
	}
	if strings.Contains(first, "\nCommands:") {
		t.Errorf("a command is in no group:\n%s", first)
	}
}

// TestHelpOfEachCommand wants a short description and an example for each command.
func TestHelpOfEachCommand(t *testing.T) {
	root := commands.NewRoot(clitest.NewEnv(nil))
	for _, cmd := range allCommands(root) {
		if cmd.Short == "" || strings.HasSuffix(cmd.Short, ".") {
			t.Errorf("%s: the first words are %q, want some, without a full stop", cmd.CommandPath(), cmd.Short)
		}
		if cmd == root || cmd.HasSubCommands() || cmd.Parent().Name() == "completion" {
			continue
		}
		if cmd.Example == "" {
			t.Errorf("%s has no example", cmd.CommandPath())
		}
		for line := range strings.SplitSeq(strings.ReplaceAll(cmd.Example, "\\\n", ""), "\n") {
			isComment := strings.HasPrefix(line, "  # ")
			if !isComment && (!strings.HasPrefix(line, "  ") || !strings.Contains(line, "orch ")) {
				t.Errorf("%s: the example %q is not indented, or not of orch", cmd.CommandPath(), line)
			}
		}
	}
}

// slowCluster takes three seconds to list its jobs.
type slowCluster struct{ *clitest.Fake }

func (c slowCluster) Jobs(ctx context.Context) ([]api.Job, error) {
	select {
	case <-time.After(3 * time.Second):
		return c.Fake.Jobs(ctx)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func TestCompletionWaitsForAnSSHLogin(t *testing.T) {
	for address, want := range map[string]string{"ssh://root@n1.test": "web\n:4\n", "http://n1.test:7070": ":4\n"} {
		var out strings.Builder
		testkit.InVirtualTime(t, func(t *testing.T) {
			env := clitest.NewEnv(map[string]string{"ORCH_API": address})
			env.Stdout = &out
			env.Connect = func([]string, string) (console.Client, error) { return slowCluster{clitest.ExampleCluster()}, nil }
			commands.Execute(t.Context(), env, []string{cobra.ShellCompNoDescRequestCmd, "stop", "w"})
		})

		if got := out.String(); got != want {
			t.Errorf("%s: got %q, want %q", address, got, want)
		}
	}
}

func TestCompletion(t *testing.T) {
	evil := clitest.ExampleCluster()
	evil.NodeList[0].Name = "vps1\x1b[2J"
	down := clitest.ExampleCluster()
	down.Err = clitest.Unreachable()
	for _, c := range []struct {
		f    *clitest.Fake
		line string
		want []string
	}{
		{clitest.ExampleCluster(), "stop ", []string{"nightly", "web", ":4"}},
		{clitest.ExampleCluster(), "stop w", []string{"web", ":4"}},
		{clitest.ExampleCluster(), "update n", []string{"nightly", ":4"}},
		{clitest.ExampleCluster(), "rm web ", []string{"nightly", ":4"}},
		{clitest.ExampleCluster(), "scale w", []string{"web=", ":6"}},
		{clitest.ExampleCluster(), "explain web", []string{"web", "web.0", "web.1", "web.2", ":4"}},
		{clitest.ExampleCluster(), "inspect vps", []string{"vps1", "vps2", ":4"}},
		{clitest.Recoverable(), "recover ", []string{"aside-1.json", "aside-2.json", "nightly", "web", ":4"}},
		{clitest.Recoverable(), "recover n", []string{"nightly", ":4"}},
		{clitest.ExampleCluster(), "node drain h", []string{"home", ":4"}},
		{clitest.ExampleCluster(), "node drain 8", []string{"8Qm3vT4k", ":4"}},
		{evil, "node drain vps", []string{"vps2", ":4"}},
		{clitest.WithTokens(), "api-token rm c", []string{"ci", ":4"}},
		{clitest.WithTokens(), "token rotate --revoke ", []string{"ci", "grafana", "old", ":4"}},
		{clitest.ExampleCluster(), "ps -o ", []string{"table", "wide", "json", "ndjson", "csv", "name", ":4"}},
		{clitest.ExampleCluster(), "ps --filter ", []string{"job=", "node=", "state=", ":6"}},
		{clitest.ExampleCluster(), "run --pull ", []string{"missing", "always", "never", ":4"}},
		{clitest.ExampleCluster(), "run --type ", []string{"service", "batch", ":4"}},
		{clitest.ExampleCluster(), "inspect --type ", []string{"task", "job", "node", ":4"}},
		{clitest.ExampleCluster(), "--color ", []string{"auto", "always", "never", ":4"}},
		{clitest.ExampleCluster(), "version ", []string{":4"}},
		{down, "stop ", []string{":4"}},
		{down, "--api nowhere stop ", []string{":4"}},
	} {
		got := clitest.Orch(c.f, append([]string{cobra.ShellCompNoDescRequestCmd}, strings.Split(c.line, " ")...)...)
		lines := strings.Split(strings.TrimSpace(got.Out), "\n")
		slices.Sort(lines)
		slices.Sort(c.want)
		if !slices.Equal(lines, c.want) || got.Code != 0 || strings.Contains(got.Err, "error") {
			t.Errorf("%q: got %q (%s)\nwant %q", c.line, lines, got.Err, c.want)
		}
	}
}

func TestCompletionOfShells(t *testing.T) {
	for _, shell := range []string{"bash", "zsh", "fish"} {
		if got := clitest.Orch(&clitest.Fake{}, "completion", shell); got.Code != 0 || !strings.Contains(got.Out, "orch") {
			t.Errorf("%s: got %s", shell, got.Text())
		}
	}
	if got := clitest.Orch(clitest.WithJobs(clitest.Steps(nil), "web"), cobra.ShellCompNoDescRequestCmd, "logs", ""); got.Out != "web\n:4\n" {
		t.Errorf("logs: got %s", got.Text())
	}
}
