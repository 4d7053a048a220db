package rest_test

import (
	"context"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func (f *fake) DeletedVolumes(context.Context) (api.DeletedVolumes, error) {
	return api.DeletedVolumes{Volumes: []api.DeletedVolume{}, Unreachable: []string{"n2"}}, f.call("deletedvolumes")
}

func (f *fake) CompleteVolumes(context.Context) ([]api.VolumeCopy, error) {
	return []api.VolumeCopy{oneVolume()}, f.call("completevolumes")
}

func (f *fake) PlanVolumeDeletion(_ context.Context, name string) ([]api.VolumeDeletion, error) {
	return []api.VolumeDeletion{{Name: name + "@3f9a2c1b", Outcome: api.DeletionRestorable}}, f.call("plandeletion ", name)
}

func (f *fake) PurgeVolume(_ context.Context, name, node string) ([]api.VolumeCopy, error) {
	return []api.VolumeCopy{oneVolume()}, f.call("purgevolume ", name, " ", node)
}

func TestContractPurgeVolume(t *testing.T) {
	both(t, func(t *testing.T, f *fake, svc api.Service) {
		got, err := svc.PurgeVolume(t.Context(), "pgdata@3f9a2c1b", "n 2")
		equal(t, "purged", got, []api.VolumeCopy{oneVolume()})
		equal(t, "error", err, nil)
		equal(t, "asked", f.called(), []string{"purgevolume pgdata@3f9a2c1b n 2"})
	})
}
