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

// checkAllowances fails if services need permissions, such as host mounts, that the nodes do not grant (see orch start --allow). If root is
// deploying interactively on the node itself, it first offers to grant them.
func (pc *placer) checkAllowances(ctx context.Context, c console.Client) error {
	unmet, err := pc.missingPermissions(ctx, c)
	if err != nil {
		return err
	}

	node := pc.site.host
	if len(unmet) > 0 && node.ID == "" {
		node, err = c.Node(ctx, "self")
		if err != nil {
			return fmt.Errorf("cannot identify the connected node: %w", err)
		}
	}

	needs := slices.Compact(slices.Sorted(slices.Values(slices.Concat(pc.needs, unmet))))
	reason := api.Lacks(needs, node.Allow)
	if reason == "" {
		return nil
	}

	// Build the setting that grants the permissions. NoNetworkVolumes is a prohibition, so it must not be added.
	needs = slices.DeleteFunc(needs, func(need string) bool { return need == api.NoNetworkVolumes })
	setting := "ORCH_ALLOW=" + strings.Join(slices.Compact(slices.Sorted(slices.Values(slices.Concat(node.Allow, needs)))), ",")
	if granted, err := pc.offerToAllow(ctx, c, node, needs, setting); granted || err != nil {
		return err
	}

	return api.Errorf(api.Invalid, "%s cannot be deployed: %s %s", pc.plan.Project, node.Name, reason).
		WithHint("on %s, if systemd manages the agent, run as root (tasks keep running): echo %s >> %s && %s",
			node.Name, setting, pc.env.AgentEnvFile(), console.ReloadCommand(node.Version))
}

// missingPermissions returns the permissions required by services that no live node would permit to run. It ignores services that are tied
// to the project's host, because their requirements are collected when they are placed.
func (pc *placer) missingPermissions(ctx context.Context, c console.Client) (needs []string, err error) {
	var nodes []api.Node
	for _, s := range pc.plan.Services {
		required := s.Job.Access().Needs()
		if len(required) == 0 || s.Here() != "" {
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

		if !slices.ContainsFunc(nodes, func(n api.Node) bool { return check.IsAlive(n) && api.Lacks(required, n.Allow) == "" }) {
			needs = append(needs, required...)
		}
	}
	return needs, nil
}

// offerToAllow asks the user whether to grant the needed permissions on the node, and reports whether they were granted. It asks only if
// root is deploying interactively on that node and systemd manages the agent. If the user agrees, it writes the ORCH_ALLOW setting to the
// agent's environment file, restarts the agent, and waits for the change to take effect.
func (pc *placer) offerToAllow(ctx context.Context, c console.Client, node api.Node, needs []string, setting string) (bool, error) {
	canAsk := pc.opts.MayAsk && pc.env.IsTerminal(pc.env.Stdin) && pc.env.IsTerminal(pc.env.Stderr)
	if pc.opts.DryRun || !canAsk || os.Geteuid() != 0 || !isLocal(node) {
		return false, nil
	}

	missing := slices.DeleteFunc(slices.Clone(needs), func(need string) bool { return slices.Contains(node.Allow, need) })
	if len(missing) == 0 || exec.CommandContext(ctx, "systemctl", "is-active", "--quiet", "orch").Run() != nil {
		return false, nil // the node forbids something explicitly, or systemd does not run the agent
	}

	risk := " A container with this permission can become root on the host."
	if slices.Equal(missing, []string{api.AllowNetRaw}) {
		risk = ""
	}

	question := fmt.Sprintf("%s does not allow %s yet.%s Allow it? The agent will restart; tasks keep running. [y/N] ",
		node.Name, strings.Join(missing, ", "), risk)
	output.Prompt(pc.env.Stderr, question)
	answer, _ := bufio.NewReader(pc.env.Stdin).ReadString('\n') // a read error counts as no answer
	answer = strings.ToLower(strings.TrimSpace(answer))
	if answer != "y" && answer != "yes" {
		return false, nil
	}

	if err := setAllow(pc.env.AgentEnvFile(), setting); err != nil {
		return false, fmt.Errorf("cannot update the agent's configuration: %w", err)
	}
	if out, err := exec.CommandContext(ctx, "systemctl", console.ReloadVerb(node.Version), "orch").CombinedOutput(); err != nil {
		return false, fmt.Errorf("cannot restart the agent: %w: %s", err, strings.TrimSpace(string(out)))
	}

	ctx, cancel := context.WithTimeout(ctx, restartTimeout)
	defer cancel()

	for {
		self, err := c.Node(ctx, "self")
		if err == nil && api.Lacks(needs, self.Allow) == "" {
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

	temp := file + ".new"
	if err := os.WriteFile(temp, []byte(strings.Join(append(lines, line), "\n")+"\n"), 0o600); err != nil { // may hold the token
		return err
	}
	return os.Rename(temp, file)
}
