package docker_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/docker/tinyimage/loadgen"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// The base load is 0.1 cores, for two tasks with a target of 0.06.
const (
	workPath      = "/work/10ms"
	workRate      = 10 // requests a second
	scaledFlags   = " --autoscale max=8,cpu=0.06 --ingress 8080:80 --pull never "
	scaledMinimum = 2
)

// BenchmarkAutoscale sends requests that cost CPU time to an autoscaled service on three Docker
// hosts. It reports:
//
//   - s-up: from tripling the load until the number of tasks rises
//   - steady-writes: in how many seconds of two minutes at that load the cluster state changed
//   - s-down: from the end of the load until the minimum, while requests without a cost continue
//   - failed: how many requests failed while scaling up and down
//   - s-up-decider-dies: like s-up, if the deciding node loses power at the same time
//   - tasks: the highest number of tasks after a start that uses twice the target for a minute, without requests
//   - s-up-overloaded: like s-up, if new tasks get twice the requests that they can handle, and fail their health checks
func BenchmarkAutoscale(b *testing.B) {
	b.Run("up-and-down", func(b *testing.B) {
		s := newScaledSite(b)
		stopBase := s.warmUp()

		stopExtra := s.sendWork(2 * workRate)
		b.ReportMetric(s.secondsUntil(time.Now(), isScaledUp), "s-up")

		// The new tasks have to warm up, and their nodes have to record their sizes.
		s.pause(2 * time.Minute)
		b.ReportMetric(float64(s.countWrites(2*time.Minute)), "steady-writes")
		s.run(s.hosts[0], "orch explain "+s.job)

		stopProbes := s.client.start(b)
		ended := time.Now()
		failed := slices.Concat(stopExtra().Failed, stopBase().Failed)
		b.ReportMetric(s.secondsUntil(ended, func(status *api.Status) bool { return !isScaledUp(status) }), "s-down")

		s.pause(15 * time.Second) // for the surplus tasks to stop
		b.ReportMetric(float64(len(failed)+len(stopProbes().Failed)), "failed")
		b.ReportMetric(0, "ns/op")
		s.logState()
	})

	b.Run("decider-dies", func(b *testing.B) {
		s := newScaledSite(b)
		s.warmUp()

		began := time.Now()
		s.sendWork(2 * workRate)
		cutPower(s.decider)
		b.ReportMetric(s.secondsUntil(began, isScaledUp), "s-up-decider-dies")
		b.ReportMetric(0, "ns/op")
		s.logState()
	})

	b.Run("slow-start", func(b *testing.B) {
		s := newScaledCluster(b)
		s.runSite("tiny:1 boot 1m site 80")
		s.pause(100 * time.Second) // added tasks would stay for five minutes
		s.client.awaitSite(b, s.client.entry)

		b.ReportMetric(float64(s.stored().Status.Wanted), "tasks")
		b.ReportMetric(0, "ns/op")
	})

	b.Run("overloaded", func(b *testing.B) {
		s := newScaledCluster(b)
		s.runSite("--health-http :80/serial/ --health-interval 3s --health-timeout 2s tiny:1 site 80")
		s.client.awaitSite(b, s.client.entry)

		s.path = "/serial" + workPath
		s.sendWork(4 * workRate)
		b.ReportMetric(s.secondsUntil(time.Now(), isScaledUp), "s-up-overloaded")
		b.ReportMetric(0, "ns/op")
		s.logState()
	})
}

func isScaledUp(status *api.Status) bool { return status.Wanted > scaledMinimum }

// A scaledSite is a cluster with an autoscaled service. The client enters at m1.
type scaledSite struct {
	*faultRig
	job     string
	path    string // of the costly requests
	decider *rig.Machine
}

// newScaledCluster returns a site whose service does not run yet.
func newScaledCluster(b *testing.B) *scaledSite {
	s := &scaledSite{faultRig: &faultRig{b: b}, job: "site", path: workPath}
	const loopDisk = false
	outside := s.boot([]string{"m1", "m2", "m3"}, loopDisk)
	first := s.hosts[0]
	s.client = newSiteClient(b, siteFault{}, outside, first.addr)
	rig.HaveImage(b, first.engine, "tiny:1")
	s.copyImage("tiny:1")
	return s
}

// runSite runs the service with further arguments, which include the image.
func (s *scaledSite) runSite(args string) {
	s.run(s.hosts[0], fmt.Sprintf("orch run --name %s --replicas %d%s%s", s.job, scaledMinimum, scaledFlags, args))
}

// newScaledSite returns a site whose tasks begin on m2 and m3, one of which is also its first decider.
func newScaledSite(b *testing.B) *scaledSite {
	s := newScaledCluster(b)
	first := s.hosts[0]

	// The job's name determines its decider.
	s.run(first, "orch node cordon m1")
	for i := 0; s.decider == nil; i++ {
		s.job = fmt.Sprint("site", i)
		s.runSite("tiny:1 site 80")
		node, err := s.orch.client.Node(b.Context(), string(s.stored().Coordinator))
		must(b, err)
		if node.Name == first.name {
			s.run(first, "orch rm "+s.job)
			continue
		}
		s.decider = s.machines[slices.IndexFunc(s.hosts, func(h faultHost) bool { return h.name == node.Name })]
	}
	s.run(first, "orch node resume m1")

	s.client.awaitSite(b, first.addr)
	return s
}

func (s *scaledSite) stored() api.Job {
	job, err := s.orch.client.Job(s.b.Context(), s.job)
	must(s.b, err)
	return job
}

// warmUp starts the base load, and waits until the tasks' use counts. The random part varies the
// phase of the readings.
func (s *scaledSite) warmUp() (stop func() loadgen.Result) {
	stop = s.sendWork(workRate)
	s.pause(45*time.Second + rand.N(5*time.Second))

	explanation := s.run(s.hosts[0], "orch explain "+s.job)
	if got := s.stored().Status.Wanted; got != scaledMinimum {
		s.b.Fatalf("got %d tasks at the base load, want %d:\n%s", got, scaledMinimum, explanation)
	}
	return stop
}

// sendWork sends costly requests until stop is called or the benchmark ends.
func (s *scaledSite) sendWork(perSecond int) (stop func() loadgen.Result) {
	ctx := s.b.Context()
	sending, cancel := context.WithCancel(ctx)
	var result loadgen.Result
	var sender sync.WaitGroup
	sender.Go(func() {
		result = loadgen.Run(sending, perSecond, func(int) error { return s.client.get(ctx, s.client.entry, s.path) })
	})
	s.b.Cleanup(sender.Wait)

	return func() loadgen.Result {
		cancel()
		sender.Wait()
		fmt.Fprintln(s.b.Output(), result)
		return result
	}
}

// secondsUntil returns the time from began until the job has a status.
func (s *scaledSite) secondsUntil(began time.Time, ok func(*api.Status) bool) float64 {
	return rig.TimeUntil(rig.Deadline(s.b, 8*time.Minute), s.b, began, func() bool { return ok(s.stored().Status) }).Seconds()
}

// countWrites returns in how many seconds of a period the cluster state changes.
func (s *scaledSite) countWrites(during time.Duration) int {
	digests := map[string]bool{}
	for began := time.Now(); time.Since(began) < during; s.pause(time.Second) {
		state, err := s.orch.client.NodeDigest(s.b.Context(), s.hosts[0].name)
		must(s.b, err)
		digests[state.Digest] = true
	}
	return len(digests) - 1
}
