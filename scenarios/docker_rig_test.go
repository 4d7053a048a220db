package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/client"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/runtime/docker/tinyimage"
	"github.com/exitae337/orchestergo/scenarios"
)

// engineTime is the time limit for what an engine does. It is no promise to users: most tests
// share one engine, on few cores.
const engineTime = time.Minute

// startDocker is startLab with nodes that run containers. Without a docker engine the test is
// skipped; in CI it fails.
func startDocker(t testing.TB, nodes int, cfg scenarios.LabConfig) (context.Context, *scenarios.Lab) {
	t.Helper()
	notShort(t)
	dockertest.Client(t)
	cfg.Driver = "docker"
	if cfg.Flags == nil { // boxes uses the network of the host
		cfg.Flags = func(string) []string { return []string{"--allow", api.AllowHostNamespaces} }
	}
	return startLab(t, nodes, cfg)
}

// imageFile is the file in the directory root with the name of the image, if one was made.
const imageFile = "image"

// tinyImage makes an image of the program tiny once, and returns its name.
var tinyImage = sync.OnceValues(func() (string, error) {
	dir := os.Getenv(root)
	path, err := build("tiny", "../runtime/docker/tinyimage/tiny")
	if err != nil {
		return "", err
	}
	tag := strings.ToLower(filepath.Base(dir)) + ":tiny"
	if err := os.WriteFile(filepath.Join(dir, imageFile), []byte(tag), 0o600); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	return tag, tinyimage.Import(ctx, "", tag, path)
})

// tinyTag returns the name of the image of tiny.
func tinyTag(t testing.TB) string {
	t.Helper()
	tag, err := tinyImage()
	must(t, err)
	return tag
}

// tinyProgram returns the path of the program tiny.
func tinyProgram(t testing.TB) string {
	t.Helper()
	tinyTag(t) // builds it
	return filepath.Join(os.Getenv(root), "tiny")
}

// forgetImage removes the image that a run of the tests with the directory dir has made.
func forgetImage(dir string) error {
	tag, err := os.ReadFile(filepath.Join(dir, imageFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	engine, err := scenarios.OpenEngine()
	if err != nil {
		return err
	}
	defer engine.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if _, err := engine.ImageRemove(ctx, string(tag), image.RemoveOptions{Force: true}); err != nil && !cerrdefs.IsNotFound(err) {
		return fmt.Errorf("remove image %s: %w", tag, err)
	}
	return nil
}

// boxes returns a job of containers that run the program tiny with these steps; without steps they
// sleep. They use the network of the host, since a network of their own takes the engine as long
// as everything else; see ownNetwork.
func boxes(t testing.TB, name string, replicas int, steps ...string) api.Job {
	t.Helper()
	j := api.NewJob()
	j.Name, j.Replicas = name, replicas
	j.Driver, j.Image, j.Pull, j.Command = "docker", tinyTag(t), "never", steps
	j.HostNamespaces = []string{"network"}
	if len(steps) == 0 {
		j.Command = []string{"sleep"}
	}
	return j
}

// ownNetwork gives each container of a job a network of its own, as users' containers have.
func ownNetwork(j api.Job) api.Job {
	j.HostNamespaces = nil
	return j
}

// inspect returns the engine's description of a container.
func inspect(ctx context.Context, t testing.TB, engine *client.Client, id string) container.InspectResponse {
	t.Helper()
	in, err := engine.ContainerInspect(ctx, id)
	if err != nil {
		t.Fatalf("inspect %.12s: %v", id, err)
	}
	return in
}

// A containerOf is a container of a task and the node that started it.
type containerOf struct {
	task, id string
	epoch    uint64
	node     api.NodeID
}

// births are the times at which the running containers of a lab were started.
func births(ctx context.Context, t testing.TB, lab *scenarios.Lab) map[containerOf]string {
	t.Helper()
	list, err := lab.Containers(ctx)
	must(t, err)
	out := map[containerOf]string{}
	for _, c := range list {
		if c.Runs() {
			out[containerOf{c.Task, c.ID, c.Epoch, c.Node}] = inspect(ctx, t, c.Engine, c.ID).State.StartedAt
		}
	}
	return out
}

// taskAt returns a task as a node sees it.
func taskAt(ctx context.Context, t testing.TB, n *scenarios.Node, id string) api.Task {
	t.Helper()
	task, err := n.Service().Task(ctx, id)
	if err != nil {
		t.Fatalf("task %s at %s: %v", id, n.Name, err)
	}
	return task
}

// eventually waits until ok returns nil, and ends the test if it does not within that time.
func eventually(ctx context.Context, t testing.TB, what string, within time.Duration, ok func(context.Context) error) {
	t.Helper()
	must(t, scenarios.Within(ctx, within, what, ok))
}
