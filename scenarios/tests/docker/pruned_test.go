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

// TestDockerImagePruned removes the pushed image of a scheduled job from one node after the other. Once none has it, orch check
// says so, and so do an alert and the run. What they advise brings the job back.
func TestDockerImagePruned(t *testing.T) {
	rig.Parallel(t)
	second := bareEngine(t, dockertest.SecondConfig{})
	ctx, l := rig.StartDocker(t, 2, lab.Config{Engines: map[string]string{"n2": second.Host()}})
	asked := l.Nodes()[0]
	types := rig.Typist(ctx, t, l, asked)
	tag := fmt.Sprintf("127.0.0.1:1/%s/backup:1", strings.ToLower(filepath.Base(l.Dir()))) // nobody listens on port 1
	id := newBuild(ctx, t, l.Engine(), tag)
	types(0, "image", "push", tag)
	job := rig.Boxes(t, "backup", 1)
	job.Type, job.Schedule, job.Image, job.Pull = api.BatchJob, "0 3 29 2 *", tag, "missing"
	rig.Submit(ctx, t, asked, job)
	prune := func(engine *client.Client) {
		t.Helper()
		_, err := engine.ImageRemove(ctx, id, image.RemoveOptions{Force: true})
		must(t, err)
	}

	prune(l.Engine())
	types(0, "check")
	prune(second.Client())
	rig.Says(t, "orch check", types(6, "check", "--wait", "2s").Stdout, "job backup needs image "+tag, "orch image push "+tag)
	reader := rig.OnCall{T: t, Ctx: ctx, Lab: l, At: asked}
	missing := reader.Sees("image_missing/backup", tag)
	types(0, "restart", "-d", "backup")
	rig.Eventually(ctx, t, "the run says what to do", rig.EngineTime, func(ctx context.Context) error {
		if tasks := rig.TasksOf(ctx, t, asked, "backup"); len(tasks) == 0 || !strings.Contains(tasks[0].Reason, "push it again") {
			return fmt.Errorf("its tasks: %s", lab.Brief(tasks))
		}
		return nil
	})

	newBuild(ctx, t, l.Engine(), tag)
	reader.Follows(missing, "n2 has the image")
	types(0, "update", "-d", "backup", "--image", tag)
	seesEnd(reader, missing)
	if got := types(0, "check", "--wait", "1m").Stdout; strings.Contains(got, "needs image") {
		t.Errorf("after the advice was followed, orch check says: %s", got)
	}
	nothingLeft(ctx, t, l, "backup")
}
