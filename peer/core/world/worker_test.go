package world_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

func TestWhichTasksRunAlone(t *testing.T) {
	type edit = func(*api.Job, *record.Assignment)
	for name, tt := range map[string]struct {
		edit                  edit
		wantWorker, wantAlone bool
	}{
		"the defaults": {func(*api.Job, *record.Assignment) {}, true, true},
		"start-first":  {func(j *api.Job, _ *record.Assignment) { j.Update.Order = api.StartFirst }, true, false},
		"stop-first":   {func(j *api.Job, _ *record.Assignment) { j.Update.Order = api.StopFirst }, true, false},
		"two replicas": {func(j *api.Job, _ *record.Assignment) { j.Replicas = 2 }, false, false},
		"autoscaled":   {func(j *api.Job, _ *record.Assignment) { j.Autoscale.Max = 2 }, false, false},
		"global":       {func(j *api.Job, _ *record.Assignment) { j.Type = api.GlobalJob }, false, false},
		"a domain":     {func(j *api.Job, _ *record.Assignment) { j.Domains = []api.Domain{{Name: "example.org"}} }, false, false},
		"a host port":  {func(j *api.Job, _ *record.Assignment) { j.Ports = []api.Port{{Published: 80}} }, false, false},
		"a UDP port":   {func(j *api.Job, _ *record.Assignment) { j.Labels = map[string]string{api.LabelExpose: "53/udp"} }, false, false},
		"it listens":   {func(_ *api.Job, a *record.Assignment) { a.OpenPorts = "80" }, false, false},
		"it listened":  {func(_ *api.Job, a *record.Assignment) { a.Restores = record.ReadyWhenListening }, false, false},
		"the old instance listens": {
			func(_ *api.Job, a *record.Assignment) { a.OldInstance = &record.OldInstance{OpenPorts: "80"} }, false, false,
		},
	} {
		spec := api.NewJob()
		task := &record.Assignment{State: api.Running}
		tt.edit(&spec, task)

		if got := world.IsSingleWorker(&spec, task); got != tt.wantWorker {
			t.Errorf("%s: IsSingleWorker: got %t, want %t", name, got, tt.wantWorker)
		}
		if got := world.RunsAlone(&spec, task); got != tt.wantAlone {
			t.Errorf("%s: RunsAlone: got %t, want %t", name, got, tt.wantAlone)
		}
	}
}
