package rig

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/volume"
	"github.com/docker/docker/client"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/runtime/docker/tinyimage"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// EngineTime is the time limit for what an engine does. It is no promise to users: most tests
// share one engine, on few cores.
const EngineTime = Patience

// StartDocker is StartLab with nodes that run containers. Without a docker engine the test is
// skipped; in CI it fails.
func StartDocker(t testing.TB, nodes int, cfg lab.Config) (context.Context, *lab.Lab) {
	t.Helper()
	testkit.Integration(t)
	dockertest.Client(t)
	cfg.Driver = "docker"
	if cfg.Flags == nil { // boxes uses the network of the host
		cfg.Flags = func(string) []string { return []string{"--allow", api.AllowHostNamespaces} }
	}
	ctx, lab := StartLab(t, nodes, cfg)
	for _, n := range lab.Nodes() {
		AwaitGateway(ctx, t, lab, n)
	}
	return ctx, lab
}

// AwaitGateway waits until a node has a gateway on the machine's engine, or says that it gets none. A busy engine may need
// longer for that than a task waits, and a lab that ends meanwhile would leave what the engine still makes.
func AwaitGateway(ctx context.Context, t testing.TB, lab *lab.Lab, n *lab.Node) {
	t.Helper()
	own := filters.NewArgs(filters.Arg("label", "orch.network.node="+string(n.ID())))
	Eventually(ctx, t, n.Name+" has a gateway", 2*EngineTime, func(ctx context.Context) error {
		if log := testkit.Read(t, n.LogFile()); strings.Contains(log, NoGateway) || gatewayFailed.MatchString(log) {
			return nil
		}
		running, err := lab.Engine().ContainerList(ctx, container.ListOptions{Filters: own})
		if err == nil && len(running) == 0 {
			err = errors.New("none runs")
		}
		return err
	})
}

// gatewayFailed matches what an agent of this or an earlier release logs when its gateway fails to start.
var gatewayFailed = regexp.MustCompile(`failed to start this node's task gateway|tasks cannot be opened`)

// NoGateway is what an agent logs when it has given up its gateway for good.
const NoGateway = "tasks of this node cannot reach services by name"

// imageFile is the file in the directory root with the name of the image, if one was made.
const imageFile = "image"

// TinyBinary builds the program tiny once, and returns its path.
var TinyBinary = sync.OnceValues(func() (string, error) { return Build("tiny", "../../../runtime/docker/tinyimage/tiny") })

// tinyImage makes an image of the program tiny once, and returns its name.
var tinyImage = sync.OnceValues(func() (string, error) {
	dir := os.Getenv(root)
	path, err := TinyBinary()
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

// TinyTag returns the name of the image of tiny.
func TinyTag(t testing.TB) string {
	t.Helper()
	tag, err := tinyImage()
	must(t, err)
	return tag
}

// TinyProgram returns the path of the program tiny.
func TinyProgram(t testing.TB) string {
	t.Helper()
	path, err := TinyBinary()
	must(t, err)
	return path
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
	engine, err := lab.OpenEngine()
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

// forgetVolumes removes the volumes of the machine's engine whose names begin with that of a lab's directory, as those of
// tests do. Among them are those that nodes have set aside.
func forgetVolumes(dir string) error {
	engine, err := lab.OpenEngine()
	if err != nil {
		return err
	}
	defer engine.Close()
	ctx, cancel := context.WithTimeout(context.Background(), EngineTime)
	defer cancel()
	list, err := engine.VolumeList(ctx, volume.ListOptions{})
	for _, v := range list.Volumes {
		if strings.HasPrefix(v.Name, strings.ToLower(filepath.Base(dir))+"-") {
			err = errors.Join(err, engine.VolumeRemove(ctx, v.Name, true))
		}
	}
	return err
}

// secretFolders returns the folders through which the engine gives secrets to the containers of a lab, as the Docker
// driver names them. Nodes leave them until their machine stops.
func secretFolders(l *lab.Lab) (folders []string) {
	for _, member := range l.Nodes() {
		secret, ok, _ := identity.ReadSecret(member.DataDir)
		if !ok {
			continue // it has left or lost its disk, and the others know its cluster
		}
		for _, n := range l.Nodes() {
			sum := sha256.Sum256([]byte(secret.ClusterID() + " " + string(n.ID())))
			folders = append(folders, fmt.Sprintf("/dev/shm/orch-%x", sum[:8]))
		}
	}
	return folders
}

// Boxes returns a job of containers that run the program tiny with these steps; without steps they
// sleep. They use the network of the host, since a network of their own takes the engine as long
// as everything else; see ownNetwork.
func Boxes(t testing.TB, name string, replicas int, steps ...string) api.Job {
	t.Helper()
	j := api.NewJob()
	j.Name, j.Replicas = name, replicas
	j.Driver, j.Image, j.Pull, j.Command = "docker", TinyTag(t), "never", steps
	j.HostNamespaces = []string{"network"}
	if len(steps) == 0 {
		j.Command = []string{"sleep"}
	}
	return j
}

// HaveImage imports the image of tiny under the tag into the engine at host.
func HaveImage(t testing.TB, host, tag string) {
	t.Helper()
	must(t, tinyimage.Import(t.Context(), host, tag, TinyProgram(t)))
}

// AwaitNoVolume waits until an engine has deleted a volume.
func AwaitNoVolume(ctx context.Context, t testing.TB, engine *client.Client, name string) {
	t.Helper()
	Eventually(ctx, t, "the engine has deleted the volume "+name, EngineTime, func(ctx context.Context) error {
		if _, err := engine.VolumeInspect(ctx, name); !cerrdefs.IsNotFound(err) {
			return fmt.Errorf("inspecting the volume: %v", err)
		}
		return nil
	})
}
