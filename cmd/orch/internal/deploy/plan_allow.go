package deploy

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/check"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// restartTimeout is how long the agent on this machine may take to answer again after systemctl restart.
const restartTimeout = 30 * time.Second

// checkAllowances fails if services need rights that the nodes do not allow (orch start --allow), such as host mounts. If root runs
// deploy on the terminal of the node, it first offers to allow them there.
func (pc *placer) checkAllowances(ctx context.Context, c console.Client) error {
	more, err := pc.needsAnywhere(ctx, c)
	if err != nil {
		return err
	}

	node := pc.site.host
	if len(more) > 0 && node.ID == "" {
		node, err = c.Node(ctx, "self")
		if err != nil {
			return fmt.Errorf("cannot identify the connected node: %w", err)
		}
	}

	needs := slices.Compact(slices.Sorted(slices.Values(slices.Concat(pc.needs, more))))
	lacks := api.Lacks(needs, node.Allow)
	if lacks == "" {
		return nil
	}

	needs = slices.DeleteFunc(needs, func(what string) bool { return what == api.NoNetworkVolumes })
	line := "ORCH_ALLOW=" + strings.Join(slices.Compact(slices.Sorted(slices.Values(slices.Concat(node.Allow, needs)))), ",")
	if done, err := pc.offerToAllow(ctx, c, node, needs, line); done || err != nil {
		return err
	}

	return api.Errorf(api.Invalid, "%s cannot be deployed: %s %s", pc.plan.Project, node.Name, lacks).
		WithHint("on %s, if systemd manages the agent, run as root (tasks keep running): echo %s >> %s && %s",
			node.Name, line, pc.env.AgentEnvFile(), console.ReloadCommand(node.Version))
}

// needsAnywhere returns the allowances needed by those services that are not tied to this machine, and that no live node would allow
// to run.
func (pc *placer) needsAnywhere(ctx context.Context, c console.Client) (needs []string, err error) {
	var nodes []api.Node
	for _, s := range pc.plan.Services {
		own := s.Job.Access().Needs()
		if len(own) == 0 || s.Here() != "" {
			continue
		}

		if nodes == nil {
			ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
			defer cancel()
			nodes, err = c.Nodes(ctx)
			if err != nil {
				return nil, fmt.Errorf("cannot read the permissions of the nodes: %w", err)
			}
		}

		if !slices.ContainsFunc(nodes, func(n api.Node) bool { return check.IsAlive(n) && api.Lacks(own, n.Allow) == "" }) {
			needs = append(needs, own...)
		}
	}
	return needs, nil
}

// offerToAllow asks whether node is to allow needs, if root runs deploy on that node's terminal and systemd runs its agent. On yes,
// it writes line into the agent's environment file, restarts the agent, and waits for it. It reports whether node allows needs now.
func (pc *placer) offerToAllow(ctx context.Context, c console.Client, node api.Node, needs []string, line string) (bool, error) {
	canAsk := pc.opts.MayAsk && pc.env.IsTerminal(pc.env.Stdin) && pc.env.IsTerminal(pc.env.Stderr)
	if pc.opts.DryRun || !canAsk || os.Geteuid() != 0 || !isLocal(node) {
		return false, nil
	}

	lacks := slices.DeleteFunc(slices.Clone(needs), func(what string) bool { return slices.Contains(node.Allow, what) })
	if len(lacks) == 0 || exec.CommandContext(ctx, "systemctl", "is-active", "--quiet", "orch").Run() != nil {
		return false, nil // the node forbids something explicitly, or systemd does not run the agent
	}

	risk := " A container with this permission can become root on the host."
	if slices.Equal(lacks, []string{api.AllowNetRaw}) {
		risk = ""
	}

	question := fmt.Sprintf("%s does not allow %s yet.%s Allow it? The agent will restart; tasks keep running. [y/N] ",
		node.Name, strings.Join(lacks, ", "), risk)
	output.Prompt(pc.env.Stderr, question)
	answer, _ := bufio.NewReader(pc.env.Stdin).ReadString('\n') // without an answer, it is no
	answer = strings.ToLower(strings.TrimSpace(answer))
	if answer != "y" && answer != "yes" {
		return false, nil
	}

	if err := setAllow(pc.env.AgentEnvFile(), line); err != nil {
		return false, fmt.Errorf("cannot update the agent's configuration: %w", err)
	}
	if out, err := exec.CommandContext(ctx, "systemctl", console.ReloadVerb(node.Version), "orch").CombinedOutput(); err != nil {
		return false, fmt.Errorf("cannot restart the agent: %w: %s", err, strings.TrimSpace(string(out)))
	}

	ctx, cancel := context.WithTimeout(ctx, restartTimeout)
	defer cancel()

	for {
		now, err := c.Node(ctx, "self")
		if err == nil && api.Lacks(needs, now.Allow) == "" {
			return true, nil
		}
		if !timing.Sleep(ctx, 200*time.Millisecond) {
			return false, errors.New("timed out waiting for the agent to apply the permission; for details, run: systemctl status orch")
		}
	}
}

// setAllow replaces the ORCH_ALLOW= lines of the agent's environment file with line. It creates the file if necessary.
func setAllow(file, line string) error {
	content, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	var lines []string
	for old := range strings.Lines(string(content)) {
		old = strings.TrimRight(old, "\r\n")
		if !strings.HasPrefix(strings.TrimSpace(old), "ORCH_ALLOW=") {
			lines = append(lines, old)
		}
	}

	next := file + ".new"
	if err := os.WriteFile(next, []byte(strings.Join(append(lines, line), "\n")+"\n"), 0o600); err != nil { // may hold the token
		return err
	}
	return os.Rename(next, file)
}
