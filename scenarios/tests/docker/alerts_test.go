package docker_test

import (
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerCopiesStopInSilence freezes the engine of a volume whose only job waits for its schedule, so that no task's record can say
// that the copy is not updated any more. The node with the copy has to notice.
func TestDockerCopiesStopInSilence(t *testing.T) {
	idle := rig.ParallelLong(t)
	c := startCopied(t, 2, lab.Config{}, 10*time.Second, map[string]string{"rows": "1"})
	primary := c.Nodes()[0]
	awaitOutput(c.ctx, t, c.Lab, primary, 2*rig.EngineTime, 1, `copy, \d+s old`, "volume", "ls")
	nightly := rig.Boxes(t, "nightly", 1)
	nightly.Type, nightly.Schedule = api.BatchJob, "0 3 29 2 *"
	nightly.Volumes = []api.Volume{{Type: "volume", Source: "data", Target: "/data"}}
	nightly.Copies, nightly.CopyEvery = 1, api.Duration(10*time.Second)
	rig.Submit(c.ctx, t, primary, nightly)
	nothingLeft(c.ctx, t, c.Lab, "db")
	reader := rig.OnCall{T: t, Ctx: c.ctx, Lab: c.Lab, At: primary}
	reader.SeesNone("volume data")

	c.engines[primary.Name].Freeze()
	idle()
	reader.Follows(reader.Sees("copy_old/data", "on node n2 has not been updated since"), "copy, ", " old")
	c.engines[primary.Name].Thaw()
	reader.SeesNone("volume data") // although nothing was written
}

// TestDockerAlertsOfOutsideChanges pauses one container with Docker, and deletes the volume of a job that is stopped.
func TestDockerAlertsOfOutsideChanges(t *testing.T) {
	rig.Parallel(t)
	ctx, l := rig.StartDocker(t, 1, lab.Config{})
	only := l.Nodes()[0]
	reader := rig.OnCall{T: t, Ctx: ctx, Lab: l, At: only}
	db, volume := counter(t, l)
	rig.Place(ctx, t, l, only, db, rig.EngineTime)
	rig.Place(ctx, t, l, only, rig.Boxes(t, "web", 1), rig.EngineTime)
	must(t, l.Engine().ContainerPause(ctx, rig.TaskAt(ctx, t, only, "web.0").ContainerID))
	id := rig.TaskAt(ctx, t, only, "db.0").ContainerID
	reader.Types(0, "stop", "db")
	if err := l.Engine().ContainerRemove(ctx, id, container.RemoveOptions{}); err != nil {
		t.Logf("the node may have removed the container itself: %v", err)
	}
	must(t, l.Engine().VolumeRemove(ctx, volume, false))

	reader.Follows(reader.Sees("task_unserved/web", "is paused"))
	reader.SeesNone("job web")
	reader.Follows(reader.Sees("copy_missing/"+volume, "is missing from node n1", "has no copies"), "is missing from node n1")
	reader.Types(0, "restart", "-d", "db")
	reader.Follows(reader.Sees("task_unserved/db", "has lost volume"), "orch move db.0 n1 --without-data")
	reader.Types(0, "move", "db.0", "n1", "--without-data")
	reader.SeesNone("volume " + volume)
	reader.SeesNone("job db")
	nothingLeft(ctx, t, l, "db", "web")
}
