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
	spec := c.Table.Job("app").Spec
	spec.Resources.Memory = 1 << 40
	c.Write(change.Replace(spec, api.WriteOptions{}))
	c.Wait(9 * time.Minute)
	c.Wants("while a node may fetch its image")
	c.Wait(2 * time.Minute)
	c.Says(c.Wants("later", "update_stuck/app"), "app.0 is still running a previous version", "orch explain app")
	spec.Update.Paused = true
	c.Write(change.Replace(spec, api.WriteOptions{}))
	c.Wait(time.Hour)
	c.Wants("when a user has paused it")
}

func TestAlertOfForgottenCanaries(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	c.Pass(1)
	c.AddApp(func(*api.Job) {})
	c.AcceptApp()
	c.Runs("")
	spec := c.Table.Job("app").Spec
	spec.Command = []string{"next"}
	spec.Replicas = 2
	spec.Update = api.UpdateConfig{Canary: 1, Paused: true}
	c.Write(change.Replace(spec, api.WriteOptions{}))
	c.Write(change.Scale("app", 1, api.WriteOptions{})) // which promotes nothing
	c.Wait(59 * time.Minute)
	c.Wants("at first")
	c.Wait(2 * time.Minute)
	c.Says(c.Wants("later", "canary_waiting/app"), "orch promote app", "orch stats --no-stream app")
}
