package systemd_test

import (
	"context"
	"fmt"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/runtime/docker/tinyimage"
	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
	"github.com/exitae337/orchestergo/scenarios/tests/systemd/systemdtest"
)

// A fleet is a laptop that has orch, and three servers that have only Docker and the image tiny.
type fleet struct {
	laptop, first, second, third *systemdtest.Machine
	servers                      []*systemdtest.Machine
}

// allServers are the servers of a fleet as arguments. The second one is reached as a user who needs sudo.
const allServers = "root@first admin@second root@third"

func bootFleet(t testing.TB, n *systemdtest.Network) *fleet {
	t.Helper()
	program, err := rig.OrchBinary()
	must(t, err)
	servers, tiny := n.Boot(t, "first", "second", "third"), dockertest.Program(t)
	for _, m := range servers {
		must(t, tinyimage.Import(t.Context(), m.DockerHost(), "tiny", tiny))
	}
	n.Laptop.Copy(t, program, "/usr/local/bin/orch")
	n.Laptop.Write(t, "/root/shop/compose.yaml", `services:
  web:
    image: tiny
    command: [serve, "80"]
    ports: ["8080:80"]
    restart: always
    deploy: {replicas: 3}
`)
	return &fleet{n.Laptop, servers[0], servers[1], servers[2], servers}
}

// onAll runs a line on each server, and returns all that it has printed.
func (f *fleet) onAll(t testing.TB, line string) (out string) {
	t.Helper()
	for _, m := range f.servers {
		out += m.Name + ": " + m.Must(t, line) + "\n"
	}
	return out
}

// serveShop makes a cluster of the bare servers and deploys a Compose file, by two commands. It returns when each server answers.
func (f *fleet) serveShop(t testing.TB) {
	t.Helper()
	if got, want := f.laptop.Must(t, "orch install "+allServers), "the cluster has 3 nodes: first, second, third"; got != want {
		t.Fatalf("orch install: got %q, want %q", got, want)
	}
	f.laptop.Must(t, "cd shop && orch deploy")
	for _, m := range f.servers {
		f.laptop.Await(t, "curl -sm 5 -o /dev/null -w '%{http_code}' http://"+m.Name+":8080/200", "200")
	}
}

// hasContexts checks the stored contexts of the laptop: a line with the name and the addresses of each.
func (f *fleet) hasContexts(t *testing.T, want string) {
	t.Helper()
	if got := f.laptop.Must(t, `orch context ls --format '{{.Name}} {{join .Addresses ","}}' | sed 1d`); got != want {
		t.Errorf("contexts: got %q, want %q", got, want)
	}
}

// exitsWith runs a line that has to end with that code, and to say the words on one of its streams.
func exitsWith(t *testing.T, m *systemdtest.Machine, line string, code int, words ...string) string {
	t.Helper()
	r := m.Run(t, line)
	if r.Code != code {
		t.Fatalf("%s: got exit code %d, want %d", line, r.Code, code)
	}
	rig.Says(t, line, r.Stdout+r.Stderr, words...)
	return r.Stdout + r.Stderr
}

// stays fails the test if a line prints something else on any server after do than before.
func (f *fleet) stays(t *testing.T, line string, do func()) {
	t.Helper()
	before := f.onAll(t, line)
	do()
	if after := f.onAll(t, line); after != before {
		t.Errorf("%s: got\n%swant as before\n%s", line, after, before)
	}
}

// Lines that describe a server.
const (
	// tracesOfOrch lists the files, units, processes and objects of Docker that orch has there, other than volumes.
	tracesOfOrch = `find /usr/local/bin /usr/bin /etc /var/lib /run -maxdepth 4 -name 'orch*' -not -path '/var/lib/docker/*'
systemctl list-units --all --no-legend 'orch*'; grep -lx orch /proc/[0-9]*/comm 2>/dev/null
docker ps -a --format '{{.Names}}'; docker network ls --format '{{.Name}}' | grep orch; docker image ls -q 'orch*'; true`
	agentProcess = "systemctl show orch -p MainPID"
	canReload    = "systemctl show orch -p CanReload"
	// taskProcesses changes if any task stops or starts.
	taskProcesses = "docker inspect -f '{{.Name}} {{.State.Pid}} {{.State.StartedAt}}' $(docker ps -aq -f label=orch.task) | sort"
)

// inTurn runs subtests that build on each other, until one fails.
type inTurn struct{ t *testing.T }

func (s inTurn) run(name string, f func(*testing.T)) {
	s.t.Helper()
	if !s.t.Run(name, f) {
		s.t.FailNow()
	}
}

// TestInstallAndUninstall takes three bare servers to a cluster, and back.
func TestInstallAndUninstall(t *testing.T) {
	rig.ParallelLong(t)
	f, steps := bootFleet(t, systemdtest.New(t)), inTurn{t}
	steps.run("a failed check changes nothing", f.failChecks)
	steps.run("another cluster is refused", f.refuseOtherCluster)
	steps.run("two commands serve a Compose file", func(t *testing.T) {
		f.serveShop(t)
		f.hasContexts(t, "first ssh://root@first,ssh://admin@second,ssh://root@third")
		exitsWith(t, f.laptop, "orch scale shop-web=3", 0, `Using context "first"`)
		if got := f.onAll(t, `journalctl | grep -c orch-join- || true`); strings.Count(got, ": 0\n") != 3 {
			t.Errorf("lines of the journals, where sudo logs command lines, with a token: got\n%swant none", got)
		}
	})
	steps.run("a second run changes nothing", func(t *testing.T) {
		f.stays(t, agentProcess+"; stat -c %i /usr/local/bin/orch /etc/systemd/system/orch.service", func() {
			exitsWith(t, f.laptop, "orch install --dry-run "+allServers, 0, "root@third would not be changed")
			exitsWith(t, f.laptop, "orch install "+allServers, 0, "the cluster has 3 nodes")
		})
	})
	steps.run("a machine that cannot leave keeps all", func(t *testing.T) {
		f.third.Must(t, "orch run --name only --constraint node.name==third tiny sleep")
		out := exitsWith(t, f.laptop, "orch uninstall --timeout 1s root@third", 1, "failed to leave the cluster", "only.0")
		f.third.Must(t, "test -f /var/lib/orch/secret && "+rig.AdviceIn(t, out, "to cancel, run on the host: (orch .*)")+" && orch rm only")
		f.third.Must(t, "systemctl stop orch")
		exitsWith(t, f.laptop, "orch uninstall root@third", 4, "the agent is not running", "nothing was changed")
		exitsWith(t, f.laptop, "orch install "+allServers, 0, "root@third: starting the agent")
	})
	var gone time.Time // when third was uninstalled
	steps.run("a machine goes", func(t *testing.T) {
		f.third.Await(t, "orch nodes --format '{{.Status}}'", `^ready\nready\nready\n$`)
		f.runDatabase(t)
		gone = time.Now()
		exitsWith(t, f.laptop, rig.Recipe(t, "install.md", "Uninstall", 1), 0, "root@third: orch was removed", "kept: copy of volume data")
		f.hasContexts(t, "first ssh://root@first,ssh://admin@second")
		f.third.Await(t, tracesOfOrch+"; docker volume ls -q --filter name=orch", `^orch-engine\n$`)
		f.first.Await(t, "orch ps shop-web --format '{{.State}}'; orch nodes --format '{{.Name}}'",
			`^running\nrunning\nrunning\nfirst\nsecond\n$`)
	})
	steps.run("a second cluster gets a warning", func(t *testing.T) {
		exitsWith(t, f.laptop, "orch install --dry-run root@third", 0, "forms a separate cluster", "--context first install root@third")
	})
	steps.run("a member adds a machine after a break", func(t *testing.T) {
		// Without a failover delay, a replica would move to the new node during the next step.
		f.first.Must(t, "orch update shop-web --failover-after 1s")

		f.first.Must(t, "scp /usr/local/bin/orch third:/usr/local/bin/ && orch systemd | ssh third 'cat >/etc/systemd/system/orch.service'")
		exitsWith(t, f.first, "orch install --env ORCH_LABEL==b root@third", 1, "the agent failed to start", `--label "=b"`)
		exitsWith(t, f.first, "orch install --env ORCH_LABEL=zone=b root@third", 0, "the cluster has 3 nodes")
		exitsWith(t, f.first, "orch nodes --format '{{.Name}}:{{.Labels.zone}}'", 0, "third:b")
		f.awaitCopies(t)
		const oldest = `orch volume inspect data --format '{{if eq .NodeName "third"}}{{(index .Past 0).Unix}}{{end}}'`
		if got, err := strconv.ParseInt(f.first.Must(t, oldest), 10, 64); err != nil || got > gone.Unix() {
			t.Errorf("the oldest moment of the copy on third: got %d, %v, want one up to %d, when it has left", got, err, gone.Unix())
		}
	})
	steps.run("an agent that never reports to this release's unit is taken back", func(t *testing.T) {
		f.packFailing(t)
		f.stays(t, taskProcesses, func() { f.takeBack(t, "hang", "", "the new agent was not ready in time") })
	})
	steps.run("the whole cluster goes, and its data stay", f.endCluster)
}

func (f *fleet) failChecks(t *testing.T) {
	f.stays(t, tracesOfOrch, func() {
		exitsWith(t, f.laptop, "orch install root@first guest@second", 1, "guest@second: ", "passwordless sudo")
		exitsWith(t, f.laptop, "orch install root@first root@second:2222", 7, "ssh ssh://root@second:2222")
		exitsWith(t, f.laptop, "orch install root@first root@"+f.first.Addr, 4, "same host as root@first")

		f.first.Copy(t, dockertest.Program(t), "/opt/tiny")
		f.first.Must(t, "systemd-run --unit squatter /opt/tiny listen 7072")
		f.first.Await(t, "ss -Hltn 'sport = 7072'", "7072")
		f.second.Must(t, "systemctl stop docker")
		f.third.Must(t, `printf '#!/bin/sh\nexec /usr/bin/date -d "+5 minutes" "$@"\n' | install /dev/stdin /usr/local/sbin/date`)
		out := exitsWith(t, f.laptop, "orch install "+allServers, 4, "nothing was changed",
			"root@first: port 7072/tcp is in use", "admin@second: Docker is not responding", "ahead of root@first")
		exitsWith(t, f.first, rig.AdviceIn(t, out, "to find it, run on the host: (ss .*)"), 0, "tiny")
		f.first.Must(t, "systemctl stop squatter")
		f.second.Must(t, rig.AdviceIn(t, out, "hint: run on the host: (systemctl .*)"))
		f.third.Must(t, "rm /usr/local/sbin/date")

		const rule = " INPUT -p tcp --dport 7071 -j REJECT --reject-with icmp-host-prohibited"
		f.third.Must(t, "iptables -A"+rule)
		exitsWith(t, f.laptop, "orch install "+allServers, 4, "root@third: unreachable from root@first at "+f.third.Addr+":7071\n")
		f.third.Must(t, "iptables -D"+rule)
	})
}

func (f *fleet) refuseOtherCluster(t *testing.T) {
	f.laptop.Must(t, "orch install root@third admin@second")
	f.hasContexts(t, "third ssh://root@third,ssh://admin@second")
	f.stays(t, agentProcess+"; ls /usr/local/bin; orch nodes -q 2>&1; true", func() {
		exitsWith(t, f.laptop, "orch install root@first root@third", 4, "root@third: the host is already in another cluster, with second")
	})
	f.laptop.Must(t, "orch uninstall admin@second")
	f.third.Must(t, "orch run --name notes -v notes:/data tiny count /data/lines sleep")
	f.third.Await(t, "orch logs notes", "1")
	f.stays(t, agentProcess, func() {
		exitsWith(t, f.laptop, "orch install root@first root@third", 4, "already runs its own cluster, with 1 job")
		out := exitsWith(t, f.third, "ORCH_API=first:7070 orch uninstall", 2, "a host must be specified")
		out = exitsWith(t, f.third, rig.AdviceIn(t, out, "for the local host, run: (.*)"), 2, "third is the last node", "--yes")
		exitsWith(t, f.third, rig.AdviceIn(t, out, "first run (.*) as root"), 0, "1 job")
		exitsWith(t, f.third, "echo n | script -qec 'orch uninstall' /dev/null", 4, "orch cluster backup FILE", "[y/N]")
	})
	f.third.Write(t, "/var/lib/orch/backup", "of a person")
	exitsWith(t, f.third, "echo y | script -qec 'orch uninstall' /dev/null", 0,
		"kept: volume notes, in /var/lib/docker/volumes/notes/_data", "kept: file /var/lib/orch/backup")
	f.third.Must(t, "test -s /var/lib/docker/volumes/notes/_data/lines && rm /var/lib/orch/backup && rmdir /var/lib/orch")
}

// runDatabase runs a task that writes to a volume on first, and returns when both other servers have a copy of it.
func (f *fleet) runDatabase(t *testing.T) {
	t.Helper()
	f.first.Must(t, "orch node cordon second && orch node cordon third")
	f.first.Must(t, "orch run --name db -v data:/data --copies 2 --copy-every 10s --failover-after 1m tiny rows /data/rows")
	f.first.Must(t, "orch node resume second && orch node resume third")
	f.awaitCopies(t)
}

// awaitCopies returns when both copies of the volume of runDatabase show a moment that is not past yet.
func (f *fleet) awaitCopies(t *testing.T) {
	t.Helper()
	line := fmt.Sprintf("orch volume ls --format '{{if .Shows}}{{gt .Shows.Unix %d}}{{end}}' | grep -c true", time.Now().Unix())
	f.first.Await(t, line, "^2")
}

func (f *fleet) endCluster(t *testing.T) {
	out := exitsWith(t, f.laptop, "orch uninstall --yes "+allServers, 0, "first, second, third are the last nodes",
		"root@first: orch was removed\n  kept: volume data, in /var/lib/docker/volumes/data/_data (the volume that tasks last used)\n")
	const kept = "kept: copy of volume data with its history, in /var/lib/docker/volumes/data/orch-copy\n"
	if got := strings.Count(out, kept); got != 2 {
		t.Errorf("got %d lines %q, want 2", got, kept)
	}
	for _, m := range f.servers {
		m.Await(t, tracesOfOrch, `^$`)
		m.Must(t, "find /var/lib/docker/volumes/data -type f -size +0 | grep -E '_data/rows|orch-copy/files/'")
	}
	f.hasContexts(t, "")
	exitsWith(t, f.laptop, "orch uninstall root@first", 0, "orch is not installed", "kept: volume data")
}

// BenchmarkInstall reports the time from three bare servers until each serves a Compose file (s/cluster).
func BenchmarkInstall(b *testing.B) {
	var took time.Duration
	for b.Loop() {
		f := bootFleet(b, systemdtest.New(b))
		began := time.Now()
		f.serveShop(b)
		took += time.Since(began)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(took.Seconds()/float64(b.N), "s/cluster")
}

// TestUpgradeOverSSH upgrades three servers from the latest release, while a task writes to a volume with copies and a client asks a
// service. Their units are still those of 0.4.0, which cannot reload. No task stops, also if the new agent does not come up or the
// connection breaks.
func TestUpgradeOverSSH(t *testing.T) {
	rig.ParallelLong(t)
	old := releasetest.Latest.Binary(t)
	f, steps := bootFleet(t, systemdtest.New(t)), inTurn{t}
	f.installByHand(t, old)
	setLoginShell(t, f.second, "fish")
	setLoginShell(t, f.third, "tcsh")
	f.packProgram(t, "old", old)
	f.packFailing(t)
	f.laptop.Must(t, "export ORCH_API=ssh://admin@second && cd shop && orch deploy && orch cluster backup ../cluster.orch")
	f.runDatabase(t)
	f.first.Await(t, "ls /var/lib/orch/warden", "[0-9a-f]{64}") // the task has a lease
	answers := f.keepAsking(t)
	f.stays(t, taskProcesses+"; cat /etc/systemd/system/orch.service | cksum", func() {
		steps.run("a program that does not run is not used", func(t *testing.T) {
			f.first.Write(t, "/opt/failure", "always")
			f.stays(t, agentProcess+"; ls /usr/local/bin", func() {
				exitsWith(t, f.laptop, "orch upgrade --from failing "+allServers, 1,
					"cannot upload the binary", "the binary does not run on the host")
			})
		})
		steps.run("an agent that exits with 2 is taken back", func(t *testing.T) {
			f.takeBack(t, "exit", "", "the new agent exited", "failing on purpose")
		})
		steps.run("an agent that systemd would restart is taken back", func(t *testing.T) {
			f.takeBack(t, "panic", "", "the new agent exited", "panic: on purpose")
		})
		steps.run("an agent that hangs is taken back, while the connection breaks", func(t *testing.T) {
			f.takeBack(t, "hang", killSSH, "the new agent was not ready in time", "connection lost")
		})
		exitsWith(t, f.first, canReload, 0, "=no")
		steps.run("an upgrade that was killed is run again", f.upgradeTwice)
		steps.run("the unit of the fourth release can reload then", func(t *testing.T) {
			f.onAll(t, "systemctl reload orch")
			f.first.Await(t, "orch nodes --format '{{.Status}}'", `^ready\nready\nready\n$`)
		})
		steps.run("the latest release starts on what this build has stored", func(t *testing.T) {
			f.awaitCopies(t)
			exitsWith(t, f.laptop, "orch upgrade --from old admin@second", 4, "which is newer than "+releasetest.Latest.Version)
			exitsWith(t, f.laptop, "orch upgrade --from old --downgrade admin@second", 0,
				"second now runs orch "+releasetest.Latest.Version, "these nodes were not listed and will not be upgraded: first, third")
			f.first.Must(t, "mv /usr/local/bin/orch.old /usr/local/bin/orch && systemctl restart orch")
			exitsWith(t, f.first, "orch version --format '{{.Server.Version}}'", 0, releasetest.Latest.Version)
			f.third.Must(t, "systemctl reload orch")
			f.awaitCopies(t)
		})
	})
	if answers() == 0 {
		t.Error("the service has answered no request during the upgrades")
	}
	// The others see this agent die, as in any crash, and may replace its tasks that have no data.
	steps.run("an agent that dies when it is ready is taken back", func(t *testing.T) {
		f.stays(t, taskProcesses+" | grep orch-db; true", func() {
			f.takeBack(t, "crash", "", "the new agent exited", "crashing on purpose", "Main process exited, code=")
		})
	})
	steps.run("a program of a package is not replaced", f.restartPackaged)
}

// installByHand makes a cluster of the servers with a program, and with the units of the fourth release. The unit of third
// has a data directory of its own.
func (f *fleet) installByHand(t *testing.T, program string) {
	t.Helper()
	for _, m := range f.servers {
		dir := "/var/lib/orch"
		if m == f.third {
			dir = "/var/lib/orch-data"
		}
		m.Copy(t, releasetest.V04.Binary(t), "/usr/local/bin/orch")
		m.Must(t, "orch systemd | sed 's|/var/lib/orch|"+dir+"|' >/etc/systemd/system/orch.service")

		m.Copy(t, program, "/usr/local/bin/orch")
		m.Must(t, "systemctl enable --now orch")
		m.Await(t, "orch nodes", "ready")
		if m != f.first {
			m.Must(t, "ssh first orch token | orch join first --token-file - --join-timeout 1m --data-dir "+dir)
		}
	}
	// The agent of third is asked with a token, at another port.
	f.third.Must(t, `echo 'ORCH_API="0.0.0.0:7080"' >/etc/orch/env && systemctl restart orch`)
	f.first.Await(t, "orch nodes --format '{{.Status}}'", `^ready\nready\nready\n$`)
}

// packProgram makes a directory for --from on the laptop, whose archive has another program.
func (f *fleet) packProgram(t *testing.T, dir, program string) {
	t.Helper()
	f.laptop.Copy(t, program, "/root/"+dir+"/orch")
	f.laptop.Must(t, fmt.Sprintf(`cd %s && tar -c orch | gzip -1 >"orch_$(orch version --format '{{.Client.Version}}')_linux_%s.tar.gz"`,
		dir, runtime.GOARCH))
}

var failingProgram = sync.OnceValues(func() (string, error) { return rig.Build("failing", "./testdata/failing") })

// packFailing makes the directory failing for --from, whose program works on first.
func (f *fleet) packFailing(t *testing.T) {
	t.Helper()
	program, err := failingProgram()
	must(t, err)
	f.packProgram(t, "failing", program)
	f.laptop.Must(t, "scp /usr/local/bin/orch first:/opt/orch")
}

// keepAsking has the laptop ask the service on all servers in turn, until the result is called. That returns how many have answered.
func (f *fleet) keepAsking(t *testing.T) (answers func() int) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	var out strings.Builder
	const round = `curl -sm 2 --rate 20/s -w '%{http_code}\n' 'http://{first,second,third}:8080/200?[1-10]'`
	load := f.laptop.Command(ctx, "while :; do "+round+"; done")
	load.Stdout = &out
	must(t, load.Start())
	answers = func() int {
		stop()
		_ = load.Wait() // it was killed
		return strings.Count(out.String(), "200\n")
	}
	t.Cleanup(func() { answers() })
	return answers
}

// duringSwap returns a line that runs orch upgrade with these arguments, and the line then as soon as first is on its own. That line
// finds the ID of the process in $upgrade.
func duringSwap(args, then string) string {
	return "ssh first rm -rf /run/orch-upgrade\norch upgrade " + args + ` & upgrade=$!
ssh first 'until systemctl is-active --quiet orch-upgrade || ls /run/orch-upgrade/result* >/dev/null 2>&1; do sleep 0.1; done'
` + then + "\nwait $upgrade"
}

// killSSH is a line for duringSwap that breaks the connection of orch upgrade.
const killSSH = "kill -KILL $(cat /proc/$upgrade/task/*/children)"

// takeBack upgrades to a program that fails in that way. First has to be back with its old program, and the others untouched.
func (f *fleet) takeBack(t *testing.T, failure, meanwhile string, words ...string) {
	f.first.Write(t, "/opt/failure", failure)
	second := f.second.Must(t, agentProcess)
	f.stays(t, `cksum </usr/local/bin/orch; cksum </proc/$(systemctl show orch -p MainPID --value)/exe`, func() {
		words = append(words, "rolled back to the old agent after", "stopped at host root@first")
		exitsWith(t, f.laptop, duringSwap("--from failing "+allServers, meanwhile), 1, words...)
	})
	if got := f.second.Must(t, agentProcess); got != second {
		t.Errorf("the agent of second: got %s, want %s as before", got, second)
	}
}

func (f *fleet) upgradeTwice(t *testing.T) {
	old := f.first.Must(t, "cksum </usr/local/bin/orch")
	exitsWith(t, f.laptop, duringSwap(allServers, "kill -STOP $upgrade; "+killSSH+" $upgrade"), 128+9)
	version := f.laptop.Must(t, "orch version --format '{{.Client.Version}}'")
	var out string
	connectsOnce(t, func() { out = exitsWith(t, f.laptop, "orch upgrade "+allServers, 0, "admin@second: node second (") }, f.servers...)
	released := regexp.QuoteMeta(releasetest.Latest.Version)
	want := `(?m)^first already runs .*\nsecond now runs .* \(was ` + released + `.*\nthird now runs .* \(was`
	if !regexp.MustCompile(want).MatchString(out) {
		t.Errorf("orch upgrade: got\n%swant a match of %s", out, want)
	}
	f.first.Await(t, "orch nodes --format '{{.Version}}'", "^("+regexp.QuoteMeta(version)+".*\n){3}$")
	if got, want := f.onAll(t, "cksum </usr/local/bin/orch.old"), old+"\n"; strings.Count(got, want) != 3 {
		t.Errorf("the old programs: got\n%swant each %s", got, want)
	}
	f.stays(t, agentProcess, func() { f.laptop.Must(t, rig.Recipe(t, "install.md", "Upgrade", 1)) })
}

// makePackage installs a package orch with a version ($1), whose program differs from /opt/orch by that version at its end.
const makePackage = `set -e
mkdir -p p/DEBIAN p/usr/bin p/usr/lib/systemd/system
printf 'Package: orch\nVersion: %s\nArchitecture: all\nMaintainer: orch\nDescription: orch\n' "$1" >p/DEBIAN/control
{ cat /opt/orch; echo "$1"; } >p/usr/bin/orch && chmod +x p/usr/bin/orch
/opt/orch systemd --binary /usr/bin/orch >p/usr/lib/systemd/system/orch.service
dpkg-deb -Znone --build p orch.deb && dpkg --install orch.deb && systemctl daemon-reload`

func (f *fleet) restartPackaged(t *testing.T) {
	f.laptop.Must(t, "scp /usr/local/bin/orch third:/opt/orch")
	f.third.Must(t, "set -- 1; "+makePackage)
	out := exitsWith(t, f.laptop, "orch upgrade --dry-run root@third", 0, "instead of the packaged binary")
	f.stays(t, "orch nodes -q && cksum /usr/local/bin/orch.old; true", func() {
		f.third.Must(t, rig.AdviceIn(t, out, "as root on the host: (.*)"))
		f.third.Await(t, "orch nodes --format '{{.Status}}'", `^(ready\n)+$`)
	})
	f.third.Must(t, "cmp /opt/orch /usr/local/bin/orch.unpackaged")
	exitsWith(t, f.laptop, "orch upgrade --api ssh://root@first root@third", 0, "already runs", "from its package")
	f.laptop.Must(t, "orch uninstall root@third")
	f.third.Await(t, tracesOfOrch+"; dpkg-query -W orch 2>/dev/null; true", `^$`)

	f.third.Must(t, "set -- 1; "+makePackage)
	f.laptop.Must(t, "orch install root@first root@third")
	f.third.Must(t, "set -- 2; "+makePackage)
	f.stays(t, "ls /usr/local/bin /usr/bin/orch* /etc/systemd/system/orch* 2>&1; true", func() {
		exitsWith(t, f.laptop, "orch upgrade root@third", 0, "the agent was ready after")
		exitsWith(t, f.laptop, "orch upgrade root@third", 0, "already runs", "from its package")
	})
	f.third.Must(t, "cmp p/usr/bin/orch /usr/bin/orch && cmp /usr/bin/orch /proc/$(systemctl show orch -p MainPID --value)/exe")
	f.third.Must(t, "test ! -e /usr/local/bin/orch && test ! -e /etc/systemd/system/orch.service")
}
