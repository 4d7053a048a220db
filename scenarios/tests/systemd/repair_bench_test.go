package systemd_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/runtime/docker/tinyimage"
	"github.com/exitae337/orchestergo/runtime/util/timing"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
	"github.com/exitae337/orchestergo/scenarios/tests/systemd/systemdtest"
)

// installServers boots servers with the image tiny, and makes a cluster of them.
func installServers(t testing.TB, names ...string) (laptop *systemdtest.Machine, servers []*systemdtest.Machine) {
	program, err := rig.OrchBinary()
	must(t, err)
	network := systemdtest.New(t)
	network.Laptop.Copy(t, program, "/usr/local/bin/orch")
	network.Laptop.Copy(t, dockertest.Program(t), "/opt/tiny")

	install := "orch install"
	servers = network.Boot(t, names...)
	for _, m := range servers {
		must(t, tinyimage.Import(t.Context(), m.DockerHost(), "tiny", dockertest.Program(t)))
		install += " root@" + m.Name
	}
	network.Laptop.Must(t, install)
	return network.Laptop, servers
}

// stoppedTarget is a shutdown without its last step, since a test machine cannot boot again once its systemd has exited.
const stoppedTarget = `[Unit]
DefaultDependencies=no
Requires=shutdown.target
After=shutdown.target
`

// rebootServer has systemd shut down all services, disconnects the machine for ten seconds, and starts the services again.
func rebootServer(t testing.TB, m *systemdtest.Machine) {
	m.Write(t, "/etc/systemd/system/stopped.target", stoppedTarget)
	m.Must(t, "systemctl start stopped.target && ! systemctl is-active orch docker && ip link set eth0 down")
	timing.Sleep(t.Context(), 10*time.Second)
	m.Must(t, "ip link set eth0 up && ip route replace default dev eth0 && systemctl start docker ssh multi-user.target")
}

// BenchmarkRollingReboot reboots one host after another, under a site with two replicas that needs 20 s to start. It fails if a request
// to a surviving node does.
func BenchmarkRollingReboot(b *testing.B) {
	for _, names := range [][]string{{"first", "second"}, {"first", "second", "third"}} {
		b.Run(fmt.Sprint("hosts=", len(names)), func(b *testing.B) {
			laptop, servers := installServers(b, names...)

			// Without the limit, a node whose bid is late would get no task.
			servers[0].Must(b, "orch run --name web --pull never --replicas 2 --max-per-node 1 --ingress 8080:80 "+
				"--health-tcp :80 --health-interval 2s --health-start-period 1m tiny wait 20s site 80")
			servers[0].Must(b, "orch update web --max-per-node 2 && orch wait web")

			for b.Loop() {
				measureRollingReboot(b, laptop, servers)
			}
			b.ReportMetric(0, "ns/op")
		})
	}
}

func measureRollingReboot(b *testing.B, laptop *systemdtest.Machine, servers []*systemdtest.Machine) {
	var sent int
	var longest time.Duration
	for i, m := range servers {
		survivor := servers[(i+1)%len(servers)]
		stop := startLoad(b, laptop.Command(b.Context(), "/opt/tiny load 'http://"+survivor.Addr+":8080/?wait=20ms'"))
		rebootServer(b, m)
		survivor.Await(b, "orch nodes --format '{{.Status}}'", `^(ready\n)+$`)
		survivor.Must(b, "orch wait web && orch ps")

		got := stop()
		if len(got.Failed) > 0 {
			b.Errorf("while %s rebooted: got %v, want no failed request", m.Name, got)
		}
		sent += got.Sent
		longest = max(longest, got.Longest)
	}
	b.ReportMetric(float64(sent), "sent")
	b.ReportMetric(float64(longest.Milliseconds()), "max-ms")
}

// BenchmarkFirewallRepair blocks the task network of a node with a host firewall, and reports how long after the repair the node runs a
// task again. It fails if the node takes a task before the repair, or if a task leaves without its anonymous volume.
func BenchmarkFirewallRepair(b *testing.B) {
	_, servers := installServers(b, "first", "second")
	first, second := servers[0], servers[1]
	for _, m := range servers {
		m.Must(b, "docker create --pull never --name base tiny && docker commit -c 'VOLUME /data' base tiny:data && docker rm base")
	}
	second.Must(b, "echo 1 >/proc/sys/net/bridge/bridge-nf-call-iptables && iptables -A INPUT -i br-+ -m conntrack --ctstate NEW -j DROP")

	for b.Loop() {
		first.Must(b, "orch node cordon first")
		first.Must(b, "orch run --name cache --pull never tiny:data count /data/starts site 80 && orch node resume first")
		timing.Sleep(b.Context(), 15*time.Second) // the self-test has to see that the network works

		second.Must(b, "iptables -I FORWARD -j DROP")
		began := time.Now()
		first.Await(b, "docker logs $(docker ps -q -f label=orch.job=cache)", `^run 2\n`)
		b.ReportMetric(time.Since(began).Seconds(), "moved-s")

		first.Must(b, "orch run -d --name pinned --pull never --constraint node.name==second tiny site 80")
		for range 12 {
			timing.Sleep(b.Context(), 5*time.Second)
			second.Must(b, `orch status | grep -q 'lost their network' && test -z "$(docker ps -aq -f label=orch.job=pinned)"`)
		}

		second.Must(b, "iptables -D FORWARD -j DROP")
		began = time.Now()
		first.Must(b, "orch wait --timeout 1m pinned")
		b.ReportMetric(time.Since(began).Seconds(), "recovered-s")

		second.Must(b, `test -z "$(docker ps -aq -f name=selftest)"`)
		first.Await(b, "orch status", "Nothing needs attention")
		first.Must(b, "orch rm cache pinned")
	}
	b.ReportMetric(0, "ns/op")
}
