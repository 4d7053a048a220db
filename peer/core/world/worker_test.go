package world_test

import (
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/reason"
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

// The worker has been moved from node a, and its trial on node b has failed.
func TestReturnHolder(t *testing.T) {
	type edit = func(*world.World, *record.Assignment)
	exited := func(_ *world.World, a *record.Assignment) { a.State, a.ExitCode = api.Stopped, new(0) }
	afterTries := func(tries int) edit {
		return func(w *world.World, task *record.Assignment) {
			w.Memory[task.Key] = &world.SlotMemory{Vacancy: &world.Vacancy{Tries: tries}}
		}
	}

	for name, tt := range map[string]struct {
		edit edit
		want []api.NodeID
	}{
		"the first auction":     {afterTries(0), []api.NodeID{"a"}},
		"the third auction":     {afterTries(2), []api.NodeID{"a"}},
		"the fourth auction":    {afterTries(3), nil},
		"it has exited":         {exited, []api.NodeID{"a"}},
		"it still runs":         {func(_ *world.World, a *record.Assignment) { a.State = api.Running }, nil},
		"the old instance runs": {func(_ *world.World, a *record.Assignment) { a.StoppedToMove = false }, nil},
		"the job was updated":   {func(_ *world.World, a *record.Assignment) { a.Hash = "earlier" }, nil},
		"the old node is down":  {func(w *world.World, _ *record.Assignment) { w.Nodes["a"].Alive = false }, nil},
	} {
		job := nodetest.Job("worker", 1)
		task := &record.Assignment{
			Key: job.Slot(0), State: api.Failed, Hash: job.Hash, ReplacedHash: job.Hash,
			AuctionKind: reason.KindRebalanced, StoppedToMove: true, Move: bidding.MovePurpose{From: "a"},
		}
		w := &world.World{
			Nodes:  map[api.NodeID]*world.Node{"a": {ID: "a", Name: "a", Member: true, Alive: true, State: world.StateReady}},
			Memory: map[record.SlotKey]*world.SlotMemory{},
		}
		tt.edit(w, task)

		var got []api.NodeID
		if holders := w.ReturnHolder(job, task); holders != nil {
			got = holders.Nodes
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
