package docker_test

import (
	"math/rand/v2"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/runtime/util/timing"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// faultLimit is how long BenchmarkFaults waits for the site, and for an alert.
const faultLimit = time.Minute

// A siteFault is a row of BenchmarkFaults. The site runs on m2, and the client enters at m1.
type siteFault struct {
	name     string
	machines int
	systemd  bool // the machines boot with systemd
	loopDisk bool // the last machine has a disk that may be broken
	pooled   bool // the client keeps one connection, and never times out
	domain   bool // the site has a domain instead of an ingress port
	siblings bool // the site has a second replica on m3, and takes 0.3 s to respond
	registry bool // the site's image comes from a registry
	orchOnly bool

	prepare func(*faultRig) // may be nil
	inject  func(*faultRig)
	cause   string          // a pattern for grep that orch status should match; "" if the fault is meant to pass
	check   func(*faultRig) // runs on orch after the measurement; may be nil
}

const secondUnreachable = "node m2 is unreachable"

var siteFaults = []siteFault{
	{name: "power-cut", machines: 3, inject: cutSecond, cause: secondUnreachable},
	{name: "reboot", machines: 3, systemd: true, inject: rebootSecond},
	{name: "sigterm-then-off", machines: 3, orchOnly: true, inject: stopAgentAndCut},
	{name: "pooled-connection", machines: 3, pooled: true, inject: cutSecond, cause: secondUnreachable},
	{name: "broken-link", machines: 3, inject: breakLink, cause: "m[12] .*connection.* m[12]"},
	{name: "new-address", machines: 3, domain: true, orchOnly: true, prepare: pinSite, inject: renumberSecond},
	{name: "hung-disk", machines: 3, loopDisk: true, inject: freezeDiskAndCut, cause: "disk of node m3 is not responding", check: thawDisk},
	{name: "bad-update", machines: 3, prepare: beginBadUpdate, inject: cutSecond, cause: secondUnreachable},
	{name: "lost-network", machines: 3, inject: detachContainers, cause: "m2 have lost their network", check: restartEngine},
	{name: "registry-down", machines: 3, registry: true, orchOnly: true, prepare: loseRegistry, inject: cutSecond, cause: secondUnreachable},
	{name: "four-of-five", machines: 5, inject: cutAllButFirst, cause: "can reach [01] of the 4 other nodes"},
	{name: "replica-500", machines: 3, domain: true, siblings: true, inject: failOneReplica, cause: "is responding with status 5xx"},
	{
		name: "read-only-disk", machines: 2, loopDisk: true, orchOnly: true,
		prepare: runLoneWorker, inject: abortDisk, cause: "disk of node m2 rejects writes",
	},
}

// BenchmarkFaults breaks a new cluster of Docker hosts in each way, with orch and with Docker Swarm,
// while a client outside the cluster sends 20 requests a second. It reports:
//
//   - s-down: the longest time without a good response
//   - %-failed, if the site has two replicas: the share of failed requests in the first minute
//   - s-status: the time until orch status names the cause
//
// If the wait was given up, the unit ends with -not-within.
func BenchmarkFaults(b *testing.B) {
	for _, fault := range siteFaults {
		b.Run(fault.name, func(b *testing.B) {
			b.Run("orch", func(b *testing.B) { fault.measure(newFaultRig(b, fault, false)) })
			if !fault.orchOnly {
				b.Run("swarm", func(b *testing.B) { fault.measure(newFaultRig(b, fault, true)) })
			}
		})
	}
}

func (f siteFault) measure(r *faultRig) {
	if f.prepare != nil {
		f.prepare(r)
	}

	// A task network must have worked before it can fail. The random part varies the phase of the timers.
	r.pause(8*time.Second + rand.N(2*time.Second))

	stopClient := r.client.start(r.b)
	reportStatus := r.watchStatus(f.cause)
	f.inject(r)
	injected := time.Now()
	reportStatus()

	if f.siblings {
		r.pause(faultLimit - time.Since(injected))
		load := stopClient()
		r.b.ReportMetric(100*float64(len(load.Failed))/float64(load.Sent), "%-failed")
	} else {
		outage, ended := r.client.awaitRecovery(r.b.Context(), injected)
		stopClient()
		reportWait(r.b, "s-down", outage, ended)
	}
	r.b.ReportMetric(0, "ns/op")

	r.logState()
	if f.check != nil && !r.swarm {
		f.check(r)
	}
}

// watchStatus runs orch status on m1 every second, until it matches the pattern. The returned
// function waits for that, and reports the time.
func (r *faultRig) watchStatus(pattern string) (report func()) {
	if pattern == "" || r.swarm {
		return func() {}
	}

	ctx := r.b.Context()
	began := time.Now()
	var took time.Duration
	var named bool
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for !named && took < faultLimit && timing.Sleep(ctx, time.Second) {
			named = r.hosts[0].shell(ctx, "orch status | grep '"+pattern+"'").Run() == nil
			took = time.Since(began)
		}
	})
	r.b.Cleanup(watcher.Wait)

	return func() {
		watcher.Wait()
		reportWait(r.b, "s-status", took, named)
	}
}

func reportWait(b *testing.B, unit string, took time.Duration, ended bool) {
	if !ended {
		b.ReportMetric(faultLimit.Seconds(), unit+"-not-within")
		return
	}
	b.ReportMetric(took.Seconds(), unit)
}

func cutSecond(r *faultRig) { cutPower(r.machines[1]) }

func cutAllButFirst(r *faultRig) { cutPower(r.machines[1:]...) }

// cutPower disconnects machines. It then kills their agents and engines, which would otherwise
// start tasks and take CPU time from the survivors.
func cutPower(machines ...*rig.Machine) {
	for _, m := range machines {
		m.Must("ip link set eth0 down")
	}
	for _, m := range machines {
		m.Off()
		m.Kill()
	}
}

// rebootSecond returns when systemd has shut m2 down. The machine does not boot again.
func rebootSecond(r *faultRig) {
	second := r.hosts[1]
	r.run(second, "systemctl --no-block reboot")
	rig.TimeUntil(rig.Deadline(r.b, rig.Patience), r.b, time.Now(), func() bool {
		_, err := os.Stat(second.namespace)
		return err != nil
	})
}

// stopAgentAndCut is a shutdown that the agent cannot distinguish from its own restart.
func stopAgentAndCut(r *faultRig) {
	r.machines[1].Must("kill -TERM $(cat /run/agent)")
	ends(r.machines[1], rig.EngineTime)
	cutSecond(r)
}

func breakLink(r *faultRig) {
	r.machines[0].Must("iptables -I INPUT -j DROP -s " + r.hosts[1].addr)
	r.machines[1].Must("iptables -I INPUT -j DROP -s " + r.hosts[0].addr)
}

// pinSite keeps the site on m2, as a volume would. A spare would otherwise hide how long that node is unreachable.
func pinSite(r *faultRig) { r.machines[0].Must("orch update site --constraint node.name==m2") }

// renumberSecond gives m2 another address on the same LAN, as a DHCP server may.
func renumberSecond(r *faultRig) {
	r.machines[1].Must("ip addr flush dev eth0 && ip addr add " + swarmAddr(50) + "/24 dev eth0 && ip route replace default dev eth0")
}

// freezeDiskAndCut hangs the disk of m3, and cuts the power of m2 half a minute later. The new
// service makes m3 write to its disk, and leaves it the emptiest node.
func freezeDiskAndCut(r *faultRig) {
	r.machines[2].Must(onLoopDisk + "fsfreeze --freeze /run/disk")
	r.manage("orch run --name other --pull never --constraint node.name==m1 tiny:1 sleep",
		createService+"--name other --constraint node.hostname==m1 "+imageID("tiny:1")+" sleep")
	r.pause(30 * time.Second)
	cutSecond(r)
}

// thawDisk checks that m3 forwards requests while its disk hangs, and takes tasks afterwards.
func thawDisk(r *faultRig) {
	r.client.awaitSite(r.b, r.hosts[2].addr)

	r.machines[2].Must(onLoopDisk + "fsfreeze --unfreeze /run/disk")
	r.await(r.hosts[0], "! orch status | grep 'disk of node m3'")
	r.machines[0].Must("orch run --name later --pull never --constraint node.name==m3 tiny:1 sleep")
}

// beginBadUpdate updates the site to an image that never listens or passes its health check. With
// its default update order, Swarm would stop the site even without a fault.
func beginBadUpdate(r *faultRig) {
	const changes = `-c 'ENTRYPOINT ["/tiny", "sleep"]' -c 'HEALTHCHECK CMD ["/tiny", "exit", "1"]'`
	r.machines[0].Must("docker create --pull never --name base tiny:1 && docker commit " + changes + " base tiny:bad && docker rm base")
	r.copyImage("tiny:bad")
	r.manage("orch update -d site --image tiny:bad",
		"docker service update -d --no-resolve-image --update-order start-first --image "+imageID("tiny:bad")+" site")
}

// detachContainers empties the bridges of m2, as a network manager can. The bridge of an overlay
// network is in a namespace of its own, and is not affected.
func detachContainers(r *faultRig) {
	r.machines[1].Must("for port in $(ip -o link | grep ' master ' | cut -d' ' -f2 | cut -d@ -f1); do ip link set $port nomaster; done")
}

// restartEngine follows the alert's advice, and checks that m2 can serve the site again.
func restartEngine(r *faultRig) {
	r.machines[1].Stop()
	r.machines[1].Start()
	r.await(r.hosts[0], "orch status") // the fault ends with the node's next test of its network

	r.machines[0].Must("orch update site --constraint node.name==m2")
	r.await(r.hosts[0], "! "+runsJob("site"))
	r.await(r.hosts[2], "! "+runsJob("site"))
	r.client.awaitSite(r.b, r.hosts[0].addr)
}

func failOneReplica(r *faultRig) {
	must(r.b, r.client.get(r.b.Context(), r.hosts[0].addr, "/fail"))
}

func runLoneWorker(r *faultRig) {
	r.machines[0].Must("orch node cordon m1 && orch run --name worker --pull never tiny:1 sleep && orch node resume m1")
}

// abortDisk makes the disk of m2 read-only, and reports when its tasks run on m1. By then, the
// original worker must have stopped.
func abortDisk(r *faultRig) {
	worker := r.run(r.hosts[1], "docker inspect --format '{{.State.Pid}}' $("+runsJob("worker")+")")

	began := time.Now()
	r.machines[1].Must(onLoopDisk + "mount -o remount,abort /run/disk")
	for _, job := range []string{"site", "worker"} {
		r.await(r.hosts[0], runsJob(job))
		r.b.ReportMetric(time.Since(began).Seconds(), "s-"+job+"-moved")
	}

	r.machines[1].Must("test ! -e /proc/" + worker)
	r.client.awaitSite(r.b, r.hosts[0].addr)
}

// runsJob returns a command that prints the host's containers of a job, and fails if there are none.
func runsJob(job string) string { return "docker ps -q --filter label=orch.job=" + job + " | grep ." }
