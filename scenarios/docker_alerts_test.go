package scenarios_test

import (
	"testing"
	"time"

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
	reader.follows(reader.sees("copy_old/data", "on n2 has not been updated since"), "copy, ", " old")
	c.engines[primary.Name].Thaw()
	reader.seesNone("volume data") // although nothing was written
}
