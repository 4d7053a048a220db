package scenarios_test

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
)

// TestDockerImagePruned removes the pushed image of a scheduled job from one node after the other. Once none has it, orch check
// says so, and so do an alert and the run. What they advise brings the job back.
func TestDockerImagePruned(t *testing.T) {
	parallel(t)
	second := bareEngine(t, dockertest.SecondConfig{})
	ctx, l := startDocker(t, 2, lab.Config{Engines: map[string]string{"n2": second.Host()}})
	asked := l.Nodes()[0]
	types := typist(ctx, t, l, asked)
	tag := fmt.Sprintf("127.0.0.1:1/%s/backup:1", strings.ToLower(filepath.Base(l.Dir()))) // nobody listens on port 1
	id := newBuild(ctx, t, l.Engine(), tag)
	types(0, "image", "push", tag)
	job := boxes(t, "backup", 1)
	job.Type, job.Schedule, job.Image, job.Pull = api.BatchJob, "0 3 29 2 *", tag, "missing"
	submit(ctx, t, asked, job)
	prune := func(engine *client.Client) {
		t.Helper()
		_, err := engine.ImageRemove(ctx, id, image.RemoveOptions{Force: true})
		must(t, err)
	}

	prune(l.Engine())
	types(0, "check")
	prune(second.Client())
	says(t, "orch check", types(6, "check", "--wait", "2s").Stdout, "job backup needs image "+tag, "orch image push "+tag)
	reader := onCall{t, ctx, l, asked}
	missing := reader.sees("image_missing/backup", tag)
	types(0, "restart", "-d", "backup")
	eventually(ctx, t, "the run says what to do", engineTime, func(ctx context.Context) error {
		if tasks := tasksOf(ctx, t, asked, "backup"); len(tasks) == 0 || !strings.Contains(tasks[0].Reason, "push it again") {
			return fmt.Errorf("its tasks: %s", lab.Brief(tasks))
		}
		return nil
	})

	newBuild(ctx, t, l.Engine(), tag)
	reader.follows(missing, "n2 has the image")
	types(0, "update", "-d", "backup", "--image", tag)
	reader.seesEnd(missing)
	if got := types(0, "check", "--wait", "1m").Stdout; strings.Contains(got, "needs image") {
		t.Errorf("after the advice was followed, orch check says: %s", got)
	}
	nothingLeft(ctx, t, l, "backup")
}
