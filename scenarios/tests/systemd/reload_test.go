package systemd_test

import (
	"regexp"
	"testing"

	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/runtime/docker/tinyimage/loadgen"
	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
	"github.com/exitae337/orchestergo/scenarios/tests/systemd/systemdtest"
)

// A reloadRig is a fleet whose service web has one task, on third. The laptop asks for it by a domain at first, and a task on second by
// its name.
type reloadRig struct {
	*fleet

	sessions []liveSession
}

const (
	oldAgents = "orch nodes --format '{{.OldAgents}}' | xargs"
	// agentCount prints how many processes of agents a server has.
	agentCount = "grep -lzx start $(grep -lx orch /proc/[0-9]*/comm | sed s/comm/cmdline/) /dev/null | wc -l"
)

func newReloadRig(t *testing.T, f *fleet) *reloadRig {
	f.laptop.Must(t, "orch install "+allServers+" && echo "+f.first.Addr+" web.lan >>/etc/hosts")
	f.laptop.Copy(t, dockertest.Program(t), "/opt/tiny")
	f.first.Must(t, "orch run --name web --constraint node.name==third --domain web.lan:8080,http --health-http :8080/ tiny site 8080")
	f.first.Must(t, "orch run --name client --constraint node.name==second tiny sleep")
	f.laptop.Await(t, "curl -sm 5 http://web.lan/", "web.0")
	return &reloadRig{f, []liveSession{openWebSocket(t, f.laptop, "web.lan"), openPostgresSession(t, f.second, f.third)}}
}

// newReleasedRig returns a rig whose servers run a release, and whose laptop has this build.
func newReleasedRig(t *testing.T, release releasetest.Release) *reloadRig {
	released := release.Binary(t)
	current, err := rig.OrchBinary()
	must(t, err)

	f := bootFleet(t, systemdtest.New(t))
	f.laptop.Copy(t, released, "/usr/local/bin/orch")
	r := newReloadRig(t, f)
	f.laptop.Copy(t, current, "/usr/local/bin/orch")
	return r
}

// unnoticed fails the test if a request fails during do, a session ends, or a task restarts.
func (r *reloadRig) unnoticed(t *testing.T, do func()) {
	t.Helper()
	loads := map[string]func() loadgen.Result{
		"by domain": startLoad(t, r.laptop.Command(t.Context(), "/opt/tiny load http://web.lan/")),
		"by name":   startLoad(t, r.second.Command(t.Context(), inTaskOf("client")+"/tiny load http://web:8080/")),
	}
	r.stays(t, taskProcesses+"; true", do)
	for way, stop := range loads {
		got := stop()
		t.Logf("requests %s: %+v", way, got)
		if got.Sent == 0 || len(got.Failed) > 0 {
			t.Errorf("requests %s: got %+v, want that none fails", way, got)
		}
	}
	for _, ask := range r.sessions {
		must(t, ask())
	}
}

func (r *reloadRig) upgradeAll(t *testing.T) {
	r.laptop.Must(t, "echo >>/usr/local/bin/orch") // which makes it another program
	r.unnoticed(t, func() { exitsWith(t, r.laptop, "orch upgrade "+allServers, 0, "root@third: the agent was ready") })
	r.second.Await(t, oldAgents, "^1 1 1\n")
	exitsWith(t, r.second, "orch nodes", 0, "ready (1 old agent)")
}

// upgradeWithCopies is upgradeAll while a task writes to a volume that has copies on the other servers.
func (r *reloadRig) upgradeWithCopies(t *testing.T) {
	const versions = "orch nodes --format '{{.Version}}'"
	onAllNodes := func(version string) string { return "^(" + regexp.QuoteMeta(version) + "\n){3}$" }
	r.runDatabase(t)
	r.first.Await(t, versions, onAllNodes(releasetest.Latest.Version))

	r.stays(t, taskProcesses, func() {
		r.upgradeAll(t)
		r.first.Await(t, versions, onAllNodes(r.laptop.Must(t, "orch version --format '{{.Client.Version}}'")))
		r.awaitCopies(t)
		r.first.Must(t, "orch volume verify data")
	})
	r.first.Must(t, "orch rm db && orch volume rm data")
}

// TestReload replaces agents under requests, while a WebSocket and a session of Postgres stay open across machines. The first agents are
// those of the latest release, and orch upgrade replaces them node by node.
func TestReload(t *testing.T) {
	rig.ParallelLong(t)
	r := newReleasedRig(t, releasetest.Latest)
	steps := inTurn{t}

	steps.run("an upgrade of all machines", r.upgradeWithCopies)
	steps.run("reloads in a row read the settings afresh", func(t *testing.T) {
		const apply = " >/etc/orch/env && systemctl reload orch && orch nodes --format '{{if .Self}}{{.Allow}}{{end}}'"
		r.unnoticed(t, func() {
			exitsWith(t, r.third, "echo ORCH_ALLOW=devices"+apply, 0, "[devices]")
			exitsWith(t, r.third, "echo"+apply, 0, "[]")
			r.third.Await(t, agentCount, "^2\n") // requests alone keep no old agent
		})
		exitsWith(t, r.first, "orch status", 0)
	})
	steps.run("an old agent logs its last requests", func(t *testing.T) {
		r.laptop.Must(t, "curl -fsm 60 'http://web.lan/slow?wait=5s' & ssh first systemctl reload orch && wait $!")
		r.second.Await(t, "orch logs --requests --grep /slow web", ` 200 GET http://web.lan/slow .* first web.0`)
	})
	steps.run("the agent goes on if its successor fails", r.failReloads)
	steps.run("a new secret ends old agents", func(t *testing.T) {
		r.first.Must(t, "orch token rotate --yes")
		for _, m := range r.servers {
			m.Await(t, agentCount, "^1\n")
		}
		r.first.Await(t, "orch nodes --format '{{.Status}}'", `^ready\nready\nready\n$`)
	})
	steps.run("a stop ends old agents, and lets a request of another node end well", func(t *testing.T) {
		r.leaveOldAgent(t, r.third)
		r.laptop.Must(t, "curl -fsm 60 -d x 'http://web.lan/?wait=2500ms' & ssh third 'sleep 0.5; systemctl stop orch' && wait $!")
		r.third.Await(t, agentCount, "^0\n")
		exitsWith(t, r.third, "systemctl show orch -p Result && systemctl start orch", 0, "Result=success")
	})
	steps.run("an uninstall ends old agents", func(t *testing.T) {
		r.leaveOldAgent(t, r.first)
		r.laptop.Must(t, "orch uninstall root@first")
		r.first.Await(t, tracesOfOrch, `^$`)
	})
}

// leaveOldAgent reloads m while a WebSocket passes through it.
func (r *reloadRig) leaveOldAgent(t *testing.T, m *systemdtest.Machine) {
	r.laptop.Await(t, "curl -sm 5 http://web.lan/", "web.0")
	ask := openWebSocket(t, r.laptop, "web.lan")
	m.Must(t, "systemctl reload orch")
	must(t, ask())
}

func (r *reloadRig) failReloads(t *testing.T) {
	r.packFailing(t)
	r.unnoticed(t, func() {
		r.stays(t, agentProcess, func() {
			// The first is found before the node is released, and the second after that.
			for _, wrong := range []string{"ORCH_ALLOW=nonsense", "ORCH_API=127.0.0.1:22"} {
				r.first.Must(t, "echo "+wrong+" >/etc/orch/env && ! systemctl reload orch && rm /etc/orch/env")
				r.first.Await(t, "orch nodes --format '{{.Status}}'", `^ready\nready\nready\n$`)
			}
			r.second.Await(t, "orch status; true", "node first failed to reload")
			r.stays(t, "cksum /usr/local/bin/orch.*", func() {
				r.takeBack(t, "exit", "", "the new agent exited", "failing on purpose")
			})
			r.second.Must(t, "sed -i '/^ExecStart=/s/$/ --label a=b/' /etc/systemd/system/orch.service && systemctl daemon-reload")
			exitsWith(t, r.second, "systemctl reload orch", 1)
			r.second.Await(t, "journalctl -u orch -n 10", "closes open connections: systemctl restart orch")
		})
		r.first.Must(t, "systemctl reload orch && test ! -e /var/lib/orch/reload/failed")
	})
}

// TestReloadBehindNAT upgrades two machines that nobody can dial, and the relay between them.
func TestReloadBehindNAT(t *testing.T) {
	rig.ParallelLong(t)
	f := bootFleet(t, systemdtest.New(t))
	for _, m := range f.servers[1:] {
		m.Must(t, "for p in tcp udp; do iptables -A INPUT -i eth0 -p $p --dport 7071:7072 -m conntrack --ctstate NEW -j DROP; done")
	}
	f.first.Must(t, "ip address add 203.0.113.7/32 dev eth0 && mkdir -p /etc/orch && echo ORCH_ADVERTISE=203.0.113.7 >/etc/orch/env")
	r := newReloadRig(t, f)
	f.second.Await(t, "orch nodes --format '{{.Name}}:{{.Via}}'", "third:first")
	r.upgradeAll(t)
	f.first.Must(t, "orch rm pg psql web") // an idle psql would keep its half of the connection open
	f.second.Await(t, oldAgents, "^0 0 0\n")

	// An agent whose command line has changed can only be restarted.
	f.third.Must(t, "sed -i '/^ExecStart=/s/$/ --label a=b/' /etc/systemd/system/orch.service && systemctl daemon-reload")
	f.laptop.Must(t, "echo >>/usr/local/bin/orch && orch upgrade root@third")
	f.third.Await(t, "orch nodes --format '{{.Name}}:{{.Labels.a}}'", "third:b")
}
