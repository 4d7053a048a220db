// Package install is the command orch install, which makes machines the nodes of a cluster over ssh.
//
// It reads the facts of all machines, and decides from them (plan.go) before it changes any. Then each machine gets what it lacks of
// program, unit and a running agent, and joins the seed: a member of the cluster that is named or local, or else the first machine.
// Each step is complete or absent, and shows in the facts, so the command can be run again after a break.
package install

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/machine"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/ssh"
)

// readyTimeout is how long an agent may take to be ready, and to see the others so.
const readyTimeout = time.Minute

// A command is one run of orch install.
type command struct {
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

// NewCommand returns the command orch install. Version is that of this program.
func NewCommand(env *console.Env, version api.Version) *cobra.Command {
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
			c := &command{env: env, log: machine.NewLog(env.Report()), source: machine.NewSource(version, from), isolate: isolate}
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

// check finds the seed and makes the plans, or returns all that is wrong. It changes nothing.
func (c *command) check(ctx context.Context, named *machine.NamedAPI, isNew bool) (err error) {
	if err := machine.InspectAll(ctx, c.machines); err != nil {
		return err
	}
	c.seed = c.machines[0]
	if !isNew {
		c.seed, err = c.findSeed(ctx, named)
		if err != nil {
			return err
		}
	}
	problems := machine.CheckDistinct(machine.FactsOf(c.machines))
	c.plans, c.programs = map[*machine.Machine]plan{}, map[*machine.Machine]*machine.Program{}
	for _, m := range c.machines {
		cand, err := c.count(ctx, m)
		if err != nil {
			return m.Fail(fmt.Errorf("cannot find out what its cluster has: %w", err), "journalctl -u orch, there, says more")
		}
		for _, warning := range warnings(m.Facts, c.settings) {
			m.Warnf("%s", warning)
		}
		p, wrong := decide(cand, c.seed.Facts, c.settings)
		if p.Send {
			c.programs[m], err = c.source.For(m.Arch)
			if err != nil {
				wrong = append(wrong, fmt.Errorf("%s: %w", m.Name, err))
			}
		}
		c.plans[m], problems = p, append(problems, wrong...)
	}
	problems = append(problems, console.ErrorsIn(c.checkIsolate(ctx))...)
	if len(problems) > 0 {
		return problems
	}
	c.entry = c.seed
	if i := chooseEntry(c.seed.Facts, machine.FactsOf(c.machines), c.settings); i >= 0 {
		c.entry = c.machines[i]
	}
	return machine.Each(c.machines, func(m *machine.Machine) error {
		switch {
		case !c.plans[m].Join:
			return nil
		case m == c.entry:
			return c.probe(ctx, c.seed, m)
		case isPublic(c.entry.Facts, c.settings) && !isPublic(m.Facts, c.settings): // it may be behind NAT
			return c.probe(ctx, m, c.entry)
		}
		return append(console.ErrorsIn(c.probe(ctx, m, c.entry)), console.ErrorsIn(c.probe(ctx, c.entry, m))...).OrNil()
	})
}

// findSeed returns the inspected machine whose cluster the others join: a member of the cluster that the user has named, or this
// machine if it is a node, or else the first.
func (c *command) findSeed(ctx context.Context, named *machine.NamedAPI) (*machine.Machine, error) {
	if len(named.Addresses) == 0 {
		if !isNodeHere(ctx) {
			return c.machines[0], nil
		}
		return machine.Local(c.log).AsMember(ctx, c.machines)
	}
	cluster, err := named.Find(ctx, c.machines)
	if err != nil {
		return nil, err
	}
	if cluster.Machine != nil {
		return cluster.Machine, nil
	}
	if i := slices.IndexFunc(c.machines, cluster.Has); i >= 0 {
		return c.machines[i], nil
	}
	if isNodeHere(ctx) {
		if here, err := machine.Local(c.log).AsMember(ctx, c.machines); err == nil && cluster.Has(here) {
			return here, nil
		}
	}
	return nil, machine.Refuse(named.From, machine.HintForSSH(cluster.Address),
		"the machines are to join the cluster of %s, but its API never passes the token for that", cluster.Address)
}

// isNodeHere reports whether the machine on which this program runs is a node.
func isNodeHere(ctx context.Context) bool {
	_, err := os.Stat(machine.DataDir + "/secret")
	return err == nil || exec.CommandContext(ctx, "systemctl", "is-active", "--quiet", "orch").Run() == nil
}

// count returns m as a candidate. If its agent is alone in another cluster, it asks what that cluster has.
func (c *command) count(ctx context.Context, m *machine.Machine) (candidate, error) {
	if m == c.seed || m.Agent == nil || isMember(m.Facts, c.seed.Facts) || len(m.Agent.Others()) > 0 {
		return candidate{Facts: m.Facts}, nil
	}
	var jobs, secrets, volumes []json.RawMessage
	err := m.Ask(ctx, machine.Question{Command: "jobs", Answer: &jobs}, machine.Question{Command: "secret ls", Answer: &secrets},
		machine.Question{Command: "volume ls", Answer: &volumes})
	return candidate{m.Facts, len(jobs), len(secrets), len(volumes)}, err
}

// probeScript defines a function that prints its third argument if a connection to a host and port is neither made nor refused. A port
// at which nobody listens yet refuses, unless a firewall is in the way. Without bash it prints nothing.
const probeScript = `probe() {
	said=$(timeout 4 bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$1" "$2" 2>&1)
	case $?:$said in 124:* | *"No route"* | *unreachable*) echo "$3" ;; esac
}
`

// probe returns an error if a firewall keeps the machine from away from the TCP ports of the agent of to.
func (c *command) probe(ctx context.Context, from, to *machine.Machine) error {
	settings := effective(to.Facts, c.settings)
	addresses := addressesOf(to.Facts, from.Facts, c.settings)
	ports := []int{settings.GossipPort(), settings.PeerPort()}
	script := probeScript
	for _, a := range addresses {
		for _, port := range ports {
			at := netip.AddrPortFrom(a, uint16(port))
			script += fmt.Sprintf("probe %s %d %s &\n", ssh.Quote(a.String()), port, ssh.Quote(at.String()))
		}
	}
	out, err := from.Run(ctx, script+"wait", nil)
	if err != nil {
		return from.Fail(err, "")
	}
	var blocked []netip.AddrPort
	for word := range strings.FieldsSeq(string(out)) {
		if at, err := netip.ParseAddrPort(word); err == nil {
			blocked = append(blocked, at)
		}
	}
	return checkFirewall(from.Name, to.Name, addresses, ports, blocked)
}

// printPlans prints what each machine would get.
func (c *command) printPlans() error {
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

// install executes the plans, and returns when all machines see each other as ready.
func (c *command) install(ctx context.Context) error {
	if err := machine.Each(c.machines, func(m *machine.Machine) error { return c.start(ctx, m) }); err != nil {
		return err
	}
	if c.plans[c.entry].Join {
		if err := c.joinEntry(ctx); err != nil {
			return err
		}
	}
	ids := []api.NodeID{c.seed.Agent.Self.ID}
	for _, m := range c.machines {
		if c.plans[m].Join && m != c.entry {
			if err := c.join(ctx, m, c.entry); err != nil {
				return err
			}
		}
		ids = append(ids, m.Agent.Self.ID)
	}
	err := machine.Each(c.machines, func(m *machine.Machine) error {
		if err := m.AwaitUp(ctx, readyTimeout, ids...); err != nil {
			return m.Fail(err, "orch nodes and journalctl -u orch, there, say more. Then run orch install again")
		}
		m.Notef("node %s is %s", m.Agent.Self.Name, m.Agent.Self.Status)
		return nil
	})
	if err != nil {
		return err
	}
	if err := c.finishIsolation(ctx); err != nil {
		return err
	}
	return c.printResult()
}

// startScript gives a machine its unit and the settings in $lines, and starts the agent. If /var/lib/orch is a link to $linked,
// systemd would fail to set it up as the unit's state directory, and would not wait for the disk behind it.
const startScript = `set -e
if [ -n "$unit" ]; then
	"$orch" systemd >"$unit.new"
	sync "$unit.new"
	mv -f "$unit.new" "$unit"
fi
if [ -n "$lines" ]; then
	mkdir -p "${file%/*}"
	(umask 077; { [ ! -f "$file" ] || sed -E -e "/^[[:space:]]*($keys)=/d" -e '$a\' "$file"; printf %s "$lines"; } >"$file.new")
	sync "$file.new"
	mv -f "$file.new" "$file"
fi
if [ -n "$linked" ]; then
	mkdir -p /etc/systemd/system/orch.service.d
	escaped=$(printf %s "$linked" | sed 's/%/%%/g')
	printf '[Unit]\nRequiresMountsFor="%s"\n[Service]\nStateDirectory=\n' "$escaped" >/etc/systemd/system/orch.service.d/linked-data.conf
fi
systemctl daemon-reload
systemctl enable --quiet orch
systemctl reset-failed orch 2>/dev/null || true
timeout 90 systemctl start orch
`

// start makes the agent of m run, also after a reboot, and returns when it is up.
func (c *command) start(ctx context.Context, m *machine.Machine) error {
	const again = "mend that, and run orch install again"
	p := c.plans[m]
	if p.Send {
		if err := m.Send(ctx, c.programs[m], machine.ProgramPath); err != nil {
			return m.Fail(err, again)
		}
		m.Program = machine.ProgramPath
	}
	var unit, lines string
	var keys []string
	if p.Unit {
		unit = machine.UnitPath
	}
	for _, key := range slices.Sorted(maps.Keys(c.settings)) {
		if p.Start {
			keys, lines = append(keys, key), lines+key+"="+c.settings[key]+"\n"
		} else if m.Settings[key] != c.settings[key] {
			m.Warnf("its agent runs already, and does not get %s: write it into %s there, and run %s",
				key, machine.SettingsPath, m.ReloadCommand())
		}
	}
	m.Settings = effective(m.Facts, c.settings)
	if p.Start {
		m.Notef("starting the agent")
	}
	variables := machine.Assign("unit", unit, "file", machine.SettingsPath, "keys", strings.Join(keys, "|"), "lines", lines,
		"linked", m.LinkedDir)
	_, err := m.Run(ctx, m.Shell()+variables+startScript, nil)
	if err == nil {
		err = m.AwaitUp(ctx, readyTimeout)
	}
	if err != nil {
		return m.Fail(fmt.Errorf("the agent does not come up: %w%s", err, m.LastWords(ctx)), again)
	}
	return nil
}

// joinScript has the running agent join through $peer, with the token on standard input. The time is limited since orch join would
// become the agent if that had ended.
const joinScript = `unset ORCH_TOKEN_FILE
timeout 90 "$orch" join "$peer" --data-dir "$dir" --token-file - --join-timeout 30s
`

// joinEntry makes the entry a member. The seed may be behind NAT, so it calls the entry, whose own join waits for that.
func (c *command) joinEntry(ctx context.Context) error {
	if err := c.join(ctx, c.seed, c.entry); err != nil { // a member goes on calling until it is answered
		return err
	}
	if err := c.join(ctx, c.entry, c.seed); err != nil {
		return err
	}
	if err := c.entry.AwaitUp(ctx, readyTimeout); err != nil {
		return c.entry.Fail(err, "journalctl -u orch, there, says more. Then run orch install again")
	}
	return nil
}

// join has the agent of m, which runs, join the seed's cluster at the machine through. That agent itself refuses if it has got a job
// meanwhile.
func (c *command) join(ctx context.Context, m, through *machine.Machine) error {
	token, err := c.seed.Token(ctx)
	if err != nil {
		return c.seed.Fail(err, "run orch install again")
	}
	var failures []error
	for _, peer := range peersOf(through.Facts, m.Facts, c.settings) {
		m.Notef("joining %s at %s", through.Agent.Self.Name, peer)
		if _, err = m.Run(ctx, m.Shell()+machine.Assign("peer", peer)+joinScript, token); err == nil {
			return nil
		}
		failures = append(failures, err)
		if ctx.Err() != nil || errors.Is(err, ssh.ErrConnection) {
			break
		}
		_ = m.AwaitUp(ctx, readyTimeout) // it goes back to its own cluster; if not, the next join says so
	}
	return m.Fail(errors.Join(failures...), "mend that, and run orch install again")
}

// printResult prints the members, and warns of what will be in the way.
func (c *command) printResult() error {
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
