package scenarios_test

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/runtime/docker/tinyimage"
	"github.com/exitae337/orchestergo/scenarios"
)

// bareEngine starts a docker engine that the test may break. It has no image and reaches no registry, since it has no network.
func bareEngine(t testing.TB, cfg dockertest.SecondConfig) *dockertest.Second {
	t.Helper()
	notShort(t)
	dockertest.Client(t) // the other nodes use the machine's engine
	return dockertest.NewSecond(t, cfg)
}

// secondEngine is bareEngine with the image of tiny.
func secondEngine(t testing.TB, cfg dockertest.SecondConfig) *dockertest.Second {
	t.Helper()
	s := bareEngine(t, cfg)
	haveImage(t, s.Host(), tinyTag(t))
	return s
}

// startWithSecond starts nodes, the last of which has a second engine.
func startWithSecond(t testing.TB, nodes int) (context.Context, *scenarios.Lab, *dockertest.Second) {
	t.Helper()
	second := secondEngine(t, dockertest.SecondConfig{})
	ctx, lab := startDocker(t, nodes, scenarios.LabConfig{Engines: map[string]string{fmt.Sprint("n", nodes): second.Host()}})
	return ctx, lab, second
}

// haveImage imports the image of tiny under the tag into the engine at host.
func haveImage(t testing.TB, host, tag string) {
	t.Helper()
	must(t, tinyimage.Import(t.Context(), host, tag, tinyProgram(t)))
}

// on returns how many tasks of a job run on each node, as asked lists them.
func on(ctx context.Context, t testing.TB, asked *scenarios.Node, job string) map[api.NodeID]int {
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
func awaitUsable(ctx context.Context, t testing.TB, asked, n *scenarios.Node, usable bool, words string) {
	t.Helper()
	what := fmt.Sprintf("%s knows whether %s runs containers: %t", asked.Name, n.Name, usable)
	eventually(ctx, t, what, 45*time.Second, func(ctx context.Context) error {
		seen, err := asked.Service().Node(ctx, string(n.ID()))
		if err != nil {
			return err
		}
		if slices.Contains(seen.Drivers, "docker") != usable || usable != (seen.Reason == "") || !strings.Contains(seen.Reason, words) {
			return fmt.Errorf("it has the drivers %q, %q", seen.Drivers, seen.Reason)
		}
		return nil
	})
}

// nothingLeft removes jobs and waits until the engines have no container of the lab.
func nothingLeft(ctx context.Context, t testing.TB, lab *scenarios.Lab, jobs ...string) {
	t.Helper()
	for _, job := range jobs {
		remove(ctx, t, lab.Alive()[0], job)
	}
	noneLeft(ctx, t, lab)
}

// noneLeft waits until the engines have no container of the lab.
func noneLeft(ctx context.Context, t testing.TB, lab *scenarios.Lab) {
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
func awaitOutput(ctx context.Context, t testing.TB, lab *scenarios.Lab, n *scenarios.Node, within time.Duration, times int, pattern string, args ...string) {
	t.Helper()
	matches := regexp.MustCompile(pattern)
	eventually(ctx, t, fmt.Sprintf("orch %s says %q %d times", args[0], pattern, times), within, func(ctx context.Context) error {
		out, err := lab.Orch(ctx, append(args, "--api", n.APIAddr())...)
		if err == nil && len(matches.FindAllString(out.Stdout, -1)) != times {
			err = fmt.Errorf("it says:\n%s", out.Stdout)
		}
		return err
	})
}

// awaitTask waits until a task is as ok wants it.
func awaitTask(ctx context.Context, t *testing.T, n *scenarios.Node, id string, within time.Duration, ok func(api.Task) bool) (now api.Task) {
	t.Helper()
	eventually(ctx, t, id+" gets there", within, func(ctx context.Context) (err error) {
		if now, err = n.Service().Task(ctx, id); err == nil && !ok(now) {
			err = fmt.Errorf("%s is %s %s after %d restarts: %s", now.Attempt, now.State, now.Health, now.Restarts, now.Reason)
		}
		return err
	})
	return now
}

// containersOf returns the containers of a node, also those that have ended.
func containersOf(ctx context.Context, t testing.TB, lab *scenarios.Lab, n *scenarios.Node) []scenarios.Container {
	t.Helper()
	list, err := lab.Containers(ctx)
	must(t, err)
	return slices.DeleteFunc(list, func(c scenarios.Container) bool { return c.Node != n.ID() })
}

// heldBy counts the running containers of a node.
func heldBy(ctx context.Context, t testing.TB, lab *scenarios.Lab, n *scenarios.Node) int {
	t.Helper()
	return len(slices.DeleteFunc(containersOf(ctx, t, lab, n), func(c scenarios.Container) bool { return !c.Runs() }))
}
