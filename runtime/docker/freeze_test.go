package docker_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/runtime/fence"
)

// TestMain lets the test binary be the process that holds containers.
func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == fence.Command {
		if err := fence.Serve(context.Background(), os.Stdin, os.Stdout, os.Args[2]); err != nil {
			panic(err)
		}
		return
	}
	os.Exit(dockertest.Run(m))
}

// TestWaysToFreeze holds a container in each way that this machine has.
func TestWaysToFreeze(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	c := r.start(t, r.spec("db", "sleep"))
	socket, _ := strings.CutPrefix(r.cli.DaemonHost(), "unix://")
	found := fence.Find(c.ID, c.PID, socket)
	if found.V1 == "" && found.V2 == "" {
		t.Errorf("no cgroup of container %s was found", c.ID)
	}
	w := fence.New(filepath.Join(t.TempDir(), "leases"))
	for name, way := range map[string]fence.Container{
		"v1": {ID: c.ID, V1: found.V1}, "v2": {ID: c.ID, V2: found.V2}, "engine": {ID: c.ID, Engine: found.Engine},
	} {
		if way.V1+way.V2+way.Engine == "" {
			continue // a machine can have one version of cgroups, or both
		}
		resume, err := w.Freeze(t.Context(), []fence.Container{way}, time.Minute)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		during, fault := r.cli.ContainerInspect(t.Context(), c.ID)
		held, err := resume()
		if err != nil || held <= 0 {
			t.Errorf("%s: held for %s, %v", name, held, err)
		}
		after, err := r.cli.ContainerInspect(t.Context(), c.ID)
		if err != nil || fault != nil || during.State.Paused != (name == "engine") || after.State.Paused || !after.State.Running {
			t.Errorf("%s: the container was %+v and then %+v (%v, %v)", name, during.State, after.State, fault, err)
		}
	}
}

// TestFreezeWriters holds the containers that write to a volume, and notices one that comes meanwhile.
func TestFreezeWriters(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	d := newDriver(t, docker.Config{Cluster: r.cluster, Node: node, Key: key, FenceDir: filepath.Join(t.TempDir(), "leases")})
	v := api.Volume{Type: "volume", Source: r.cluster + "-data", Target: "/data"}
	if _, err := r.MakeVolume(t.Context(), v, 7); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		dockertest.Sweep(t, r.cli, r.cluster) // a volume stays while a container with it runs
		testkit.Must(t, r.RemoveVolume(context.Background(), v.Source, 7))
	})
	freeze := func() (time.Duration, error) {
		t.Helper()
		resume, err := d.Freeze(t.Context(), []string{v.Source}, time.Minute)
		testkit.Must(t, err)
		return resume()
	}
	if held, err := freeze(); held != 0 || err != nil {
		t.Errorf("without a container: %s, %v", held, err)
	}
	spec := r.spec("db", "sleep")
	spec.Access.Volumes = []api.Volume{v}
	c := r.start(t, spec)
	if held, err := freeze(); held <= 0 || err != nil {
		t.Errorf("with one: %s, %v", held, err)
	}
	frozen, err := d.FreezeProcesses(t.Context(), []string{v.Source}, time.Minute)
	testkit.Must(t, err)
	if got, err := frozen.Processes(); err != nil || !slices.Contains(got, c.PID) {
		t.Errorf("processes: got %d, %v, want %d among them", got, err, c.PID)
	}
	if got, err := docker.ProcessesOf([]fence.Container{{ID: c.ID}}); err != nil || !slices.Contains(got, c.PID) {
		t.Errorf("processes without the cgroup: got %d, %v, want %d among them", got, err, c.PID)
	}
	spec.Labels.Slot = 1
	other := r.start(t, spec)
	if _, err := frozen.Resume(); !says(err, "started writing") {
		t.Errorf("with one that came meanwhile: %v", err)
	}
	testkit.Must(t, d.Lease(t.Context(), []string{c.ID}, time.Now().Add(-time.Second)))
	testkit.Await(t, "a container ends with its lease", func() bool { return !r.inspect(t, c.ID).State.Running })
	if second, err := r.cli.ContainerInspect(t.Context(), other.ID); err != nil || !second.State.Running {
		t.Errorf("the one without a lease does not run any more: %v", err)
	}
}

// TestFirstLease starts containers that nobody gives another lease, as if their agent had died at once.
func TestFirstLease(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	d := newDriver(t, docker.Config{Cluster: r.cluster, Node: node, Key: key, FenceDir: filepath.Join(t.TempDir(), "leases")})
	spec := r.spec("db", "sleep")
	spec.Lease = func() (time.Time, error) { return time.Time{}, runtime.ErrNoLease }
	if _, err := d.Start(t.Context(), spec, func(api.TaskState, string) {}); !errors.Is(err, runtime.ErrNoLease) {
		t.Fatalf("without a lease: got %v, want %v", err, runtime.ErrNoLease)
	}
	for _, run := range []string{"a new container", "one that starts again"} {
		spec.Lease = func() (time.Time, error) { return time.Now(), nil } // it is over before the engine has started the container
		c, err := d.Start(t.Context(), spec, func(api.TaskState, string) {})
		if err != nil {
			t.Fatalf("%s: %v", run, err)
		}
		testkit.Await(t, run+" ends with its first lease", func() bool { return !r.inspect(t, c.ID).State.Running })
	}
}

// TestLeaseWithoutTheEngine changes the lease of a container while its engine does not answer.
func TestLeaseWithoutTheEngine(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	cfg := docker.Config{Cluster: r.cluster, Node: node, Key: key, FenceDir: filepath.Join(t.TempDir(), "leases")}
	c := r.start(t, r.spec("db", "sleep"))
	d := newDriver(t, cfg)
	cfg.Host = "unix://" + filepath.Join(t.TempDir(), "docker.sock")
	cutOff := newDriver(t, cfg)
	if err := cutOff.Lease(t.Context(), []string{c.ID}, time.Now().Add(time.Hour)); err == nil {
		t.Error("got a first lease without the engine, want an error: nothing could enforce it")
	}
	testkit.Must(t, d.Lease(t.Context(), []string{c.ID}, time.Now().Add(time.Hour)))
	testkit.Must(t, cutOff.Lease(t.Context(), []string{c.ID}, time.Now().Add(2*time.Hour)))
	testkit.Must(t, cutOff.Lease(t.Context(), []string{c.ID}, time.Now()))
	testkit.Await(t, "the container ends with its last lease", func() bool { return !r.inspect(t, c.ID).State.Running })
}
