package docker_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// BenchmarkManyDomains measures the CPU time that the agent of a Docker node spends on a new job with
// a domain, an ingress port and a health check. The table has 200, and then 2,000 other services with
// domains. These run as processes on a second node, since one host cannot run as many containers.
func BenchmarkManyDomains(b *testing.B) {
	// Docker 20.10 can miscount a network's endpoints when many containers join or leave at once. It
	// then refuses to remove the empty network, so the host's engine must not be used.
	if os.Getenv(onPrivateEngine) == "" {
		rerunOnPrivateEngine(b)
		return
	}

	cfg := rig.Roomy()
	cfg.Network = true // each node opens ports 80 and 443
	cfg.Profile = "lan"
	cfg.Flags = func(node string) []string {
		if node == "n1" {
			return []string{"--pprof"}
		}
		return []string{"--drivers", "process", "--no-domains"}
	}

	rig.OnBothBuilds(b, cfg, func(b *testing.B, cfg lab.Config) {
		for b.Loop() {
			_, l := rig.StartDocker(b, 2, cfg)
			ctx := rig.Deadline(b, 20*time.Minute)
			small := costBesideDomains(ctx, b, l, 0, 200)
			large := costBesideDomains(ctx, b, l, 200, 2000)

			rig.Report(b, rig.Millis(small), "200-cpu-ms")
			rig.Report(b, rig.Millis(large), "2000-cpu-ms")
			rig.Report(b, rig.Millis(large)/rig.Millis(small), "ratio")
		}
	})
}

// onPrivateEngine is the environment variable that marks the process of [rerunOnPrivateEngine].
const onPrivateEngine = "ORCH_TEST_PRIVATE_ENGINE"

// rerunOnPrivateEngine runs a benchmark in the namespaces of a new engine, and prints its results.
// Setting DOCKER_HOST would not be enough, because an agent has to see its gateway's process.
func rerunOnPrivateEngine(b *testing.B) {
	// No module proxy is reachable inside, so both builds are made here.
	binary, err := rig.OrchBinary()
	must(b, err)
	if _, err := releasetest.Latest.Build(); !errors.Is(err, releasetest.ErrNoHistory) {
		must(b, err)
	}

	engine := dockertest.NewSecond(b, dockertest.SecondConfig{Machine: "bench"})
	must(b, engine.Inside(b.Context(), "ip", "link", "set", "lo", "up").Run())
	dir, err := os.Getwd()
	must(b, err)

	_, variants, _ := strings.Cut(flag.Lookup("test.bench").Value.String(), "/")
	child := engine.Inside(b.Context(), "env", "--chdir="+dir)
	child.Args = append(child.Args, os.Args...)
	child.Args = append(child.Args, "-test.run=^$", "-test.count=1", "-test.bench=^"+b.Name()+"$/"+variants)
	child.Env = append(child.Env, onPrivateEngine+"=1", "DOCKER_HOST="+engine.Host(), "ORCH_BIN="+binary)
	child.Stdout = os.Stdout
	child.Stderr = os.Stderr
	must(b, child.Run())
	b.ReportMetric(0, "ns/op")
}

// costBesideDomains grows the table from one number of services to another. It returns the first
// node's CPU time for a job, from its creation through a request at its domain to its removal.
func costBesideDomains(ctx context.Context, b *testing.B, l *lab.Lab, from, to int) time.Duration {
	const newJobs = 20
	rig.SubmitMany(ctx, b, l, from, to, func(i int) api.Job { return rig.Sleeper(rig.OldJobName(i), 1) })
	rig.AwaitOld(ctx, b, l, to, api.GoalRunning)

	// The driver checks only the ports that a process has at its start. So with domains that are added
	// later, the tasks count as ready although they do not listen.
	rig.RequestMany(b, l, from, to, func(node api.Service, i int) error {
		job := rig.Sleeper(rig.OldJobName(i), 1)
		job.Domains = []api.Domain{{Name: job.Name + ".internal", Port: 2000 + i}} // private, so no certificate is ordered
		_, err := node.Put(ctx, job, api.WriteOptions{})
		return err
	})

	// The first job is not measured. Meanwhile, the node catches up with the table.
	node := l.Nodes()[0]
	serveAndRemove(ctx, b, node, fmt.Sprint("first-", to), 1)
	must(b, lab.Pause(ctx, 10*time.Second))

	last, err := node.Service().NamedService(ctx, rig.OldJobName(to-1))
	if err != nil || len(last.Ports) == 0 {
		b.Fatalf("got %+v and %v, want a service with a ready task", last, err)
	}

	agent := []int{node.PID()}
	before := rig.Usage(b, agent).CPU
	serveAndRemove(ctx, b, node, fmt.Sprint("new-", to), newJobs)
	return (rig.Usage(b, agent).CPU - before) / newJobs
}

// serveAndRemove runs web servers in containers on the node until their domains have answered, and
// removes them. It does not wait for one before it submits the next, because on a slow engine the
// agent's idling would outweigh the jobs.
func serveAndRemove(ctx context.Context, b *testing.B, node *lab.Node, prefix string, count int) {
	const gap = 500 * time.Millisecond // so that the agent does not handle the jobs in one batch

	var names []string
	for i := range count {
		job := ownNetwork(rig.Boxes(b, fmt.Sprint(prefix, "-", i), 1, "site", "8080"))
		job.Constraints = []string{"node.name==" + node.Name}
		job.Domains = []api.Domain{{Name: job.Name + ".internal", Port: 8080, HTTP: true}}
		job.Ports = []api.Port{{Target: 8080, Published: 8080 + i, Protocol: "tcp", Mode: api.PortIngress}}
		job.Healthcheck = api.Healthcheck{HTTP: ":8080/"}
		rig.Submit(ctx, b, node, job)
		names = append(names, job.Name)
		must(b, lab.Pause(ctx, gap))
	}

	awaitAll := func(goal api.Goal) {
		for _, name := range names {
			got, reached, err := node.Service().WaitJob(ctx, name, goal)
			if err != nil || !reached {
				b.Fatalf("%s: got %+v and %v, want it %s", name, got.Status, err, goal)
			}
		}
	}
	awaitAll(api.GoalRunning)

	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return node.Dial(ctx, "127.0.0.1:80") }
	client := &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	for _, name := range names {
		rig.Eventually(ctx, b, name+" answers at its domain", rig.EngineTime, func(ctx context.Context) error {
			_, _, err := browse(ctx, client, "http://"+name+".internal")
			return err
		})
		_, err := node.Service().Remove(ctx, name, api.WriteOptions{})
		must(b, err)
	}
	awaitAll(api.GoalGone)
}
