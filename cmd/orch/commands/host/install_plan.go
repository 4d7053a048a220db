package host

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/machine"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/gossip/ipscope"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// maxSkew is how far the clock of a machine may be from that of the seed. At twice as much, a node refuses to create jobs.
const maxSkew = 30 * time.Second

// A candidate is a machine that is to become a node.
type candidate struct {
	machine.Facts
	Jobs, Secrets, Volumes int // what its own cluster has; only counted if that is another one, and has no other member
}

// A plan says what a candidate needs. The zero value is that of a member whose agent runs.
type plan struct {
	Send  bool // it gets the program
	Unit  bool // it gets the unit
	Start bool // it gets the settings, and its agent is started
	Join  bool
}

// decide checks a candidate, and returns its plan or all that is wrong with it. The seed is the machine whose cluster all others join,
// and may be the candidate. Settings are those that the user has given.
func decide(c candidate, seed machine.Facts, settings machine.Settings) (plan, console.ErrorList) {
	if c.OS != "linux" || c.Arch != "amd64" && c.Arch != "arm64" {
		return plan{}, console.ErrorList{
			machine.Refuse(c.Name, "omit this host", "unsupported platform %s/%s: a node requires Linux on amd64 or arm64", c.OS, c.Arch),
		}
	}
	p := plan{
		// A program that has run on these data stays: to replace it is an upgrade.
		Send:  c.Program == "" || !c.Packaged && c.Unit == "" && c.Cluster == "",
		Unit:  c.Unit == "",
		Start: c.PID == 0,
		Join:  c.Name != seed.Name && (!isMember(c.Facts, seed) || needsReadmission(c.Facts, seed)),
	}
	settings = effective(c.Facts, settings)
	problems := slices.Concat(checkSystem(c.Facts), c.CheckDirs(), checkDocker(c.Facts, settings), checkCluster(c, seed, settings))
	if skew := c.Ahead - seed.Ahead; p.Join && skew.Abs() > maxSkew {
		way := "ahead of"
		if skew < 0 {
			way = "behind"
		}
		problems = append(problems, machine.Refuse(c.Name, "to sync the clocks, run on both hosts: timedatectl set-ntp true",
			"the clock is %s %s %s", output.Span(skew.Abs()), way, seed.Name))
	}
	for _, port := range settings.Ports() {
		if p.Start && slices.Contains(c.Listens, port) {
			const hint = "choose other ports with --env ORCH_PORTS=BASE, or stop the program that uses the port; to find it, run on the host: ss -lntup 'sport = %d'"
			problems = append(problems, machine.Refuse(c.Name, fmt.Sprintf(hint, port.Number), "port %s is in use", port))
		}
	}
	return p, problems
}

// isMember reports whether f has the secret of the seed's cluster.
func isMember(f, seed machine.Facts) bool { return f.Cluster != "" && f.Cluster == seed.Cluster }

// isBanned reports whether the agent of f knows that its node was removed from its cluster.
func isBanned(f machine.Facts) bool { return f.Agent != nil && f.Agent.Self.HasAlarm(api.AlarmRemoved) }

// needsReadmission reports whether f, which has the secret of the seed's cluster, was removed from it. An agent that is cut off does not
// know that yet. The result is false while the agent is stopped.
func needsReadmission(f, seed machine.Facts) bool {
	if f.Agent == nil || seed.Agent == nil {
		return isBanned(f)
	}
	return isBanned(f) || !slices.ContainsFunc(seed.Agent.Nodes, func(n api.Node) bool { return n.ID == f.Agent.Self.ID })
}

// effective returns the settings with which the agent of f will run. An agent that runs already keeps its own.
func effective(f machine.Facts, given machine.Settings) machine.Settings {
	s := machine.Settings{}
	maps.Copy(s, f.Settings)
	if f.PID == 0 {
		maps.Copy(s, given)
	}
	return s
}

func checkSystem(f machine.Facts) (problems console.ErrorList) {
	refuse := func(hint, format string, args ...any) {
		problems = append(problems, machine.Refuse(f.Name, hint, format, args...))
	}
	if len(f.Lacks) > 0 {
		refuse("install gzip and coreutils on the host", "required tools not found: %s", strings.Join(f.Lacks, ", "))
	}
	switch {
	case !f.Systemd:
		refuse("copy the binary to the host and configure its init system to run orch start", "systemd is not running")
	case f.Masked:
		refuse("run on the host: systemctl unmask orch", "the systemd unit orch.service is masked")
	case f.Unit != "" && f.Program == "" && !strings.HasPrefix(f.Command, machine.ProgramPath+" "):
		program, _, _ := strings.Cut(f.Command, " ")
		refuse("copy orch to "+cmp.Or(program,
			"the unit's ExecStart path")+" on the host; keep the unit, since it may have settings that the node needs",
			"%s refers to a binary that does not exist", f.Unit)
	}
	return problems
}

func checkDocker(f machine.Facts, settings machine.Settings) console.ErrorList {
	const get = "install Docker 20.10 or later on the host, from Docker's or the distribution's packages"
	refuse := func(hint, format string, args ...any) console.ErrorList {
		return console.ErrorList{machine.Refuse(f.Name, hint, format, args...)}
	}
	switch {
	case !settings.UsesDocker():
		return nil
	case f.Docker == nil:
		return refuse(get, "Docker is not installed")
	case f.Docker.Version == "":
		return refuse("run on the host: systemctl enable --now docker", "Docker is not responding")
	case f.Docker.Snap:
		return refuse(get, "Docker was installed from snap, which cannot run orch tasks")
	case wire.CompareVersions(f.Docker.Version, "20.10") < 0:
		return refuse(get, "Docker %s is too old", f.Docker.Version)
	case f.Docker.Arch != "" && f.Docker.Arch != f.Arch:
		return refuse("install a 64-bit operating system with Docker for "+f.Arch+": a 64-bit kernel is not enough",
			"the kernel is %s, but Docker is built for %s and cannot run orch's own containers", f.Arch, f.Docker.Arch)
	}
	return nil
}

// warnings returns what a machine will not do as a node, although it can be one.
func warnings(f machine.Facts, given machine.Settings) (all []string) {
	if hides := f.HidesPackage(); hides != "" {
		all = append(all, hides)
	}
	if f.Docker == nil || f.Docker.Version == "" || !effective(f, given).UsesDocker() {
		return all
	}
	if f.Docker.NoMemoryLimit {
		all = append(all, "the kernel has no memory cgroup, so Docker ignores --memory. Add cgroup_enable=memory "+
			"to the kernel's command line (on Raspberry Pi OS, in /boot/firmware/cmdline.txt), and reboot")
	}
	if f.Docker.NoCPULimit {
		all = append(all, "Docker cannot enforce CPU limits: the kernel requires the cpu cgroup with CONFIG_CFS_BANDWIDTH")
	}
	return all
}

// checkCluster refuses a candidate that would lose anything by joining the seed, or of which that is not known.
func checkCluster(c candidate, seed machine.Facts, settings machine.Settings) console.ErrorList {
	refuse := func(hint, format string, args ...any) console.ErrorList {
		return console.ErrorList{machine.Refuse(c.Name, hint, format, args...)}
	}
	either := "to add hosts to this host's cluster, list it first; to remove it from its cluster, run: orch uninstall " + c.Name
	switch {
	case c.PID != 0 && c.Agent == nil:
		return refuse("for details, run on the host: journalctl -u orch", "the agent is not responding: %s", c.Silence)
	case c.Cluster == "" && settings["ORCH_JOIN"] != "":
		return refuse("remove ORCH_JOIN from "+machine.SettingsPath+" on the host",
			"the agent is configured to join %s", settings["ORCH_JOIN"])
	case c.Name == seed.Name && isBanned(c.Facts):
		return refuse("to readmit it, list a member of the cluster first", "the node was removed from its cluster")
	case c.Name == seed.Name || c.Cluster == "" || isMember(c.Facts, seed):
		return nil
	case c.Agent == nil:
		return refuse("only a single node without jobs can switch clusters; start the agent on the host (systemctl start orch) and try again",
			"%s contains data of another cluster, which cannot be checked while the agent is stopped", c.DataDir)
	case len(c.Agent.Others()) > 0:
		return refuse(either, "the host is already in another cluster, with %s", machine.Names(c.Agent.Others()))
	case c.Jobs+c.Secrets+c.Volumes > 0:
		return refuse(either, "the host already runs its own cluster, with %s, %s and %s",
			output.Count(c.Jobs, "job"), output.Count(c.Secrets, "secret"), output.Count(c.Volumes, "volume"))
	}
	return nil
}

// addressesOf returns the addresses at which the machine from may reach the agent of f, the most likely one first. Both have these
// settings from the user. It returns none if only the agent can tell, as for a name or a port of a router.
func addressesOf(f, from machine.Facts, given machine.Settings) (found []netip.Addr) {
	settings := effective(f, given)
	found = slices.Clone(f.Addresses)
	if chosen := cmp.Or(settings["ORCH_ADVERTISE"], settings["ORCH_BIND"]); chosen != "" {
		a, err := netip.ParseAddr(chosen)
		if err != nil {
			a = f.Interfaces[chosen]
		}
		found = []netip.Addr{a}
	}
	if f.Agent != nil && len(f.Agent.Others()) > 0 { // its address has proved to work
		advertised, _ := netip.ParseAddrPort(f.Agent.Self.Address)
		found = []netip.Addr{advertised.Addr()}
		if int(advertised.Port()) != settings.GossipPort() {
			return nil
		}
	}
	// Virtual machines often have the same address behind a NAT of their own.
	return slices.DeleteFunc(found, func(a netip.Addr) bool { return !a.IsGlobalUnicast() || slices.Contains(from.Addresses, a) })
}

// isPublic reports whether f announces an address on the internet.
func isPublic(f machine.Facts, given machine.Settings) bool {
	addresses := addressesOf(f, machine.Facts{}, given)
	return len(addresses) > 0 && ipscope.IsPublic(addresses[0])
}

// chooseEntry returns the index of the machine through which the others join, or -1 for the seed. That is the seed unless only other
// machines are on the internet: then it may be behind NAT, where they cannot reach it.
func chooseEntry(seed machine.Facts, all []machine.Facts, given machine.Settings) int {
	if isPublic(seed, given) {
		return -1
	}
	return slices.IndexFunc(all, func(f machine.Facts) bool { return isPublic(f, given) })
}

// peersOf returns the addresses of the seed's gossip that the machine from tries in turn. The seed's agent must have answered.
func peersOf(seed, from machine.Facts, given machine.Settings) []string {
	var peers []string
	for _, a := range addressesOf(seed, from, given) {
		peers = append(peers, netip.AddrPortFrom(a, uint16(seed.Settings.GossipPort())).String())
	}
	if !slices.Contains(peers, seed.Agent.Self.Address) {
		peers = append(peers, seed.Agent.Self.Address)
	}
	return peers
}

// checkFirewall returns an error if the machine named from reaches the ports of the one named to at none of its addresses.
// Blocked has those of them at which a connection was neither made nor refused.
func checkFirewall(from, to string, addresses []netip.Addr, ports []int, blocked []netip.AddrPort) error {
	var closed []string
	for _, a := range addresses {
		before := len(closed)
		for _, port := range ports {
			if at := netip.AddrPortFrom(a, uint16(port)); slices.Contains(blocked, at) {
				closed = append(closed, at.String())
			}
		}
		if len(closed) == before {
			return nil
		}
	}
	if len(closed) == 0 {
		return nil
	}
	return machine.Refuse(to, fmt.Sprintf("open ports %d/tcp, %[1]d/udp and %d/tcp between the hosts, "+
		"or select a shared network with --env ORCH_ADVERTISE=INTERFACE. For hosts behind NAT, also list a server with a public "+
		"address. If that address is not on the server's interface, first install the server alone with --env ORCH_ADVERTISE=ADDRESS",
		ports[0], ports[1]),
		"unreachable from %s at %s", from, strings.Join(closed, ", "))
}
