package docker_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/client"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/runtime/internal/drivertest"
)

const soon = 30 * time.Second // far beyond what anything takes on a loaded machine

// node is the node whose driver is tested. It signs with key.
var key, node = newNode()

// newNode returns a new key and the node id that belongs to it.
func newNode() (crypto.PrivKey, api.NodeID) {
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		panic(err)
	}
	id, err := peer.IDFromPrivateKey(key)
	if err != nil {
		panic(err)
	}
	return key, api.NodeID(id.String())
}

// rig is a driver on the real engine, with a client to check what the driver does.
type rig struct {
	*docker.Driver
	cli     *client.Client
	cluster string
	image   string
}

func newRig(t testing.TB) rig {
	t.Helper()
	cli := dockertest.Client(t)
	r := rig{cli: cli, image: dockertest.SharedImage(t, cli), cluster: dockertest.Cluster(t, cli)}
	r.Driver = newDriver(t, docker.Config{Cluster: r.cluster, Node: node, Key: key})
	return r
}

// secondRig returns a rig on an engine of its own.
func secondRig(t *testing.T, cfg dockertest.SecondConfig) (rig, *dockertest.Second) {
	t.Helper()
	engine := dockertest.NewSecond(t, cfg)
	r := rig{cli: engine.Client(), image: dockertest.Image(t, engine.Client()), cluster: "c"}
	r.Driver = newDriver(t, docker.Config{Host: engine.Host(), Cluster: r.cluster, Node: node, Key: key})
	return r, engine
}

// open returns another driver for the cluster. It signs nothing.
func (r rig) open(t testing.TB, node api.NodeID) *docker.Driver {
	t.Helper()
	return newDriver(t, docker.Config{Cluster: r.cluster, Node: node})
}

func newDriver(t testing.TB, cfg docker.Config) *docker.Driver {
	t.Helper()
	d, err := docker.New(cfg)
	testkit.Must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(d.SecretsFolder()) }) // if the engine runs on this machine
	return d
}

// spec returns the first attempt at slot 0 of a job that runs these steps.
func (r rig) spec(job string, steps ...string) runtime.Spec {
	return runtime.Spec{
		Labels: runtime.Labels{
			Cluster: r.cluster, Node: node, Job: job, Incarnation: 1763842000000,
			Epoch: 1, Boot: "b1", TemplateHash: "abc", LockFile: "/run/orch.lock",
			Resources: api.Resources{CPUs: 100, Memory: 64 << 20}, Ports: []api.Port{}, StopTimeout: api.Duration(time.Second),
		},
		Image: r.image, Pull: "missing", Command: steps,
	}
}

func (r rig) start(t testing.TB, spec runtime.Spec) runtime.Container {
	t.Helper()
	c, err := r.Start(t.Context(), spec, nil)
	testkit.Must(t, err)
	return c
}

// run starts a container, and returns it when it has exited.
func (r rig) run(t testing.TB, spec runtime.Spec) runtime.Container {
	t.Helper()
	return drivertest.AwaitExit(t, r, r.start(t, spec).ID)
}

// texts returns the lines that a container has written to these streams, or to both.
func (r rig) texts(t testing.TB, id string, streams ...string) []string {
	t.Helper()
	return drivertest.Texts(t, r, id, api.LogOptions{Tail: -1, Streams: streams})
}

// awaitTexts waits until a container has written that many lines, and returns them.
func (r rig) awaitTexts(t testing.TB, id string, count int) (got []string) {
	t.Helper()
	testkit.Await(t, fmt.Sprintf("it has written %d lines", count), func() bool {
		got = r.texts(t, id)
		return len(got) == count
	})
	return got
}

// exec does steps in a running container, and returns their exit code.
func (r rig) exec(t testing.TB, id string, steps ...string) int {
	t.Helper()
	command := api.Exec{Command: append([]string{"/proc/1/exe"}, steps...)}
	end, err := r.Exec(t.Context(), id, command, api.ExecClient{Stdout: io.Discard, Stderr: io.Discard})
	testkit.Must(t, err)
	return end.ExitCode
}

// stop kills a container.
func (r rig) stop(t testing.TB, id string) {
	t.Helper()
	testkit.Must(t, r.Stop(t.Context(), id, 0))
}

// discard kills a container and removes it.
func (r rig) discard(t testing.TB, id string) {
	t.Helper()
	r.stop(t, id)
	testkit.Must(t, r.Remove(t.Context(), id))
}

// runByHand starts a container as docker run does, and removes it when the test ends. It has the labels of like, with
// those changes.
func (r rig) runByHand(t testing.TB, name string, like, changes map[string]string) string {
	t.Helper()
	labels := maps.Clone(like)
	maps.Copy(labels, changes)
	made, err := r.cli.ContainerCreate(t.Context(), &container.Config{
		Image: r.image, Cmd: []string{"sleep"}, Labels: labels,
	}, nil, nil, nil, name)
	testkit.Must(t, err)
	t.Cleanup(func() {
		if err := r.cli.ContainerRemove(context.Background(), made.ID, container.RemoveOptions{Force: true}); !cerrdefs.IsNotFound(err) {
			testkit.Must(t, err)
		}
	})
	testkit.Must(t, r.cli.ContainerStart(t.Context(), made.ID, container.StartOptions{}))
	return made.ID
}

// derive makes an image of the rig's with a line of a Dockerfile, and returns its ID.
func (r rig) derive(t testing.TB, line string) string {
	t.Helper()
	base := r.start(t, r.spec("plain", "sleep"))
	made, err := r.cli.ContainerCommit(t.Context(), base.ID, container.CommitOptions{Changes: []string{line}})
	testkit.Must(t, err)
	t.Cleanup(func() { dockertest.RemoveImage(t, r.cli, made.ID) })
	return made.ID
}

// inspect returns what the engine says of a container.
func (r rig) inspect(t testing.TB, id string) container.InspectResponse {
	t.Helper()
	in, err := r.cli.ContainerInspect(t.Context(), id)
	testkit.Must(t, err)
	return in
}

// says reports whether there is an error with these words, or none if words is "".
func says(err error, words string) bool {
	if err == nil || words == "" {
		return err == nil && words == ""
	}
	return strings.Contains(err.Error(), words)
}

// awaitImage waits until HasImage gives that answer. The engine may need longer than HasImage waits for it.
func awaitImage(t testing.TB, d *docker.Driver, name string, want bool) {
	t.Helper()
	testkit.Await(t, fmt.Sprintf("HasImage(%s) is %v", name, want), func() bool { return d.HasImage(name) == want })
}

// nothingLeft fails if the engine has a container of the cluster.
func (r rig) nothingLeft(t testing.TB) {
	t.Helper()
	with := container.ListOptions{All: true, Filters: filters.NewArgs(filters.Arg("label", "orch.cluster="+r.cluster))}
	if list, err := r.cli.ContainerList(t.Context(), with); err != nil || len(list) != 0 {
		t.Errorf("there are %+v (%v), want nothing left behind", list, err)
	}
}
