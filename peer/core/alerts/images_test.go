package alerts_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
)

func TestAlertOfMissingImageSaysHowToGetIt(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	c.AddApp(func(j *api.Job) { j.Image, j.Type, j.Schedule = "app:1", api.BatchJob, "0 3 * * *" })
	c.Reports = map[api.NodeID][]alerts.Condition{nodetest.ID("n2"): {{Fact: alerts.MissingImage{Image: "app:1"}}}}
	c.Wait(time.Minute)

	got := c.Wants("when no node has the image", "image_missing/app")
	for _, advice := range []string{"docker pull app:1", "orch update app --image IMAGE", "build or load the image first"} {
		c.Says(got, advice, "orch image push app:1")
	}
}
