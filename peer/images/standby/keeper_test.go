package standby_test

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// An engine adds an image store to a node's fake engine. An image's ID and content follow from its name.
type engine struct {
	runtime.Driver
	unused

	rig    *rig
	images sync.Map     // by name: whether the image is a standby copy
	room   atomic.Int64 // how many images fill the disk; 0 is no limit
}

type unused struct{ runtime.ImageDriver }

var errFull = errors.New("write /var/lib/docker/tmp/blob: no space left on device: unknown")

func (e *engine) names() (names []string) {
	for name := range e.images.Range {
		names = append(names, name.(string))
	}
	return names
}

func (e *engine) isFull() bool { return e.room.Load() != 0 && int64(len(e.names())) >= e.room.Load() }

func (e *engine) HasImage(name string) bool {
	_, has := e.images.Load(name)
	return has
}

func (e *engine) FindImage(_ context.Context, name string) (runtime.Image, error) {
	name = strings.TrimPrefix(name, "sha256:")
	isStandby, ok := e.images.Load(name)
	if !ok {
		return runtime.Image{}, runtime.ErrNoImage
	}
	return runtime.Image{ID: "sha256:" + name, Size: 1 << 20, Digests: []string{name}, Standby: isStandby.(bool)}, nil
}

func (e *engine) Prepare(ctx context.Context, spec runtime.Spec, progress func(api.TaskState, string)) error {
	if e.HasImage(spec.Image) {
		return nil
	}

	e.rig.pulls.Add(1)
	if pull := e.rig.failingPull.Load(); pull != nil {
		return (*pull)(ctx, progress)
	}
	if e.rig.broken.Load() || !timing.Sleep(ctx, time.Duration(e.rig.pullTime.Load())) {
		return runtime.ErrNoImage
	}
	if e.isFull() {
		return errors.Join(runtime.ErrNoImage, errFull)
	}
	e.images.Store(spec.Image, false)
	return nil
}

func (e *engine) Start(ctx context.Context, spec runtime.Spec, progress func(api.TaskState, string)) (runtime.Container, error) {
	if e.isFull() {
		return runtime.Container{}, errFull
	}
	e.images.CompareAndSwap(spec.Image, true, false)
	return e.Driver.Start(ctx, spec, progress)
}

func (e *engine) SaveImage(_ context.Context, id string) (io.ReadCloser, error) {
	e.rig.saves.Add(1)
	if e.rig.broken.Load() {
		return nil, errors.New("input/output error")
	}
	return io.NopCloser(strings.NewReader(id)), nil
}

func (e *engine) LoadImage(_ context.Context, id string, _ *os.File) (string, error) {
	if e.isFull() {
		return "", errFull
	}
	e.images.Store(strings.TrimPrefix(id, "sha256:"), false)
	return id, nil
}

func (*engine) NameImage(context.Context, runtime.Image, string) error { return nil }

func (e *engine) MarkStandby(_ context.Context, names []string, _ time.Time) error {
	for _, name := range names {
		e.images.Store(name, true)
	}
	return nil
}

func (e *engine) ListStandby(_ context.Context, needed []string) (copies []runtime.StandbyCopy, _ error) {
	for name, isStandby := range e.images.Range {
		c := runtime.StandbyCopy{ID: "sha256:" + name.(string), Pinned: name.(string)}
		if slices.Contains(needed, c.Pinned) {
			c.Names = []string{c.Pinned}
		}
		if isStandby.(bool) {
			copies = append(copies, c)
		}
	}
	return copies, nil
}

func (e *engine) RemoveStandby(_ context.Context, id string) (bool, error) {
	return e.images.CompareAndDelete(strings.TrimPrefix(id, "sha256:"), true), nil
}

func (*engine) ListImages(context.Context) ([]runtime.ListedImage, error) { return nil, nil }

func (e *engine) TagDigest(_ context.Context, name string) (string, error) {
	if e.rig.broken.Load() || e.rig.isDeleted.Load() {
		return "", errors.New("not found")
	}
	_, digest, _ := strings.Cut(name, "@")
	return digest, nil
}

// A pull stands for a request to a failing registry.
type pull func(ctx context.Context, progress func(api.TaskState, string)) error

type rig struct {
	*peertest.Cluster
	engines         map[*peertest.Node]*engine
	pulls, pullTime atomic.Int64
	saves           atomic.Int64
	broken          atomic.Bool // pulls and transfers fail
	isDeleted       atomic.Bool // the registry confirms no image
	failingPull     atomic.Pointer[pull]
}

func withRig(t *testing.T, nodes int, test func(*rig)) {
	peertest.Test(t, peertest.Options{Nodes: nodes, Driver: "docker", Tunnels: true}, func(_ *testing.T, c *peertest.Cluster) {
		r := &rig{Cluster: c, engines: map[*peertest.Node]*engine{}}
		for _, n := range c.Nodes {
			r.engines[n] = &engine{rig: r}
		}
		c.Reconfigure(func(n *peertest.Node, cfg *peer.Config) {
			r.engines[n].Driver = cfg.Drivers[0]
			cfg.Drivers = []runtime.Driver{r.engines[n]}
		})

		// The keepers' next round is then nine seconds away.
		c.Pass(time.Minute)
		c.Pass(timing.OnGrid(10*time.Second) + time.Second)
		test(r)
	})
}

func pinned(name string) api.Job {
	return peertest.Container(name, name+"@sha256:"+strings.Repeat("a", 64), 1)
}

// copies returns the live nodes that have the job's image without running its first task.
func (r *rig) copies(job api.Job) []*peertest.Node {
	return slices.DeleteFunc(r.Live(), func(n *peertest.Node) bool {
		_, has := r.engines[n].images.Load(job.Image)
		return !has || n == r.OwnerOf(job.Name+".0")
	})
}

func (r *rig) hasCopies(job api.Job, want int) func() string {
	return peertest.Is(func() int { return len(r.copies(job)) }, want)
}

func (r *rig) hasAlert() bool {
	list, err := r.Nodes[0].Agent.Alerts(r.T.Context())
	testkit.Must(r.T, err)
	return slices.ContainsFunc(list, func(a api.Alert) bool { return a.Kind == api.AlertImageNotCopied })
}

func TestWhichJobsGetACopy(t *testing.T) {
	withRig(t, 3, func(r *rig) {
		for _, tt := range []struct {
			name   string
			change func(*api.Job)
			want   int
		}{
			{"lone", func(*api.Job) {}, 1},
			{"pair", func(j *api.Job) { j.Replicas = 2 }, 1}, // that of the second replica
			{"tag", func(j *api.Job) { j.Image = "tag:1" }, 0},
			{"always", func(j *api.Job) { j.Pull = "always" }, 0},
			{"constrained", func(j *api.Job) { j.Constraints = []string{"node.name==n1"} }, 0},
			{"data", func(j *api.Job) { j.Volumes = peertest.Database(1).Volumes }, 0},
		} {
			job := pinned(tt.name)
			tt.change(&job)
			r.Run(time.Minute, job)
			r.Pass(30 * time.Second)
			r.Holds(tt.name, r.hasCopies(job, tt.want))
		}
	})
}

// runWithCopy runs a service, and returns the node that gets its standby copy.
func (r *rig) runWithCopy(job api.Job) *peertest.Node {
	r.Run(time.Minute, job)
	r.Within(30*time.Second, "a second node has the image", r.hasCopies(job, 1))
	return r.copies(job)[0]
}

func TestPrunedCopyReturnsAndServesARepair(t *testing.T) {
	withRig(t, 3, func(r *rig) {
		job := pinned("app")
		r.engines[r.runWithCopy(job)].images.Clear()
		r.Pass(16 * time.Minute)
		r.Holds("a pruned copy returns", r.hasCopies(job, 1))

		pulls := r.pulls.Load()
		r.Did(r.Rest(r.OwnerOf("app.0"), r.copies(job)[0])[0].Agent.CordonNode(r.T.Context(), "self"))
		r.Crash(r.OwnerOf("app.0"))
		r.Within(time.Minute, "the node with the copy runs the task", peertest.Running(1, "app", r.Live()...))
		r.Holds("nobody was asked", peertest.AllOf(peertest.Is(r.pulls.Load, pulls), peertest.Is(r.saves.Load, 0)))
	})
}

func TestRepairOnANodeWithoutTheCopy(t *testing.T) {
	refuses := func(context.Context, func(api.TaskState, string)) error { return runtime.ErrNoImage }
	isSilent := func(ctx context.Context, _ func(api.TaskState, string)) error {
		<-ctx.Done()
		return ctx.Err()
	}
	stops := func(ctx context.Context, progress func(api.TaskState, string)) error {
		timing.Sleep(ctx, 5*time.Second)
		progress(api.Pulling, "40%")
		return isSilent(ctx, progress)
	}

	for _, tt := range []struct {
		registry  string
		pull      pull
		limit     time.Duration
		transfers int64
	}{
		{"works", nil, 3 * time.Second, 0},
		{"refuses", refuses, 3 * time.Second, 1},
		{"is silent", isSilent, 13 * time.Second, 1},
		{"stops", stops, 18 * time.Second, 1},
	} {
		t.Run(tt.registry, func(t *testing.T) {
			withRig(t, 3, func(r *rig) {
				r.Did(r.runWithCopy(pinned("app")).Agent.CordonNode(r.T.Context(), "self"))
				if tt.pull != nil {
					r.failingPull.Store(&tt.pull)
				}

				r.Crash(r.OwnerOf("app.0"))
				r.Within(tt.limit, "the third node runs the task", peertest.Running(1, "app", r.Live()...))
				r.Holds("transfers from the node with the copy", peertest.Is(r.saves.Load, tt.transfers))
			})
		})
	}
}

func TestOneFetchAtATime(t *testing.T) {
	withRig(t, 3, func(r *rig) {
		first, second := pinned("first"), pinned("second")
		first.Constraints = []string{"node.name!=n0"}
		second.Constraints = []string{"node.name!=n1"}
		r.Did(r.Nodes[2].Agent.CordonNode(r.T.Context(), "self"))
		r.Run(time.Minute, first, second)

		r.pulls.Store(0)
		r.pullTime.Store(int64(8 * time.Second))
		r.Did(r.Nodes[2].Agent.ResumeNode(r.T.Context(), "self"))
		r.Within(30*time.Second, "a fetch begins", peertest.Is(r.pulls.Load, 1))
		r.Pass(5 * time.Second)
		r.Holds("the other one waits", peertest.Is(r.pulls.Load, 1))
		r.Within(30*time.Second, "both are copied", peertest.AllOf(r.hasCopies(first, 1), r.hasCopies(second, 1)))
	})
}

func TestNodeIsLostDuringItsFetch(t *testing.T) {
	withRig(t, 3, func(r *rig) {
		job := pinned("app")
		r.Run(time.Minute, job)
		others := r.Rest(r.OwnerOf("app.0"))
		r.Did(others[1].Agent.CordonNode(r.T.Context(), "self"))
		r.pullTime.Store(int64(8 * time.Second))
		r.Within(30*time.Second, "a fetch begins", peertest.Is(r.pulls.Load, 2))

		r.Split(others[:1], r.Rest(others[0]))
		r.Crash(others[0])
		r.Did(others[1].Agent.ResumeNode(r.T.Context(), "self"))
		r.Within(time.Minute, "the third node has the image", r.hasCopies(job, 1))
	})
}

func TestAlertOnlyForFailingFetches(t *testing.T) {
	withRig(t, 2, func(r *rig) {
		job := pinned("app")
		r.Run(time.Minute, job)
		other := r.Rest(r.OwnerOf("app.0"))[0]
		other.Agent.SetDisk(world.Disk{Free: 19 << 30, Size: 100 << 30})
		r.Pass(2 * time.Minute)
		r.Holds("a short disk gets no copy and no alert", peertest.AllOf(r.hasCopies(job, 0), peertest.Is(r.hasAlert, false)))

		r.broken.Store(true)
		other.Agent.SetDisk(world.Disk{Free: 50 << 30, Size: 100 << 30})
		r.Within(5*time.Minute, "the alert begins", peertest.Is(r.hasAlert, true))

		r.broken.Store(false)
		r.Within(3*time.Minute, "the alert ends", peertest.AllOf(r.hasCopies(job, 1), peertest.Is(r.hasAlert, false)))
	})
}
