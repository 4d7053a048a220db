package host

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
	isolate  *bool            // the value of --isolate; nil without the flag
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
		Short: "Install orch on hosts over SSH and join them into a cluster",
		Long: `The hosts need Linux, systemd and Docker. The command
uses your ssh client, and must log in as root or as a user with passwordless sudo.

The hosts join the cluster selected by --api, ORCH_API, --context, ORCH_CONTEXT or
orch context use, or else the local host's cluster. Otherwise they join the first host, which
creates a cluster unless it is already a node. A context that became the default automatically
is ignored: to add hosts to its cluster, list one of its nodes first.

Details:
If the cluster's address is not ssh://USER@HOST, the local host or one of
the listed hosts must be a node of that cluster. If any hosts are behind NAT, also list a server
with a public address, either new or already a node.

The command first checks the architecture, systemd, Docker, clock and ports of every host, and
changes nothing if a check fails. Hosts that belong to another cluster or have their own jobs
are rejected. The command returns when all nodes are ready, and is safe to run again.

Each host receives this binary, or the binary for its architecture from the archives in --from.
Hosts with the orch package use the packaged binary and unit.

The addresses are saved as a context named after the first host. It becomes the default if you
have no other context and no local agent.`,
		Example: `  orch install root@first root@second root@third
  orch install root@first admin@fourth  # adds a host to the cluster of first
  orch install --from dist --env ORCH_ALLOW=host-mounts root@pi`,
		Args: machine.SomeMachines,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			c := &installCommand{env: env, log: machine.NewLog(env.Report()), source: machine.NewSource(version, from)}
			if cmd.Flags().Changed("isolate") {
				c.isolate = &isolate
			}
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
			if !isNew && len(named.Addresses) == 0 {
				c.warnOfSecondCluster(cmd, args)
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
	cmd.Flags().StringVar(&from, "from", "", "`DIR` with the archives of this version, for hosts that cannot run this binary")
	cmd.Flags().StringArrayVarP(&settings, "env", "e", nil,
		"flag of orch start as `ORCH_FLAG=VALUE`, written to "+machine.SettingsPath+" on hosts whose agent is not running yet")
	cmd.Flags().BoolVar(&isNew, "new", false,
		"use the first host's cluster, ignoring the local cluster, ORCH_API and contexts")
	cmd.Flags().BoolVar(&isolate, "isolate", true, "isolate a new cluster; with --isolate=false, every container can reach every service")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "check the hosts and print the plan without changing anything")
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
			return nil, exit.Usagef("--env: expected a flag of orch start as a variable, such as ORCH_ALLOW=host-mounts for --allow")
		case slices.Contains([]string{"token", "token-file", "join", "data-dir"}, flag):
			return nil, exit.Usagef("--env %s: this setting is managed by orch install", key)
		case flag == "isolate":
			return nil, exit.Usagef("--env %s: this setting applies to the whole cluster; use --isolate", key)
		case !plainValue.MatchString(value):
			return nil, exit.Usagef("--env %s: the value must not contain spaces, quotes or special characters", key)
		case machines > 1 && (flag == "name" || flag == "advertise" && notAddress == nil):
			return nil, exit.Usagef("--env %s: the value must be unique to each host; install one host at a time", one)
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
			{p.Send, "receive " + machine.ProgramPath}, {p.Unit, "receive " + machine.UnitPath}, {p.Start, "start its agent"},
			{p.Join, "join the cluster of " + c.seed.Name}, {p == plan{}, "not be changed"},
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
			m.Warnf("the node runs orch %s, but this client is %s; see orch upgrade",
				machine.Describe(v), machine.Describe(c.source.Version))
		}
		if slices.ContainsFunc(nodes, func(n api.Node) bool { return n.Name == self.Name && n.ID != self.ID }) {
			m.Warnf("another node is also named %s; to rename a node, set ORCH_NAME in %s on its host and run: %s",
				self.Name, machine.SettingsPath, console.ReloadCommand)
		}
	}
	_, err := fmt.Fprintf(c.env.Stdout, "the cluster has %s: %s\n", output.Count(len(nodes), "node"), output.Clean(machine.Names(nodes)))
	return err
}
