package host

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/machine"
)

func bare(name string) machine.Facts {
	return machine.Facts{Name: name, OS: "linux", Arch: "amd64", Systemd: true, Docker: &machine.Docker{Version: "20.10.24"}}
}

// run makes c a machine whose agent runs in a cluster with these other members.
func run(c *candidate, cluster string, others ...string) {
	c.Program, c.Unit, c.PID, c.Cluster, c.Listens = machine.ProgramPath, machine.UnitPath, 7, cluster, c.Settings.Ports()
	c.Agent = &machine.Agent{Self: api.Node{ID: "self"}, Nodes: []api.Node{{ID: "self"}}}
	for _, name := range others {
		c.Agent.Nodes = append(c.Agent.Nodes, api.Node{ID: api.NodeID(name), Name: name})
	}
}

func TestDecide(t *testing.T) {
	all := plan{Send: true, Unit: true, Start: true, Join: true}
	ban := func(c *candidate) { c.Agent.Self.Alarms = []api.Alarm{{Code: api.AlarmRemoved}} }
	stop := func(c *candidate) { c.PID, c.Agent, c.Listens = 0, nil, nil }
	for _, tt := range []struct {
		name   string
		change func(*candidate)
		given  machine.Settings
		want   plan
		says   string // the problem, if there is one
	}{
		{name: "bare", change: func(*candidate) {}, want: all},
		{name: "a program that has never run", change: func(c *candidate) { c.Program = machine.ProgramPath }, want: all},
		{name: "the package", want: plan{Start: true, Join: true},
			change: func(c *candidate) {
				c.Program, c.Packaged, c.Unit = "/usr/bin/orch", true, "/usr/lib/systemd/system/orch.service"
			}},
		{name: "alone and empty", change: func(c *candidate) { run(c, "own") }, want: plan{Join: true}},
		{name: "a member", change: func(c *candidate) { run(c, "ours", "a"); c.Ahead = time.Hour }},
		{name: "a member that is stopped", change: func(c *candidate) { run(c, "ours"); stop(c) }, want: plan{Start: true}},
		{name: "a removed node", change: func(c *candidate) { run(c, "ours", "a"); ban(c) }, want: plan{Join: true}},
		{name: "it has left", change: func(c *candidate) { run(c, ""); stop(c) }, want: plan{Start: true, Join: true}},
		{name: "the seed, with jobs", change: func(c *candidate) { run(c, "ours"); c.Name, c.Jobs = "seed", 1 }},
		{name: "no Docker, and none wanted", change: func(c *candidate) { c.Docker = nil },
			given: machine.Settings{"ORCH_DRIVERS": "process"}, want: all},
		{name: "other ports", change: func(c *candidate) { c.Listens = c.Settings.Ports() },
			given: machine.Settings{"ORCH_PORTS": "8000"}, want: all},

		{name: "another cluster", change: func(c *candidate) { run(c, "own", "x", "y") }, says: "already in another cluster, with x, y"},
		{name: "a removed seed", change: func(c *candidate) { run(c, "ours", "a"); ban(c); c.Name = "seed" }, says: "was removed"},
		{name: "jobs", change: func(c *candidate) { run(c, "own"); c.Jobs = 2 }, says: "its own cluster, with 2 jobs"},
		{name: "only a secret", change: func(c *candidate) { run(c, "own"); c.Secrets = 1 }, says: "1 secret"},
		{name: "only a volume", change: func(c *candidate) { run(c, "own"); c.Volumes = 1 }, says: "1 volume"},
		{name: "unknown data", change: func(c *candidate) { run(c, "own"); stop(c) }, says: "contains data of another cluster"},
		{name: "silent", change: func(c *candidate) { run(c, "own"); c.Agent = nil }, says: "is not responding"},
		{name: "set to join", change: func(c *candidate) { c.Settings = machine.Settings{"ORCH_JOIN": "x"} }, says: "configured to join x"},
		{name: "processor", change: func(c *candidate) { c.Arch = "armv7l" }, says: "unsupported platform linux/armv7l"},
		{name: "no systemd", change: func(c *candidate) { c.Systemd = false }, says: "systemd is not running"},
		{name: "masked", change: func(c *candidate) { c.Masked = true }, says: "masked"},
		{name: "a unit without its program", change: func(c *candidate) { c.Unit, c.Command = "u", "/opt/orch start" },
			says: "does not exist"},
		{name: "no Docker", change: func(c *candidate) { c.Docker = nil }, says: "Docker is not installed"},
		{name: "old Docker", change: func(c *candidate) { c.Docker.Version = "19.03.9" }, says: "too old"},
		{name: "a 32-bit system", change: func(c *candidate) { c.Docker.Arch = "386" }, says: "Docker is built for 386"},
		{name: "a link to nowhere", change: func(c *candidate) { c.BrokenDirs = []string{machine.DataDir} }, says: "symbolic link"},
		{name: "snap", change: func(c *candidate) { c.Docker.Snap = true }, says: "snap"},
		{name: "clock", change: func(c *candidate) { c.Ahead = -40 * time.Second }, says: "40s behind seed"},
		{name: "port", change: func(c *candidate) { c.Listens = []machine.Port{{Number: 7071, Protocol: "udp"}} },
			says: "7071/udp is in use"},
	} {
		c, seed := candidate{Facts: bare("m")}, bare("seed")
		seed.Cluster = "ours"
		tt.change(&c)
		switch got, problems := decide(c, seed, tt.given); {
		case tt.says == "" && (got != tt.want || len(problems) > 0):
			t.Errorf("%s: got %+v and %q, want %+v", tt.name, got, []error(problems), tt.want)
		case tt.says != "" && (len(problems) != 1 || !strings.Contains(problems.Error(), tt.says) || exit.Hint(problems[0]) == ""):
			t.Errorf("%s: got %q, want only %q, with a hint", tt.name, []error(problems), tt.says)
		}
	}
}

func addresses(texts ...string) (all []netip.Addr) {
	for _, text := range texts {
		all = append(all, netip.MustParseAddr(text))
	}
	return all
}

func TestPeersOf(t *testing.T) {
	for _, tt := range []struct {
		name, advertised string
		members          []string
		settings         machine.Settings
		from             []netip.Addr
		want             string
	}{
		{"alone", "10.0.2.15:7071", nil, nil, nil, "[10.0.2.15:7071 192.168.56.2:7071]"},
		{"each behind its own NAT", "10.0.2.15:7071", nil, nil, addresses("10.0.2.15"), "[192.168.56.2:7071 10.0.2.15:7071]"},
		{"an interface", "100.64.0.2:7071", nil, machine.Settings{"ORCH_ADVERTISE": "tailscale0"}, nil, "[100.64.0.2:7071]"},
		{"a member of several", "172.16.0.2:7071", []string{"x"}, nil, nil, "[172.16.0.2:7071]"},
		{"a port of a router", "203.0.113.7:9071", []string{"x"}, nil, nil, "[203.0.113.7:9071]"},
	} {
		seed := candidate{Facts: bare("seed")}
		run(&seed, "ours", tt.members...)
		seed.Settings, seed.Addresses, seed.Agent.Self.Address = tt.settings, addresses("10.0.2.15", "192.168.56.2"), tt.advertised
		seed.Interfaces = map[string]netip.Addr{"tailscale0": netip.MustParseAddr("100.64.0.2")}
		if got := fmt.Sprint(peersOf(seed.Facts, machine.Facts{Addresses: tt.from}, nil)); got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestChooseEntry(t *testing.T) {
	at := func(address string, settings machine.Settings) machine.Facts {
		return machine.Facts{Addresses: addresses(address), Settings: settings}
	}
	home, server := at("192.168.1.10", nil), at("203.0.113.7", nil)
	cloud := at("10.0.0.5", machine.Settings{"ORCH_ADVERTISE": "203.0.113.8"})
	for _, tt := range []struct {
		name string
		seed machine.Facts
		all  []machine.Facts
		want int
	}{
		{"a private network", home, []machine.Facts{home, at("192.168.1.11", nil)}, -1},
		{"the seed is a server", server, []machine.Facts{home, cloud}, -1},
		{"the seed is at home", home, []machine.Facts{home, server, cloud}, 1},
		{"a server that announces its address", home, []machine.Facts{cloud}, 0},
	} {
		if got := chooseEntry(tt.seed, tt.all, nil); got != tt.want {
			t.Errorf("%s: got %d, want %d", tt.name, got, tt.want)
		}
	}
}

func TestCheckFirewall(t *testing.T) {
	for blocked, want := range map[string]bool{"": false, "10.0.0.1:1 10.0.0.1:2": false, "10.0.0.1:1 10.0.1.1:2": true} {
		var list []netip.AddrPort
		for word := range strings.FieldsSeq(blocked) {
			list = append(list, netip.MustParseAddrPort(word))
		}
		if err := checkFirewall("a", "b", addresses("10.0.0.1", "10.0.1.1"), []int{1, 2}, list); (err != nil) != want {
			t.Errorf("with %q blocked: got %v, want an error: %v", blocked, err, want)
		}
	}
}

func TestParseSettings(t *testing.T) {
	root, start := &cobra.Command{}, &cobra.Command{Use: "start"}
	root.AddCommand(start)
	for _, flag := range []string{"label", "token", "name", "advertise"} {
		start.Flags().String(flag, "", "")
	}
	for setting, want := range map[string]string{
		"ORCH_LABEL=zone=a,rack=1": "", "ORCH_ADVERTISE=eth1": "", "ORCH_ADVERTISE=10.0.0.1": "one host at a time",
		"ORCH_NAME=a":  "one host at a time",
		"ORCH_LABLE=a": "expected a flag", "LABEL=a": "expected a flag", "ORCH_LABEL": "expected a flag", "ORCH_LABEL=a\nB=c": "must not contain",
		"ORCH_TOKEN=orch-join-1-x": "managed by orch install", "orch-join-1-x": "expected a flag",
	} {
		got, err := parseSettings(root, []string{setting}, 2)
		key, value, _ := strings.Cut(setting, "=")
		text := fmt.Sprint(err)
		if want == "" && got[key] != value || !strings.Contains(text, want) || strings.Contains(text, "orch-join-") {
			t.Errorf("%q: got %v and %v, want %q and no token", setting, got, err, want)
		}
	}
}
