package docker_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

const speedRounds = 3

// BenchmarkSpeed measures how long everyday commands take and what they cost, beside Docker's own tools or the last release. Each case
// reports a ratio, in which less is better, or a time. The host must be quiet.
func BenchmarkSpeed(b *testing.B) {
	b.Setenv("GOGC", "") // the engines and agents would inherit a setting that is meant for the compiler
	b.Run("Compose", benchmarkCompose)
	b.Run("Update", benchmarkUpdate)
	b.Run("Apply", benchmarkApply)
	b.Run("Swarm", BenchmarkSwarm)
	b.Run("Servers", benchmarkServers)
	b.Run("Streams", benchmarkStreams)
	b.Run("SteadyJobs", benchmarkSteadyJobs)
	b.Run("Idle", BenchmarkIdleCost)
}

// A speedCluster is a cluster of two machines that have the image of tiny.
type speedCluster struct {
	orchService
	machines []*rig.Machine
}

// startSpeedCluster starts a cluster with one of the two builds.
func startSpeedCluster(ctx context.Context, b *testing.B, side int) speedCluster {
	net := rig.NewNetwork(b)
	var machines []*rig.Machine
	for i := range 2 {
		m := net.Machine(fmt.Sprintf("m%d-%d", side, i), swarmAddr(i)+"/24")
		if side == lastRelease {
			useRelease(m, releasetest.Latest)
		}
		machines = append(machines, m)
	}

	shareImage(b, machines)
	return speedCluster{startOrch(ctx, b, machines), machines}
}

// timed runs a command line that has to succeed. It returns how long that took, and the command's own CPU time.
func timed(m *rig.Machine, ctx context.Context, line string) (took, cpu time.Duration) {
	m.T.Helper()
	cmd := m.Shell(ctx, line)
	began := time.Now()
	if out, err := cmd.CombinedOutput(); err != nil {
		m.T.Errorf("%s$ %s: %v\n%s", m.Name, line, err, out)
	}
	return time.Since(began), cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}

// cpuTime returns the CPU time so far of the cluster's processes that run one of the programs.
func (c speedCluster) cpuTime(b *testing.B, programs ...string) (sum time.Duration) {
	for _, m := range c.machines {
		proc, err := procfs.NewFS("/proc/" + m.PID() + "/root/proc")
		must(b, err)
		processes, err := proc.AllProcs()
		must(b, err)

		for _, process := range processes {
			stat, _ := process.Stat() // a health command may have exited
			if slices.Contains(programs, stat.Comm) {
				sum += time.Duration(stat.CPUTime() * float64(time.Second))
			}
		}
	}
	return sum
}

func reportRatio(b *testing.B, name string, ours, theirs []time.Duration) {
	b.Logf("%s: %v beside %v", name, ours, theirs)
	b.ReportMetric(rig.Millis(rig.Median(ours))/rig.Millis(rig.Median(theirs)), name)
}

// chainedServices is a project of three services, each of which waits until the one before it is healthy.
const chainedServices = `
x-server: &server
  image: ` + rig.SwarmImage + `
  pull_policy: never
  command: [listen, "7000"]
  healthcheck: {test: [CMD, /tiny, get, "127.0.0.1:7000"], interval: 1s}
services:
  db: *server
  api: {<<: *server, depends_on: {db: {condition: service_healthy}}}
  web: {<<: *server, depends_on: {api: {condition: service_healthy}}}
`

// benchmarkCompose compares a first and an unchanged up with Docker Compose, and a restart with the last release.
func benchmarkCompose(b *testing.B) {
	ctx := rig.Deadline(b, 10*rig.Patience)
	ours, release := startSpeedCluster(ctx, b, thisBuild).machines[0], startSpeedCluster(ctx, b, lastRelease).machines[0]
	useBuildx(ours, dockertest.Current) // the plugins include Docker Compose

	file := filepath.Join(b.TempDir(), "compose.yaml")
	must(b, os.WriteFile(file, []byte(chainedServices), 0o600))
	orch, docker := "orch compose -p ours -f "+file, "docker compose -p theirs -f "+file

	times := map[string][]time.Duration{}
	measure := func(name string, m *rig.Machine, line string) {
		took, _ := timed(m, ctx, line)
		times[name] = append(times[name], took)
	}

	for b.Loop() {
		for range speedRounds {
			measure("up", ours, orch+" up -d")
			measure("again", ours, orch+" up -d")
			measure("restart", ours, orch+" restart")
			timed(ours, ctx, orch+" down")

			measure("docker up", ours, docker+" up -d --wait")
			measure("docker again", ours, docker+" up -d --wait")
			timed(ours, ctx, docker+" down")
		}

		timed(release, ctx, orch+" up -d")
		measure("release restart", release, orch+" restart")
		timed(release, ctx, orch+" down")
	}

	reportRatio(b, "up/compose", times["up"], times["docker up"])
	reportRatio(b, "unchanged/compose", times["again"], times["docker again"])
	reportRatio(b, "restart/release", times["restart"], times["release restart"])
}

// benchmarkUpdate updates ten replicas under load with both builds. They run at the same time, since they mostly wait.
func benchmarkUpdate(b *testing.B) {
	ctx := rig.Deadline(b, 10*rig.Patience)
	var entries [bothBuilds]*rig.Machine
	for side := range entries {
		entries[side] = startSpeedCluster(ctx, b, side).machines[0]
		entries[side].Must("orch run --name web --replicas 10 --ingress 8080:80 --pull never " + rig.SwarmImage + " site 80")
	}

	var times costs
	var failed [bothBuilds]int
	for b.Loop() {
		var updates sync.WaitGroup
		for side, m := range entries {
			loading, stopLoad := context.WithCancel(ctx)
			updates.Go(func() { failed[side] += countFailures(loading, m, "http://"+swarmAddr(0)+":8080/") })
			updates.Go(func() {
				defer stopLoad()
				took, _ := timed(m, ctx, fmt.Sprint("orch update web -e ROUND=", len(times[side])))
				times[side] = append(times[side], took)
			})
		}
		updates.Wait()
	}

	reportRatio(b, "update/release", times[thisBuild], times[lastRelease])
	b.ReportMetric(float64(failed[thisBuild]), "failed-requests")
}

// countFailures sends up to 50 requests a second from m until ctx ends, each on a new connection, and returns how many have failed.
func countFailures(ctx context.Context, m *rig.Machine, url string) (failed int) {
	dial := func(ctx context.Context, _, address string) (net.Conn, error) { return dial(m, ctx, address) }
	client := &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}, Timeout: 5 * time.Second}

	for lab.Pause(ctx, 20*time.Millisecond) == nil {
		res, err := client.Get(url)
		if err != nil {
			failed++
			continue
		}

		_, err = io.Copy(io.Discard, res.Body)
		res.Body.Close()
		if err != nil || res.StatusCode != http.StatusOK {
			failed++
		}
	}
	return failed
}

// benchmarkApply measures how long orch apply of 30 jobs goes on after the API has listed all tasks as running.
func benchmarkApply(b *testing.B) {
	ctx := rig.Deadline(b, 10*rig.Patience)
	c := startSpeedCluster(ctx, b, thisBuild)

	var names, documents []string
	for i := range 30 {
		names = append(names, fmt.Sprint("job", i))
		documents = append(documents, fmt.Sprintf("{name: %s, image: %q, pull: never, command: [sleep]}\n", names[i], rig.SwarmImage))
	}
	file := filepath.Join(b.TempDir(), "jobs.yaml")
	must(b, os.WriteFile(file, []byte(strings.Join(documents, "---\n")), 0o600))

	var delays []time.Duration
	for b.Loop() {
		for range speedRounds {
			ended := make(chan time.Time, 1)
			began := time.Now()
			go func() {
				timed(c.machines[0], ctx, "orch apply -f "+file)
				ended <- time.Now()
			}()

			untilRunning := rig.TimeUntil(ctx, b, began, func() bool {
				tasks, err := c.client.Tasks(ctx, api.TaskFilter{State: api.Running})
				must(b, err)
				return len(tasks) == len(names)
			})
			delays = append(delays, (<-ended).Sub(began)-untilRunning)
			timed(c.machines[0], ctx, "orch rm "+strings.Join(names, " "))
		}
	}
	b.ReportMetric(rig.Median(delays).Seconds(), "s-after-running")
}

// benchmarkServers compares the CPU time of the agents in the 15 s after ten servers have started.
func benchmarkServers(b *testing.B) {
	ctx := rig.Deadline(b, 10*rig.Patience)
	clusters := [bothBuilds]speedCluster{startSpeedCluster(ctx, b, thisBuild), startSpeedCluster(ctx, b, lastRelease)}

	var spent costs
	for b.Loop() {
		for side, c := range clusters {
			c.machines[0].Must("orch run --name web --replicas 10 --stable 0 --pull never " + rig.SwarmImage + " listen 7000")
			before := c.cpuTime(b, "orch")
			must(b, lab.Pause(ctx, 15*time.Second))
			spent[side] = append(spent[side], c.cpuTime(b, "orch")-before)
			c.machines[0].Must("orch rm web")
		}
	}
	reportRatio(b, "cpu/release", spent[thisBuild], spent[lastRelease])
}

// benchmarkStreams compares the CPU time for data from a task on another node with that of the docker command on the task's host. It
// counts the command, the agents and the engines.
func benchmarkStreams(b *testing.B) {
	ctx := rig.Deadline(b, 10*rig.Patience)
	c := startSpeedCluster(ctx, b, thisBuild)
	entry, host := c.machines[0], c.machines[1]

	dir := b.TempDir()
	host.Must("cd " + dir + " && head -c 100000000 /dev/urandom >blob && seq -f 'request %g was served in 12 ms' 100000 >lines")
	host.Must("docker create --pull never --name base " + rig.SwarmImage + " && docker cp " + dir + "/. base:/ && docker commit base data:1")
	entry.Must("orch run --name data --pull never --constraint node.hostname==" + host.Name + " data:1 cat /lines sleep")
	container := strings.TrimSpace(host.Types(ctx, "docker ps --quiet --filter ancestor=data:1").Stdout)

	cost := func(m *rig.Machine, line string) time.Duration {
		daemons := []string{"orch", "dockerd", "containerd", "containerd-shim"}
		before := c.cpuTime(b, daemons...)
		_, own := timed(m, ctx, line+" >/dev/null")
		return own + c.cpuTime(b, daemons...) - before
	}

	for b.Loop() {
		for name, line := range map[string]string{"exec": "exec %s /tiny cat /blob", "cp": "cp %s:/blob -", "logs": "logs -n all %s"} {
			var ours, theirs []time.Duration
			for range 2*speedRounds + 1 {
				ours = append(ours, cost(entry, "orch "+fmt.Sprintf(line, "data")))
				theirs = append(theirs, cost(host, "docker "+fmt.Sprintf(line, container)))
			}
			reportRatio(b, name+"/docker", ours, theirs)
		}
	}
}

// benchmarkSteadyJobs compares the CPU time of ten agents that get four jobs of one process a second.
func benchmarkSteadyJobs(b *testing.B) {
	const nodes, jobs, interval = 10, 80, 250 * time.Millisecond
	ctx := rig.Deadline(b, 10*rig.Patience)
	release := releasetest.Latest.Binary(b)

	var spent costs
	for b.Loop() {
		for _, side := range []int{thisBuild, lastRelease, lastRelease, thisBuild} {
			cfg := rig.Roomy()
			cfg.Profile = "lan"
			if side == lastRelease {
				cfg.BinaryOf = func(string) string { return release }
			}
			l := rig.StartWithTasks(ctx, b, nodes, cfg)

			began, before := time.Now(), rig.Usage(b, rig.PIDsOf(l)).CPU
			for i := range jobs {
				rig.Submit(ctx, b, l.Nodes()[i%nodes], rig.Sleeper(fmt.Sprint("job", i), 1))
				must(b, lab.Pause(ctx, time.Until(began.Add(time.Duration(i+1)*interval))))
			}
			spent[side] = append(spent[side], (rig.Usage(b, rig.PIDsOf(l)).CPU-before)/jobs)
			must(b, l.Close())
		}
	}
	reportRatio(b, "cpu/release", spent[thisBuild], spent[lastRelease])
}
