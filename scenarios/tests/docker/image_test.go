package docker_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/client"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// newBuild makes an image on the machine's engine, and gives it the tag. It returns its ID.
func newBuild(ctx context.Context, t testing.TB, engine *client.Client, tag string) string {
	t.Helper()
	rig.HaveImage(t, engine.DaemonHost(), tag)
	in, err := engine.ImageInspect(ctx, tag)
	must(t, err)
	t.Cleanup(func() { _, _ = engine.ImageRemove(context.WithoutCancel(ctx), in.ID, image.RemoveOptions{Force: true}) })
	return in.ID
}

// imagesOf returns the IDs of the images that the running tasks of a job have, by node.
func imagesOf(ctx context.Context, t testing.TB, lab *lab.Lab, job string) map[api.NodeID]string {
	t.Helper()
	list, err := lab.Containers(ctx)
	must(t, err)
	ids := map[api.NodeID]string{}
	for _, c := range list {
		if c.Runs() && strings.HasPrefix(c.Task, job+".") {
			ids[c.Node] = inspect(ctx, t, c.Engine, c.ID).Image
		}
	}
	return ids
}

// TestDockerImagePush builds an image on one node, pushes it to the other, and runs it on both. Then it
// does the same with a new build of the same name.
func TestDockerImagePush(t *testing.T) {
	rig.Parallel(t)
	second := bareEngine(t, dockertest.SecondConfig{})
	ctx, lab := rig.StartDocker(t, 2, lab.Config{Engines: map[string]string{"n2": second.Host()}})
	types := rig.Typist(ctx, t, lab, lab.Nodes()[0])
	tag := strings.ToLower(filepath.Base(lab.Dir())) + "/app"
	types(3, "image", "push", tag)

	for build := 1; build <= 2; build++ {
		id := newBuild(ctx, t, lab.Engine(), tag)
		pushed := types(0, "image", "push", tag)
		rig.Says(t, "the push", pushed.Stderr, "n2 has the image")
		if in, err := second.Client().ImageInspect(ctx, tag); err != nil || in.ID != id {
			t.Fatalf("n2 has the image %s (%v), want %s", in.ID, err, id)
		}
		if build == 1 {
			job := rig.Boxes(t, "app", 2)
			job.Image, job.Pull, job.MaxPerNode = tag, "missing", 1
			rig.Submit(ctx, t, lab.Nodes()[0], job)
		} else {
			types(0, "update", "app", "--image", tag)
		}
		rig.Settle(ctx, t, lab, "app", 2, rig.EngineTime)
		if got := imagesOf(ctx, t, lab, "app"); len(got) != 2 || got[lab.Nodes()[0].ID()] != id || got[lab.Nodes()[1].ID()] != id {
			t.Errorf("after build %d the tasks have the images %v, want %s on both nodes", build, got, id)
		}
	}
	nothingLeft(ctx, t, lab, "app")
}

// TestDockerImageFailover kills the node that runs a task. The only node that takes it has never had the
// image, and the registry is gone.
func TestDockerImageFailover(t *testing.T) {
	rig.Parallel(t)
	second := bareEngine(t, dockertest.SecondConfig{})
	ctx, lab := rig.StartDocker(t, 3, lab.Config{Engines: map[string]string{"n3": second.Host()}})
	asked := lab.Nodes()[0]
	types := rig.Typist(ctx, t, lab, asked)
	tag := fmt.Sprintf("127.0.0.1:1/%s/app:1", strings.ToLower(filepath.Base(lab.Dir()))) // nobody listens on port 1
	id := newBuild(ctx, t, lab.Engine(), tag)
	types(0, "node", "cordon", "n1")
	types(0, "node", "cordon", "n3")
	job := rig.Boxes(t, "app", 1)
	job.Image, job.Pull = tag, "missing"
	rig.Place(ctx, t, lab, asked, job, rig.EngineTime)
	types(0, "node", "resume", "n3")
	must(t, lab.KillHost(ctx, lab.Nodes()[1]))
	rig.Settle(ctx, t, lab, "app", 1, rig.EngineTime)
	if got := imagesOf(ctx, t, lab, "app"); got[lab.Nodes()[2].ID()] != id {
		t.Errorf("the tasks have the images %v, want %s on n3", got, id)
	}
	nothingLeft(ctx, t, lab, "app")
}
