package host

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/contexts"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/machine"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
)

//go:embed remove.sh
var removeScript string

// An uninstallCommand is one run of orch uninstall.
type uninstallCommand struct {
	env     *console.Env
	log     *machine.Log
	yes     bool
	timeout time.Duration
	limited bool                                  // the user has given the timeout
	listed  map[*machine.Machine][]api.VolumeCopy // the volumes that the cluster has on each machine, also those that orch has not made
}

// NewUninstallCommand returns the command orch uninstall.
func NewUninstallCommand(env *console.Env) *cobra.Command {
	c := &uninstallCommand{env: env}
	cmd := &cobra.Command{
		Use:   "uninstall [[USER@]HOST[:PORT]...]",
		Short: "Remove nodes from their cluster and uninstall orch",
		Long: `Uninstall orch from this host, or from the given hosts over SSH. Each node first leaves its
cluster, as with orch leave: its tasks and their named volumes move to other nodes. If that
fails, the command stops and removes nothing from that host. Hosts outside the cluster selected
by --api, ORCH_API or a context are rejected. Uninstalled hosts are removed from your contexts.

Uninstalling the last node deletes the cluster's jobs, secrets and tokens, so the command asks
for confirmation. To save them first, run orch cluster backup FILE.

Volumes, copies and snapshots are kept and listed. Task images and mounted host directories are
also kept. The agent, unit, binary or package, settings, node key and network are removed. The
command is safe to run again.`,
		Example: `  sudo orch uninstall
  orch uninstall root@third
  orch uninstall --yes root@first root@second    # the whole cluster`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			c.log = machine.NewLog(env.Report())
			machines, err := machine.Parse(args, c.log)
			if err != nil {
				return err
			}
			c.limited = cmd.Flags().Changed("timeout")
			if c.timeout < 0 {
				return exit.Usagef("--timeout %s: must not be negative", c.timeout)
			}
			defer machine.CloseAll(machines)
			named, err := machine.NewNamedAPI(env, cmd, c.log)
			if err != nil {
				return err
			}
			defer named.Close()
			if len(machines) == 0 && len(named.Addresses) > 0 {
				return whichMachine(named)
			} else if len(machines) == 0 {
				machines = append(machines, machine.Local(c.log))
			}
			end, err := c.check(cmd.Context(), machines, named)
			if err != nil {
				return c.log.Unchanged(err)
			}
			return c.uninstall(cmd.Context(), machines, end != nil)
		},
	}
	cmd.Flags().BoolVarP(&c.yes, "yes", "y", false, "do not prompt before removing the last node")
	cmd.Flags().DurationVar(&c.timeout, "timeout", 5*time.Minute, "maximum time to wait for a node's tasks to move; 0 waits forever")
	return cmd
}

// check inspects the machines, and asks the user if the cluster ends with them. It changes nothing.
func (c *uninstallCommand) check(ctx context.Context, machines []*machine.Machine, named *machine.NamedAPI) (*ending, error) {
	if err := machine.InspectAll(ctx, machines); err != nil {
		return nil, err
	}
	if problems := checkUninstall(machine.FactsOf(machines)); len(problems) > 0 {
		return nil, problems
	}
	if err := named.CheckMembers(ctx, machines); err != nil {
		return nil, err
	}

	end := endingOf(machine.FactsOf(machines))
	c.listed = map[*machine.Machine][]api.VolumeCopy{}
	for _, m := range machines {
		if m.Cluster == "" {
			continue
		}
		var volumes []api.VolumeCopy
		_ = m.Ask(ctx, machine.Question{Command: "volume ls", Answer: &volumes}) // early releases have none, and all volumes stay anyway
		if end == nil && !isBanned(m.Facts) {
			preview.Evacuation(c.env.Report(), volumes, m.Agent.Self.ID)
		}
		for _, v := range volumes {
			if v.Node == m.Agent.Self.ID && api.ValidVolumeName(v.Name) {
				c.listed[m] = append(c.listed[m], v)
			}
		}
	}
	if end == nil {
		return nil, nil
	}
	return end, c.confirm(ctx, end)
}

// confirm returns nil if the user wants the cluster to end.
func (c *uninstallCommand) confirm(ctx context.Context, end *ending) error {
	if !c.yes && !c.env.IsTerminal(c.env.Stdin) {
		return &exit.UsageError{Text: end.warning(), Hint: end.advice() + ". To confirm without a terminal, add --yes"}
	}
	c.log.Notef("%s.", end.warning())
	if c.yes {
		return nil
	}
	c.log.Hintf("%s", end.advice())
	return console.Confirm(ctx, c.env, "Delete the cluster?")
}

// uninstall takes orch off one machine after the other. If the cluster ends with them, all leave at once, so that their tasks and data
// stay where they are.
func (c *uninstallCommand) uninstall(ctx context.Context, machines []*machine.Machine, ends bool) error {
	if ends {
		if err := machine.Each(machines, func(m *machine.Machine) error { return c.leave(ctx, m, "--force") }); err != nil {
			return err
		}
	}
	for i, m := range machines {
		if !ends {
			if err := c.leaveAlone(ctx, m, machines[i:], i > 0); err != nil {
				return err
			}
		}
		c.dropFromContexts(m)
		if err := c.remove(ctx, m, ends); err != nil {
			return err
		}
	}
	return nil
}

// leaveAlone has m, the first of the remaining machines, leave a cluster that goes on. If time has passed since the check, it first makes
// sure that this is still so.
func (c *uninstallCommand) leaveAlone(ctx context.Context, m *machine.Machine, remaining []*machine.Machine, later bool) error {
	if later && m.Cluster != "" {
		if err := m.AskAgent(ctx); err != nil {
			return m.Fail(err, "run orch uninstall again")
		}
		if end := endingOf(machine.FactsOf(remaining)); end != nil {
			return machine.Refuse(m.Name, "check orch nodes on the host, then run orch uninstall again",
				"the other nodes are no longer available")
		}
	}
	return c.leave(ctx, m, "")
}

// leave runs orch leave on m with a further flag, unless m is no member.
func (c *uninstallCommand) leave(ctx context.Context, m *machine.Machine, flag string) error {
	if m.Cluster == "" {
		return nil
	}
	if m.Agent.Self.Tasks > 0 && flag == "" && !isBanned(m.Facts) {
		m.Notef("leaving the cluster; %s to move first", output.Count(m.Agent.Self.Tasks, "task"))
	} else {
		m.Notef("leaving the cluster")
	}

	// orch leave has the same default timeout, which it extends while tasks are moving.
	if c.limited {
		flag += " --timeout " + c.timeout.String()
	}
	out, err := m.Run(ctx, m.Shell()+fmt.Sprintf(`"$orch" leave %s 2>&1`, flag), nil)
	if err != nil {
		return m.Fail(fmt.Errorf("failed to leave the cluster, so orch was not removed: %w%s", err, machine.Indent(string(out))),
			"run orch uninstall again when the node's tasks and volumes can move. "+
				"To stop the tasks and leave their data behind, run on the host: orch leave --force; to cancel, run on the host: orch node resume self")
	}
	return nil
}

// remove takes orch off m, which is no member any more, and prints what stays. Ends says that the cluster has ended.
func (c *uninstallCommand) remove(ctx context.Context, m *machine.Machine, ends bool) error {
	var docker, program, unit string
	if m.Docker != nil && m.Settings.UsesDocker() {
		docker = cmp.Or(m.Settings["DOCKER_HOST"], "unix:///var/run/docker.sock")
	}
	if !m.Packaged && strings.HasPrefix(path.Base(m.Program), "orch") { // a unit may run a wrapper, such as env
		program = m.Program
	}
	if !m.Masked {
		unit = m.Unit
	}
	variables := machine.Assign("dir", m.DataDir, "unit", unit, "program", program, "package", m.Package, "docker", docker,
		"listed", strings.Join(output.Texts(c.listed[m], func(v api.VolumeCopy) string { return v.Name }), " "))
	out, err := m.Run(ctx, variables+removeScript, nil)
	if err != nil {
		return m.Fail(fmt.Errorf("cannot remove orch: %w", err), "fix the problem, then run orch uninstall again")
	}
	left := parseLeftovers(string(out))
	text := m.Name + ": orch was removed\n"
	if m.Program == "" && m.Unit == "" && m.Package == "" {
		text = m.Name + ": orch is not installed\n"
	}
	for _, l := range left {
		text += "  kept: " + output.Clean(l.String()+l.remark(c.listed[m], ends)) + "\n"
	}
	_, err = fmt.Fprint(c.env.Stdout, text)
	if slices.ContainsFunc(left, func(l leftover) bool { return l.Kind == "copy" }) {
		m.Notef("Docker treats copies as unused volumes, so docker volume prune can delete them")
	}
	return err
}

// whichMachine returns the error for a command line that names no machine, while the user has named a cluster.
func whichMachine(named *machine.NamedAPI) error {
	const advice = "specify a host (orch uninstall root@HOST); for the local host, run: "
	if named.Context != nil {
		return &exit.UsageError{Text: named.From + " is in use, so a host must be specified",
			Hint: advice + "orch --context default uninstall"}
	}
	return &exit.UsageError{Text: "ORCH_API or --api is set, so a host must be specified",
		Hint: advice + "ORCH_API= orch uninstall"}
}

// dropFromContexts takes m, which is no member any more, out of the user's contexts. A failure is only a warning, since commands
// pass over an address at which no agent answers.
func (c *uninstallCommand) dropFromContexts(m *machine.Machine) {
	file, known := c.env.Contexts(), m.ForContext()
	s, err := file.Read()
	if err == nil && !slices.ContainsFunc(s.Contexts, func(one contexts.Context) bool { return one.Has(known) }) {
		return
	}
	var removed []string
	err = file.Edit(func(s *contexts.Set) error {
		removed = s.Uninstall(known)
		return nil
	})
	if err != nil {
		m.Warnf("failed to remove the host from your contexts: %v", err)
		return
	}
	for _, name := range removed {
		m.Notef("removed context %q, which has no hosts left", name)
	}
}
