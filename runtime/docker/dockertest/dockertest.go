// Package dockertest gives tests a Docker engine, an image that needs no registry, and a
// cluster of their own on the engine. It removes all that a test has made when the test
// ends.
package dockertest

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/volume"
	"github.com/docker/docker/client"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker/tinyimage"
)

// wait is the timeout of each action of this package, such as the import of an image.
const wait = 2 * time.Minute

// tiny is the import path of the program in the tests' image.
const tiny = "github.com/exitae337/orchestergo/runtime/docker/tinyimage/tiny"

// Client returns a client of the engine at DOCKER_HOST or the default socket. Without an
// engine the test is skipped, or fails if the variable CI is true.
func Client(t testing.TB) *client.Client {
	t.Helper()
	testkit.Integration(t)
	cli, err := connect()
	if err != nil {
		t.Fatalf("docker client: %v", err)
	}
	t.Cleanup(func() { cli.Close() })
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if _, err := cli.Info(ctx); err != nil {
		if os.Getenv("CI") == "true" {
			t.Fatalf("no docker engine, and CI must have one: %v", err)
		}
		t.Skipf("no docker engine: %v", err)
	}
	return cli
}

func connect() (*client.Client, error) {
	return client.NewClientWithOpts(client.WithTLSClientConfigFromEnv(), client.WithHostFromEnv(), client.WithAPIVersionNegotiation())
}

// program builds tiny for containers, once for all tests. It keeps the bytes rather than a file,
// which no test could remove.
var program = sync.OnceValues(func() ([]byte, error) {
	dir, err := os.MkdirTemp("", "tiny-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, "tiny")
	build := exec.Command("go", "build", "-trimpath", "-ldflags=-s -w", "-o", path, tiny)
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS=linux")
	if out, err := build.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("build tiny: %w\n%s", err, out)
	}
	return os.ReadFile(path)
})

// Program returns the path of the program tiny, built for containers. The file is the test's own.
func Program(t testing.TB) string {
	t.Helper()
	b, err := program()
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "tiny")
	// A child that is forked meanwhile would hold the file open for writing, and it could not be run.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	if err := os.WriteFile(path, b, 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

// Image imports the program tiny as an image, and returns the image's tag, which no other test has.
func Image(t testing.TB, cli *client.Client) string {
	t.Helper()
	tag := importTiny(t, cli)
	t.Cleanup(func() { RemoveImage(t, cli, tag) })
	return tag
}

func importTiny(t testing.TB, cli *client.Client) string {
	t.Helper()
	tag, path := "orch-test/tiny:"+unique(), Program(t)
	ctx, cancel := context.WithTimeout(t.Context(), wait)
	defer cancel()
	if err := tinyimage.Import(ctx, cli.DaemonHost(), tag, path); err != nil {
		t.Fatal(err)
	}
	return tag
}

// shared is the image of SharedImage.
var shared struct {
	sync.Mutex
	tag string // "" until a test asks for it
}

// SharedImage is like Image for the engine of [Client], but all tests of a package get the same one.
// Their TestMain has to call [Run].
func SharedImage(t testing.TB, cli *client.Client) string {
	t.Helper()
	shared.Lock()
	defer shared.Unlock()
	if shared.tag == "" {
		shared.tag = importTiny(t, cli)
	}
	return shared.tag
}

// Run runs the tests, removes the image of [SharedImage], and returns the exit code.
func Run(m *testing.M) int {
	code := m.Run()
	if shared.tag == "" {
		return code
	}
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	cli, err := connect()
	if err == nil {
		defer cli.Close()
		_, err = cli.ImageRemove(ctx, shared.tag, image.RemoveOptions{Force: true})
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "remove image %s: %v\n", shared.tag, err)
		return 1
	}
	return code
}

// RemoveImage removes an image if it exists.
func RemoveImage(t testing.TB, cli *client.Client, tag string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	if _, err := cli.ImageRemove(ctx, tag, image.RemoveOptions{Force: true}); err != nil && !cerrdefs.IsNotFound(err) {
		t.Errorf("remove image %s: %v", tag, err)
	}
}

// Cluster returns the name of a new cluster. Its containers are removed when the test ends.
func Cluster(t testing.TB, cli *client.Client) string {
	t.Helper()
	name := "test-" + unique()
	t.Cleanup(func() { Sweep(t, cli, name) })
	return name
}

// Sweep removes all containers of a cluster, also running ones, the unnamed volumes of its tasks, and their networks.
func Sweep(t testing.TB, cli *client.Client, cluster string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	tasks, err := cli.ContainerList(ctx, container.ListOptions{
		All: true, Filters: filters.NewArgs(filters.Arg("label", "orch.cluster="+cluster)),
	})
	if err != nil {
		t.Errorf("list the containers of %s: %v", cluster, err)
	}
	ofNetwork := filters.NewArgs(filters.Arg("label", "orch.network.cluster="+cluster))
	gateways, err := cli.ContainerList(ctx, container.ListOptions{All: true, Filters: ofNetwork})
	if err != nil {
		t.Errorf("list the gateways of %s: %v", cluster, err)
	}
	for _, c := range append(tasks, gateways...) {
		err := cli.ContainerRemove(ctx, c.ID, container.RemoveOptions{Force: true, RemoveVolumes: true})
		if err != nil && !cerrdefs.IsNotFound(err) && !strings.Contains(err.Error(), "already in progress") {
			t.Errorf("remove %.12s: %v", c.ID, err)
		}
	}
	for _, c := range gateways {
		_, _ = cli.ImageRemove(ctx, c.Image, image.RemoveOptions{}) // another cluster may use the image, or remove it at the same moment
	}
	volumes, err := cli.VolumeList(ctx, volume.ListOptions{Filters: filters.NewArgs(filters.Arg("label", "orch.cluster="+cluster))})
	if err != nil {
		t.Errorf("list the volumes of %s: %v", cluster, err)
	}
	for _, v := range volumes.Volumes {
		if err := cli.VolumeRemove(ctx, v.Name, true); err != nil {
			t.Errorf("remove volume %s: %v", v.Name, err)
		}
	}
	removeNetworks(ctx, t, cli, ofNetwork)
}

// removeNetworks removes the networks that match and that no container uses. It does not
// prune, since an engine refuses a prune while another runs, and tests end at the same time.
func removeNetworks(ctx context.Context, t testing.TB, cli *client.Client, match filters.Args) {
	t.Helper()
	networks, err := cli.NetworkList(ctx, network.ListOptions{Filters: match})
	if err != nil {
		t.Errorf("list networks: %v", err)
	}
	for _, n := range networks {
		err := cli.NetworkRemove(ctx, n.ID)
		if err != nil && !cerrdefs.IsNotFound(err) && !strings.Contains(err.Error(), "active endpoints") {
			t.Errorf("remove network %s: %v", n.Name, err)
		}
	}
}

func unique() string { return strings.ToLower(rand.Text()[:10]) }
