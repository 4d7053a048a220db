package docker_test

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	dockernetwork "github.com/docker/docker/api/types/network"
	"github.com/docker/docker/client"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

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
	rig.HaveImage(t, s.Host(), rig.TinyTag(t))
	return s
}

// startWithSecond starts nodes, the last of which has a second engine.
func startWithSecond(t testing.TB, nodes int) (context.Context, *lab.Lab, *dockertest.Second) {
	t.Helper()
	second := secondEngine(t, dockertest.SecondConfig{})
	ctx, lab := rig.StartDocker(t, nodes, lab.Config{Engines: map[string]string{fmt.Sprint("n", nodes): second.Host()}})
	return ctx, lab, second
}

// awaitUsable waits until asked sees that a node can run containers or, if usable is false, that
// it cannot, for a reason with these words.
func awaitUsable(ctx context.Context, t testing.TB, asked, n *lab.Node, usable bool, words string) {
	t.Helper()
	what := fmt.Sprintf("%s knows whether %s runs containers: %t", asked.Name, n.Name, usable)
	rig.Eventually(ctx, t, what, rig.EngineTime, func(ctx context.Context) error {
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
		rig.Remove(ctx, t, lab.Alive()[0], job)
	}
	noneLeft(ctx, t, lab)
}

// noneLeft waits until the engines have no container of the lab.
func noneLeft(ctx context.Context, t testing.TB, lab *lab.Lab) {
	t.Helper()
	rig.Eventually(ctx, t, "no container is left", 3*time.Minute, func(ctx context.Context) error {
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
	rig.PollCommand(ctx, t, fmt.Sprintf("orch %s says %q %d times", args[0], pattern, times), within, func(ctx context.Context) error {
		out, err := lab.Orch(ctx, append(args, "--api", n.APIAddr())...)
		if err == nil && len(matches.FindAllString(out.Stdout, -1)) != times {
			err = fmt.Errorf("it says:\n%s", out.Stdout)
		}
		return err
	})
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
