package hostcmd

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/machine"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// An installCommand is one run of orch install.
type installCommand struct {
	env      *console.Env
	log      *machine.Log
	source   machine.Source
	settings machine.Settings // from --env
	isolate  bool
	machines []*machine.Machine
	seed     *machine.Machine // one of machines, or a member that is only asked
	entry    *machine.Machine // through which the others join: the seed, or one of machines that is on the internet
	plans    map[*machine.Machine]plan
	programs map[*machine.Machine]*machine.Program
}

// NewInstallCommand returns the command orch install. Version is that of this program.
func NewInstallCommand(env *console.Env, version api.Version) *cobra.Command {
	var from string
	var settings []string
	var isNew, dryRun, isolate bool
	cmd := &cobra.Command{
		Use:   "install [USER@]HOST[:PORT]...",
		Short: "Make machines the nodes of a cluster, over ssh",
		Long: `Install orch on Linux machines that have systemd and Docker, and make them the nodes of one
cluster. It logs in with the ssh of this machine: as root, or as a user who may use sudo
without a password.

The machines join the cluster of --api, ORCH_API or a context that you have chosen, or else
that of this machine. Without any of these they join the first one, which starts a new
cluster unless it is a member of one.
Unless the address is ssh://USER@HOST, this machine or one that you name has to be a member.
Machines behind NAT need a server with a public address: name one, new or a member.

First it checks processor, systemd, Docker, clock and ports of all machines, and changes
nothing if a check fails. It refuses a machine that is a member of another cluster, or has
jobs of its own. It returns when all nodes are ready, and can be run again.

The machines get this program, or its archive for their processor from --from. Where the
package orch is installed, its program and unit are used.

The cluster gets a context with the addresses of the machines, named after the first one.
If you have no other context, and this machine has no agent, commands ask it from then on.`,
		Example: `  orch install --isolate root@first root@second root@third
  orch install root@first admin@fourth                    # adds a machine to the cluster of first
  orch install --from dist --env ORCH_ALLOW=host-mounts root@pi`,
		Args: machine.SomeMachines,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			c := &installCommand{env: env, log: machine.NewLog(env.Report()), source: machine.NewSource(version, from), isolate: isolate}
			c.settings, err = parseSettings(cmd, settings, len(args))
			if err != nil {
				return err
			}
			c.machines, err = machine.Parse(args, c.log)
			if err != nil {
				return err
			}
			defer machine.CloseAll(c.machines)
			named, err := machine.NewNamedAPI(env, cmd, c.log)
			if err != nil {
				return err
			}
			defer named.Close()
			if err := c.check(cmd.Context(), named, isNew); err != nil {
				return c.log.Unchanged(err)
			}
			if dryRun {
				return c.printPlans()
			}
			if err := c.install(cmd.Context()); err != nil {
				return err
			}
			c.keepContext(cmd)
			return nil
		},
	}
	cmd.Flags().StringVar(&from, "from", "", "`DIR` with the archives of this version, for machines that cannot run this program")
	cmd.Flags().StringArrayVarP(&settings, "env", "e", nil,
		"`ORCH_FLAG=VALUE` for "+machine.SettingsPath+" of the machines whose agents do not run yet: a flag of orch start")
	cmd.Flags().BoolVar(&isNew, "new", false,
		"do not join the cluster of this machine, ORCH_API or a context, but that of the first machine")
	cmd.Flags().BoolVar(&isolate, "isolate", false, "in a new cluster, let containers reach only services with which they share a network")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "check the machines, say what would be done, and change nothing")
	return cmd
}

// plainValue matches the values that systemd reads from a file of variables as they are.
var plainValue = regexp.MustCompile(`^[\w@%+=:,./\[\]-]*$`)

// parseSettings parses the values of --env for that many machines. Each has to be a flag of orch start, which cmd has for a sibling.
func parseSettings(cmd *cobra.Command, list []string, machines int) (machine.Settings, error) {
	start, _, _ := cmd.Root().Find([]string{"start"})
	settings := machine.Settings{}
	for _, one := range list {
		key, value, found := strings.Cut(one, "=")
		flag := strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(key, "ORCH_"), "_", "-"))
		_, notAddress := netip.ParseAddr(value)
		switch {
		case !found || key != cli.FlagVariable(flag) || start.Flag(flag) == nil: // the text may be a token, and is not repeated
			return nil, exit.Usagef("--env: want a flag of orch start as a variable, such as ORCH_ALLOW=host-mounts for --allow")
		case slices.Contains([]string{"token", "token-file", "join", "data-dir"}, flag):
			return nil, exit.Usagef("--env %s: orch install takes care of that itself", key)
		case flag == "isolate":
			return nil, exit.Usagef("--env %s: that is a setting of the whole cluster, so write --isolate", key)
		case !plainValue.MatchString(value):
			return nil, exit.Usagef("--env %s: the value cannot have spaces, quotes or the like", key)
		case machines > 1 && (flag == "name" || flag == "advertise" && notAddress == nil):
			return nil, exit.Usagef("--env %s: each machine needs its own, so install them one at a time", one)
		}
		settings[key] = value
	}
	return settings, nil
}

// printPlans prints what each machine would get.
func (c *installCommand) printPlans() error {
	for _, m := range c.machines {
		p, steps := c.plans[m], []string(nil)
		for _, s := range []struct {
			due  bool
			text string
		}{
			{p.Send, "get " + machine.ProgramPath}, {p.Unit, "get " + machine.UnitPath}, {p.Start, "start its agent"},
			{p.Join, "join the cluster of " + c.seed.Name}, {p == plan{}, "stay as it is"},
		} {
			if s.due {
				steps = append(steps, s.text)
			}
		}
		if _, err := fmt.Fprintf(c.env.Stdout, "%s would %s\n", m.Name, strings.Join(steps, ", ")); err != nil {
			return err
		}
	}
	return nil
}

// printResult prints the members, and warns of what will be in the way.
func (c *installCommand) printResult() error {
	nodes := c.machines[0].Agent.Nodes
	for _, m := range c.machines {
		self := m.Agent.Self
		if v := m.Agent.Version; v.Version != c.source.Version.Version {
			m.Warnf("it runs orch %s, and this is %s: see orch upgrade", machine.Describe(v), machine.Describe(c.source.Version))
		}
		if slices.ContainsFunc(nodes, func(n api.Node) bool { return n.Name == self.Name && n.ID != self.ID }) {
			m.Warnf("another node is called %s too: to rename one, set ORCH_NAME in %s there, and run %s",
				self.Name, machine.SettingsPath, console.ReloadCommand(self.Version))
		}
	}
	_, err := fmt.Fprintf(c.env.Stdout, "the cluster has %s: %s\n", output.Count(len(nodes), "node"), output.Clean(machine.Names(nodes)))
	return err
}
