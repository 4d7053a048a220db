package survey_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
)

// An engine adds one image, a registry and emulators to a node's fake engine. It runs every task, so
// the tests can see where tasks were placed.
type engine struct {
	runtime.Driver
	unsupported

	image     atomic.Pointer[runtime.Image]
	emulation runtime.Emulation
	registry  *registry
}

// unsupported has the methods for transfers, which no test may need.
type unsupported struct{ runtime.ImageDriver }

type registry struct {
	published atomic.Pointer[runtime.Published] // nil while it is down
	responses atomic.Int64
}

func (e *engine) FindImage(context.Context, string) (runtime.Image, error) {
	if image := e.image.Load(); image != nil {
		return *image, nil
	}
	return runtime.Image{}, runtime.ErrNoImage
}

func (e *engine) Emulation(context.Context) runtime.Emulation { return e.emulation }

func (e *engine) PublishedPlatforms(context.Context, string) (runtime.Published, error) {
	published := e.registry.published.Load()
	if published == nil {
		return runtime.Published{}, errors.New("rate limit exceeded")
	}
	e.registry.responses.Add(1)
	return *published, nil
}

// A rig has a small amd64 node, and a large arm64 node that wins whenever it bids.
type rig struct {
	*peertest.Cluster
	pc, pi             *peertest.Node
	pcEngine, piEngine engine
	registry           registry
}

func withRig(t *testing.T, f func(t *testing.T, r *rig)) {
	peertest.Test(t, peertest.Options{Driver: "docker", Tunnels: true}, func(t *testing.T, c *peertest.Cluster) {
		r := &rig{Cluster: c}
		r.pcEngine.image.Store(local("amd64"))
		r.piEngine.emulation.Known = true
		f(t, r)
	})
}

func (r *rig) add(arch string, e *engine, capacity api.Resources) *peertest.Node {
	n := r.Add(capacity)
	n.Configure = func(cfg *peer.Config) {
		e.Driver, e.registry = cfg.Drivers[0], &r.registry
		cfg.OS, cfg.Arch = "linux", arch
		cfg.Drivers = []runtime.Driver{e}
	}
	return n
}

func (r *rig) startPC() {
	r.pc = r.add("amd64", &r.pcEngine, peertest.EightCPUs)
	r.pc.StartFresh()
	r.Settle(time.Minute, r.pc)
}

func (r *rig) startPi() {
	r.pi = r.add("arm64", &r.piEngine, api.Resources{CPUs: 32000, Memory: 32 << 30})
	r.pi.Start()
	r.Within(2*time.Minute, "both nodes are ready", peertest.Ready(r.Nodes))
	r.Pass(15 * time.Second) // for gossip
}

// records returns the number of images whose platforms the cluster knows.
func (r *rig) records() (count int) {
	for _, known := range r.pc.Agent.State().View().Index.Platforms {
		if !known.Removed {
			count++
		}
	}
	return count
}

// hasAlert reports whether an alert names the platform of the image.
func (r *rig) hasAlert() bool {
	alerts, err := r.pc.Agent.Alerts(r.T.Context())
	testkit.Must(r.T, err)
	return slices.ContainsFunc(alerts, func(a api.Alert) bool { return strings.Contains(a.Message, "linux/amd64") })
}

func (r *rig) awaitAlert() {
	r.T.Helper()
	r.Within(30*time.Minute, "an alert names the platform", peertest.Is(r.hasAlert, true))
}

func local(arch string) *runtime.Image { return &runtime.Image{ID: "sha256:" + arch, Arch: arch} }

func pulled(arch string) *runtime.Image {
	image := local(arch)
	image.Digests = []string{"app@sha256:1"}
	return image
}

// oneShot returns a job whose tasks fail for good if they start on the wrong node.
func oneShot(name string) api.Job {
	job := peertest.Batch(name, 4)
	job.Driver, job.Image, job.Restart = "docker", "app:1", api.Restart{Policy: "no"}
	return job
}

var (
	amd64      = runtime.Architectures{"amd64"}
	noEmulator = runtime.Emulation{Known: true}
	qemu       = runtime.Emulation{Known: true, Archs: amd64}
	single     = &runtime.Published{Archs: amd64}
	listOfOne  = &runtime.Published{Archs: amd64, Indexed: true}
	listOfBoth = &runtime.Published{Archs: amd64.With("arm64"), Indexed: true}
)

func TestWhoGetsTasks(t *testing.T) {
	for name, tt := range map[string]struct {
		onPC, onPi *runtime.Image
		published  *runtime.Published
		emulation  runtime.Emulation
		neverPulls bool
		wantOnPi   bool
	}{
		"local":                     {onPC: local("amd64")},
		"built on each node":        {onPC: local("amd64"), onPi: local("arm64"), wantOnPi: true},
		"32-bit variant":            {onPC: local("amd64"), onPi: local("arm"), emulation: noEmulator, wantOnPi: true},
		"loaded, no emulator":       {onPC: local("amd64"), onPi: local("amd64"), emulation: noEmulator},
		"loaded, emulator":          {onPC: local("amd64"), onPi: local("amd64"), emulation: qemu, wantOnPi: true},
		"loaded, emulators unknown": {onPC: local("amd64"), onPi: local("amd64"), wantOnPi: true},
		"not loaded, emulator":      {onPC: local("amd64"), emulation: qemu},
		"single, no emulator":       {published: single, emulation: noEmulator},
		"single, emulator":          {published: single, emulation: qemu, wantOnPi: true},
		"list of one, emulator":     {published: listOfOne, emulation: qemu},
		"list of both":              {onPC: pulled("amd64"), published: listOfBoth, wantOnPi: true},
		"list of both, no pulls":    {onPC: pulled("amd64"), published: listOfBoth, neverPulls: true},
		"registry down":             {onPC: pulled("amd64"), emulation: noEmulator, wantOnPi: true},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(t *testing.T, r *rig) {
				r.pcEngine.image.Store(tt.onPC)
				r.piEngine.image.Store(tt.onPi)
				r.registry.published.Store(tt.published)
				r.piEngine.emulation = tt.emulation
				r.startPC()
				r.startPi()

				job := oneShot("work")
				if tt.neverPulls {
					job.Pull = "never"
				}
				r.Submit(r.pi, job)
				r.Within(5*time.Minute, "the job completes", r.pc.JobState("work", api.JobComplete))
				if got := len(r.pi.Engine.History()) > 0; got != tt.wantOnPi {
					t.Errorf("got tasks on the arm64 node: %v, want %v", got, tt.wantOnPi)
				}
			})
		})
	}
}

func TestFirstNodeOfAnArchitectureLeavesQueuedTasksAlone(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.startPC()
		job := oneShot("work")
		job.Resources.CPUs = peertest.EightCPUs.CPUs
		r.Submit(r.pc, job)

		r.startPi()
		r.Within(5*time.Minute, "the job completes", r.pc.JobState("work", api.JobComplete))
		if got := r.pi.Engine.History(); len(got) > 0 {
			t.Errorf("got %+v on the arm64 node, want nothing", got)
		}
	})
}

func TestGlobalJobGivesUpANodeOnceThePlatformIsKnown(t *testing.T) {
	withRig(t, func(_ *testing.T, r *rig) {
		r.pcEngine.image.Store(pulled("amd64"))
		r.startPC()
		r.startPi()
		r.pi.SetEngineFaults(peertest.EngineFaults{StartErr: errors.New("exec format error")})
		wants := func(count int) func() string {
			return peertest.JobIs(r.Nodes, "agent", func(j api.Job) bool { return j.Status.Running == 1 && j.Status.Wanted == count })
		}

		job := peertest.Container("agent", "app:1", 1)
		job.Type = api.GlobalJob
		r.Submit(r.pc, job)
		r.Pass(time.Minute)
		r.Within(time.Minute, "both nodes are tried", wants(2))
		r.registry.published.Store(single)
		r.Within(20*time.Minute, "only one task is wanted", wants(1))
	})
}

func TestForecastsKnowThePlatformOfAnEarlierJob(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.startPC()
		r.Run(time.Minute, peertest.Container("web", "app:1", 2))
		if got := r.records(); got != 0 {
			t.Errorf("got %d records with one architecture, want 0", got)
		}

		r.startPi()
		r.NoStarts(10*time.Minute, "a node of another architecture has joined")
		moves, err := r.pc.Agent.PlanRebalance(t.Context(), api.RebalanceOptions{})
		testkit.Must(t, err)
		if slices.ContainsFunc(moves, func(m api.TaskMove) bool { return m.To != "" }) {
			t.Errorf("got the moves %+v, want none", moves)
		}

		loss, err := r.pi.Agent.NodeLoss(t.Context(), r.pc.Name)
		testkit.Must(t, err)
		if len(loss.Tasks) != 2 || loss.Tasks[0].Fate != api.FateDown || !strings.Contains(loss.Tasks[0].Reason, "linux/amd64") {
			t.Errorf("got the fates %+v, want two tasks that are down because of the platform", loss.Tasks)
		}

		r.pi.Stop()
		r.Pass(5 * time.Minute)
		r.Did(r.pc.Agent.RemoveNode(t.Context(), r.pi.Name, api.NodeRemoval{}))
		r.Within(time.Minute, "the record is removed", peertest.Is(r.records, 0))
	})
}

func TestTaskWaitsUntilItsNodeHasTheImage(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.startPC()
		r.startPi()
		job := peertest.Container("web", "app:1", 1)
		job.Constraints = []string{"node.hostname==" + r.pi.Name}

		planned, err := r.pc.Agent.Plan(t.Context(), job, true, api.WriteOptions{})
		testkit.Must(t, err)
		if got := planned.Plan.Slots[0]; got.Node != "" || !strings.Contains(got.Reason, "linux/amd64") || r.records() > 0 {
			t.Errorf("got the plan %+v and %d records, want no node because of the platform, and no record", got, r.records())
		}

		r.Submit(r.pc, job)
		r.Says("web.0", func(t api.Task) bool { return t.State == api.Pending && strings.Contains(t.Reason, "linux/amd64") })
		r.awaitAlert()

		r.piEngine.image.Store(local("arm64"))
		r.Within(3*time.Minute, "the task starts", peertest.Running(1, "web", r.pi))

		// The next version again exists only for amd64.
		r.Pass(time.Minute)
		r.Holds("the alert has ended", peertest.Is(r.hasAlert, false))
		r.piEngine.image.Store(nil)
		job.Image = "app:2"
		r.Put(r.pc, job, api.WriteOptions{})
		r.awaitAlert()
		r.Holds("the old task still runs", peertest.Running(1, "web", r.pi))
	})
}

// The image is labelled arm64, and works on amd64 without an emulator.
func TestNodeKeepsAnImageThatHasWorked(t *testing.T) {
	withRig(t, func(_ *testing.T, r *rig) {
		r.pcEngine.image.Store(local("arm64"))
		r.pcEngine.emulation = noEmulator
		r.startPC()
		job := peertest.Container("web", "app:1", 1)
		job.Constraints = []string{"node.hostname==" + r.pc.Name}
		r.Run(time.Minute, job)
		r.Pass(time.Minute)

		r.startPi()
		r.Within(time.Minute, "the image is surveyed", peertest.Is(r.records, 1))
		r.StopJob(r.pc, "web")
		r.Within(time.Minute, "the task stops", peertest.Running(0, "web", r.pc))
		job.Name = "again"
		r.Run(time.Minute, job)
	})
}

func TestRegistryAnswersOncePerDigest(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.pcEngine.image.Store(pulled("amd64"))
		r.startPC()
		r.startPi()
		submit := func(n *peertest.Node, name string) {
			job := oneShot(name)
			job.Digest = "sha256:" + strings.Repeat("1", 64)
			r.Submit(n, job)
			r.Within(5*time.Minute, "the job completes", n.JobState(name, api.JobComplete))
		}

		submit(r.pc, "while-down")
		r.registry.published.Store(listOfOne)
		r.Within(20*time.Minute, "the survey is repeated", peertest.Is(r.records, 1))
		submit(r.pc, "second")
		submit(r.pi, "third")
		if got := r.registry.responses.Load(); got != 1 {
			t.Errorf("got %d responses from the registry, want 1", got)
		}
	})
}
