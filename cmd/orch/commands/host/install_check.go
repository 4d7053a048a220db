package host

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/machine"
	"github.com/exitae337/orchestergo/cmd/orch/internal/ssh"
)

// check finds the seed and makes the plans, or returns all that is wrong. It changes nothing.
func (c *installCommand) check(ctx context.Context, named *machine.NamedAPI, isNew bool) (err error) {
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
			return m.Fail(fmt.Errorf("cannot inspect the host's current cluster: %w", err),
				"for details, run on the host: journalctl -u orch")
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
func (c *installCommand) findSeed(ctx context.Context, named *machine.NamedAPI) (*machine.Machine, error) {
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
		"cannot join the cluster at %s: the join token is not available through the API", cluster.Address)
}

// isNodeHere reports whether the machine on which this program runs is a node.
func isNodeHere(ctx context.Context) bool {
	_, err := os.Stat(machine.DataDir + "/secret")
	return err == nil || exec.CommandContext(ctx, "systemctl", "is-active", "--quiet", "orch").Run() == nil
}

// count returns m as a candidate. If its agent is alone in another cluster, it asks what that cluster has.
func (c *installCommand) count(ctx context.Context, m *machine.Machine) (candidate, error) {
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
func (c *installCommand) probe(ctx context.Context, from, to *machine.Machine) error {
	settings := effective(to.Facts, c.settings)
	addresses := addressesOf(to.Facts, from.Facts, c.settings)
	ports := []int{settings.GossipPort(), settings.PeerPort()}
	var script strings.Builder
	script.WriteString(probeScript)
	for _, a := range addresses {
		for _, port := range ports {
			at := netip.AddrPortFrom(a, uint16(port))
			fmt.Fprintf(&script, "probe %s %d %s &\n", ssh.Quote(a.String()), port, ssh.Quote(at.String()))
		}
	}
	out, err := from.Run(ctx, script.String()+"wait", nil)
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
