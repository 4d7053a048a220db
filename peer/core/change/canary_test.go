package change_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
)

func TestNewOptionsNeedNewMembers(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	c.AddApp(func(j *api.Job) { j.Replicas = 2 })
	c.AcceptApp()
	c.Runs("")
	canary, limited := c.Table.Job("app").Spec, c.Table.Job("app").Spec
	canary.Command, canary.Update.Canary = []string{"next"}, 1
	limited.Type, limited.TimeLimit = api.BatchJob, api.Duration(time.Hour)
	urgent := c.Table.Job("app").Spec
	urgent.Priority = 1
	for what, spec := range map[string]api.Job{"canaries": canary, "a time limit": limited, "a priority": urgent} {
		if _, err := c.Editor().Next(change.Replace(spec, api.WriteOptions{}), c.Now); api.CodeOf(err) != api.NewerRelease {
			t.Errorf("%s: got %v, want a refusal that names a member of an earlier release", what, err)
		}
	}
}
