package scenarios_test

import (
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// TestDockerCopiesStopInSilence freezes the engine of a volume whose only job waits for its schedule, so that no task's record can say
// that the copy is not updated any more. The node with the copy has to notice.
func TestDockerCopiesStopInSilence(t *testing.T) {
	idle := parallelLong(t)
	c := startCopied(t, 2, lab.Config{}, 10*time.Second, map[string]string{"rows": "1"})
	primary := c.Nodes()[0]
	awaitOutput(c.ctx, t, c.Lab, primary, 2*engineTime, 1, `copy, \d+s old`, "volume", "ls")
	nightly := boxes(t, "nightly", 1)
	nightly.Type, nightly.Schedule = api.BatchJob, "0 3 29 2 *"
	nightly.Volumes = []api.Volume{{Type: "volume", Source: "data", Target: "/data"}}
	nightly.Copies, nightly.CopyEvery = 1, api.Duration(10*time.Second)
	submit(c.ctx, t, primary, nightly)
	nothingLeft(c.ctx, t, c.Lab, "db")
	reader := onCall{t, c.ctx, c.Lab, primary}
	reader.seesNone("volume data")

	c.engines[primary.Name].Freeze()
	idle()
	reader.follows(reader.sees("copy_old/data", "on node n2 has not been updated since"), "copy, ", " old")
	c.engines[primary.Name].Thaw()
	reader.seesNone("volume data") // although nothing was written
}

// TestDockerAlertsOfOutsideChanges pauses one container with Docker, and deletes the volume of a job that is stopped.
func TestDockerAlertsOfOutsideChanges(t *testing.T) {
	parallel(t)
	ctx, l := startDocker(t, 1, lab.Config{})
	only := l.Nodes()[0]
	reader := onCall{t, ctx, l, only}
	db, volume := counter(t, l)
	place(ctx, t, l, only, db, engineTime)
	place(ctx, t, l, only, boxes(t, "web", 1), engineTime)
	must(t, l.Engine().ContainerPause(ctx, taskAt(ctx, t, only, "web.0").ContainerID))
	id := taskAt(ctx, t, only, "db.0").ContainerID
	reader.types(0, "stop", "db")
	if err := l.Engine().ContainerRemove(ctx, id, container.RemoveOptions{}); err != nil {
		t.Logf("the node may have removed the container itself: %v", err)
	}
	must(t, l.Engine().VolumeRemove(ctx, volume, false))

	reader.follows(reader.sees("task_unserved/web", "is paused"))
	reader.seesNone("job web")
	reader.follows(reader.sees("copy_missing/"+volume, "is missing from node n1", "has no copies"), "is missing from node n1")
	reader.types(0, "restart", "-d", "db")
	reader.follows(reader.sees("task_unserved/db", "has lost volume"), "orch move db.0 n1 --without-data")
	reader.types(0, "move", "db.0", "n1", "--without-data")
	reader.seesNone("volume " + volume)
	reader.seesNone("job db")
	nothingLeft(ctx, t, l, "db", "web")
}
