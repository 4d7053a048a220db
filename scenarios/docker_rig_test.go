package scenarios_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/image"
	dockernetwork "github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/volume"
	"github.com/docker/docker/client"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/runtime/docker/tinyimage"
	"github.com/exitae337/orchestergo/runtime/util/timing"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// engineTime is the time limit for what an engine does. It is no promise to users: most tests
// share one engine, on few cores.
const engineTime = patience

// startDocker is startLab with nodes that run containers. Without a docker engine the test is
// skipped; in CI it fails.
func startDocker(t testing.TB, nodes int, cfg lab.Config) (context.Context, *lab.Lab) {
	t.Helper()
	testkit.Integration(t)
	dockertest.Client(t)
	cfg.Driver = "docker"
	if cfg.Flags == nil { // boxes uses the network of the host
		cfg.Flags = func(string) []string { return []string{"--allow", api.AllowHostNamespaces} }
	}
	ctx, lab := startLab(t, nodes, cfg)
	for _, n := range lab.Nodes() {
		awaitGateway(ctx, t, lab, n)
	}
	return ctx, lab
}

// awaitGateway waits until a node has a gateway on the machine's engine, or says that it gets none. A busy engine may need
// longer for that than a task waits, and a lab that ends meanwhile would leave what the engine still makes.
func awaitGateway(ctx context.Context, t testing.TB, lab *lab.Lab, n *lab.Node) {
	t.Helper()
	own := filters.NewArgs(filters.Arg("label", "orch.network.node="+string(n.ID())))
	eventually(ctx, t, n.Name+" has a gateway", 2*engineTime, func(ctx context.Context) error {
		if log := testkit.Read(t, n.LogFile()); strings.Contains(log, noGateway) || gatewayFailed.MatchString(log) {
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

// noGateway is what an agent logs when it has given up its gateway for good.
const noGateway = "tasks of this node cannot reach services by name"

// imageFile is the file in the directory root with the name of the image, if one was made.
const imageFile = "image"

// tinyBinary builds the program tiny once, and returns its path.
var tinyBinary = sync.OnceValues(func() (string, error) { return build("tiny", "../runtime/docker/tinyimage/tiny") })

// tinyImage makes an image of the program tiny once, and returns its name.
var tinyImage = sync.OnceValues(func() (string, error) {
	dir := os.Getenv(root)
	path, err := tinyBinary()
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
	path, err := tinyBinary()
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
	ctx, cancel := context.WithTimeout(context.Background(), engineTime)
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
func births(ctx context.Context, t testing.TB, lab *lab.Lab) map[containerOf]string {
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
func taskAt(ctx context.Context, t testing.TB, n *lab.Node, id string) api.Task {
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
	must(t, lab.Within(ctx, within, what, ok))
}

// pollCommand is eventually for a check that runs a command, and so has to be repeated less often.
func pollCommand(ctx context.Context, t testing.TB, what string, within time.Duration, ok func(context.Context) error) {
	t.Helper()
	eventually(ctx, t, what, within, func(ctx context.Context) error {
		began := time.Now()
		err := ok(ctx)
		if err != nil {
			timing.Sleep(ctx, testkit.PauseAfterCommand(time.Since(began)))
		}
		return err
	})
}

// bareEngine starts a docker engine that the test may break. It has no image and reaches no registry, since it has no network.
//
// Its only range of addresses is taken, so agents make no gateway there. They would import their program and start it, only
// to remove it again, since they do not see the processes of this engine.
func bareEngine(t testing.TB, cfg dockertest.SecondConfig) *dockertest.Second {
	t.Helper()
	testkit.Integration(t)
	dockertest.Client(t) // the other nodes use the machine's engine
	cfg.DaemonJSON = `{"default-address-pools": [{"base": "192.0.2.0/24", "size": 24}]}`
	s := dockertest.NewSecond(t, cfg)
	_, err := s.Client().NetworkCreate(t.Context(), "all-addresses", dockernetwork.CreateOptions{})
	must(t, err)
	return s
}

// secondEngine is bareEngine with the image of tiny.
func secondEngine(t testing.TB, cfg dockertest.SecondConfig) *dockertest.Second {
	t.Helper()
	s := bareEngine(t, cfg)
	haveImage(t, s.Host(), tinyTag(t))
	return s
}

// startWithSecond starts nodes, the last of which has a second engine.
func startWithSecond(t testing.TB, nodes int) (context.Context, *lab.Lab, *dockertest.Second) {
	t.Helper()
	second := secondEngine(t, dockertest.SecondConfig{})
	ctx, lab := startDocker(t, nodes, lab.Config{Engines: map[string]string{fmt.Sprint("n", nodes): second.Host()}})
	return ctx, lab, second
}

// haveImage imports the image of tiny under the tag into the engine at host.
func haveImage(t testing.TB, host, tag string) {
	t.Helper()
	must(t, tinyimage.Import(t.Context(), host, tag, tinyProgram(t)))
}

// on returns how many tasks of a job run on each node, as asked lists them.
func on(ctx context.Context, t testing.TB, asked *lab.Node, job string) map[api.NodeID]int {
	t.Helper()
	held := map[api.NodeID]int{}
	for _, task := range tasksOf(ctx, t, asked, job) {
		if task.State == api.Running {
			held[task.Node]++
		}
	}
	return held
}

// awaitUsable waits until asked sees that a node can run containers or, if usable is false, that
// it cannot, for a reason with these words.
func awaitUsable(ctx context.Context, t testing.TB, asked, n *lab.Node, usable bool, words string) {
	t.Helper()
	what := fmt.Sprintf("%s knows whether %s runs containers: %t", asked.Name, n.Name, usable)
	eventually(ctx, t, what, engineTime, func(ctx context.Context) error {
		seen, err := asked.Service().Node(ctx, string(n.ID()))
		if err != nil {
			return err
		}

		// Most second engines have no address range for a task network, and run containers all the same.
		lacksOnlyNetwork := seen.NoTaskNetwork != "" && strings.HasSuffix(seen.Reason, seen.NoTaskNetwork)
		works := seen.Reason == "" || lacksOnlyNetwork
		if slices.Contains(seen.Drivers, "docker") != usable || usable != works || !strings.Contains(seen.Reason, words) {
			return fmt.Errorf("it has the drivers %q, %q", seen.Drivers, seen.Reason)
		}
		return nil
	})
}

// nothingLeft removes jobs and waits until the engines have no container of the lab.
func nothingLeft(ctx context.Context, t testing.TB, lab *lab.Lab, jobs ...string) {
	t.Helper()
	for _, job := range jobs {
		remove(ctx, t, lab.Alive()[0], job)
	}
	noneLeft(ctx, t, lab)
}

// noneLeft waits until the engines have no container of the lab.
func noneLeft(ctx context.Context, t testing.TB, lab *lab.Lab) {
	t.Helper()
	eventually(ctx, t, "no container is left", 3*time.Minute, func(ctx context.Context) error {
		list, err := lab.Containers(ctx)
		if err == nil && len(list) > 0 {
			err = fmt.Errorf("%d are, such as that of %s@%d, %s", len(list), list[0].Task, list[0].Epoch, list[0].State)
		}
		return err
	})
}

// awaitOutput repeats a command of orch at a node until its output matches a pattern so many times.
func awaitOutput(ctx context.Context, t testing.TB, lab *lab.Lab, n *lab.Node,
	within time.Duration, times int, pattern string, args ...string) {
	t.Helper()
	matches := regexp.MustCompile(pattern)
	pollCommand(ctx, t, fmt.Sprintf("orch %s says %q %d times", args[0], pattern, times), within, func(ctx context.Context) error {
		out, err := lab.Orch(ctx, append(args, "--api", n.APIAddr())...)
		if err == nil && len(matches.FindAllString(out.Stdout, -1)) != times {
			err = fmt.Errorf("it says:\n%s", out.Stdout)
		}
		return err
	})
}

// awaitTask waits until a task is as ok wants it.
func awaitTask(ctx context.Context, t *testing.T, n *lab.Node, id string, within time.Duration, ok func(api.Task) bool) (now api.Task) {
	t.Helper()
	eventually(ctx, t, id+" gets there", within, func(ctx context.Context) (err error) {
		now, err = n.Service().Task(ctx, id)
		if err == nil && !ok(now) {
			err = fmt.Errorf("%s is %s %s after %d restarts: %s", now.Attempt, now.State, now.Health, now.Restarts, now.Reason)
		}
		return err
	})
	return now
}

// containersOf returns the containers of a node, also those that have ended.
func containersOf(ctx context.Context, t testing.TB, l *lab.Lab, n *lab.Node) []lab.Container {
	t.Helper()
	list, err := l.Containers(ctx)
	must(t, err)
	return slices.DeleteFunc(list, func(c lab.Container) bool { return c.Node != n.ID() })
}

// heldBy counts the running containers of a node.
func heldBy(ctx context.Context, t testing.TB, l *lab.Lab, n *lab.Node) int {
	t.Helper()
	return len(slices.DeleteFunc(containersOf(ctx, t, l, n), func(c lab.Container) bool { return !c.Runs() }))
}
