package alerts_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
)

func TestAlertOfAnUpdateWithoutRoom(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	c.AddApp(func(*api.Job) {})
	c.AcceptApp()
	c.Runs("")
	c.Wait(time.Hour)
	c.Wants("before the update")
	spec := c.Job("app").Spec
	spec.Resources.Memory = 1 << 40
	c.Write(change.Replace(spec, api.WriteOptions{}))
	c.Wait(9 * time.Minute)
	c.Wants("while a node may fetch its image")
	c.Wait(2 * time.Minute)
	c.Says(c.Wants("later", "update_stuck/app"), "app.0 still runs an earlier version", "orch explain app")
	spec.Update.Paused = true
	c.Write(change.Replace(spec, api.WriteOptions{}))
	c.Wait(time.Hour)
	c.Wants("when a user has paused it")
}
