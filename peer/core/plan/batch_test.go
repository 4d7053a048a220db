package plan_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/plan"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// tenBeingUpdated returns a world in which the first tasks of ten have been updated, and have passed their monitoring period.
func tenBeingUpdated(passed int) *planWorld {
	w := newPlanWorld()
	w.job.Spec.Replicas = 10
	for slot := range 10 {
		w.put(w.job, slot, 1, w.owner[0], api.Running)
	}

	w.job.Previous = w.job.PublicSpec()
	w.job.Spec.Command = []string{"other"}
	w.job.Hash = w.job.Spec.TemplateHash(0)
	for slot := range passed {
		w.put(w.job, slot, 2, w.owner[0], api.Running).StartedAt = w.Now.Add(-api.DefaultMonitor)
	}
	return w
}

func TestBatchSizeGrows(t *testing.T) {
	for passed, want := range []int{1, 2, 3, 4, 5, 5, 5, 5, 5, 5} {
		w := tenBeingUpdated(passed)
		if got := plan.BatchSize(&w.World, w.job, world.CauseUpdate); got != want {
			t.Errorf("after %d tasks: got %d, want %d", passed, got, want)
		}
		if got := plan.BatchSize(&w.World, w.job, world.CauseEviction); got != 1 {
			t.Errorf("a drain after %d tasks: got %d, want 1", passed, got)
		}
	}
}

func TestBatchSize(t *testing.T) {
	waitsAlone := func(w *planWorld, epoch uint64) {
		w.Memory[w.job.Slot(9)] = &world.SlotMemory{Overlap: world.Overlap{Epoch: epoch, Hash: w.job.Hash, WaitsAlone: true}}
	}
	restart := func(w *planWorld) {
		for slot := 3; slot < 10; slot++ {
			w.slot(slot).Hash = w.job.Hash
		}
		w.job.RestartSeq++
		w.job.Hash = w.job.Spec.TemplateHash(w.job.RestartSeq)
		for slot := range 3 {
			w.slot(slot).Hash = w.job.Hash
		}
	}

	for name, tt := range map[string]struct {
		change func(*planWorld)
		want   int
	}{
		"three have passed":      {func(*planWorld) {}, 4},
		"one is still on trial":  {func(w *planWorld) { w.slot(2).ReplacedHash = w.slot(9).Hash }, 3},
		"one has just started":   {func(w *planWorld) { w.slot(2).StartedAt = w.Now.Add(-time.Second) }, 3},
		"one is an added task":   {func(w *planWorld) { w.slot(2).Stamp = gossip.Stamp{Major: 1} }, 3},
		"three replicas":         {func(w *planWorld) { w.job.Spec.Replicas = 3 }, 1},
		"the user wants one":     {func(w *planWorld) { w.job.Spec.MaxParallel = 1 }, 1},
		"the user wants eight":   {func(w *planWorld) { w.job.Spec.MaxParallel = 8 }, 8},
		"the job stops first":    {func(w *planWorld) { w.job.Spec.Update.Order = api.StopFirst }, 1},
		"a named volume":         {func(w *planWorld) { w.job.Spec.Volumes = []api.Volume{{Source: "data", Target: "/data"}} }, 1},
		"an anonymous volume":    {func(w *planWorld) { w.slot(9).AnonymousVolumes = "/data" }, 1},
		"a host port":            {func(w *planWorld) { w.job.Spec.Ports = []api.Port{{Published: 80, Target: 80}} }, 1},
		"the host's network":     {func(w *planWorld) { w.job.Spec.HostNamespaces = []string{"network"} }, 1},
		"canaries":               {func(w *planWorld) { w.job.Spec.Update.Canary = 6 }, 1},
		"sidecars":               {func(w *planWorld) { w.slot(0).OwnsNetwork = true }, 1},
		"a restart":              {restart, 1},
		"a new task has failed":  {func(w *planWorld) { w.slot(2).State = api.Failed }, 1},
		"a new task has crashed": {func(w *planWorld) { w.slot(0).Restarts = 1 }, 1},
		"an old task has failed": {func(w *planWorld) { w.slot(9).State = api.Failed }, 4},
		"one had to stop first":  {func(w *planWorld) { w.slot(2).StopFirst = true }, 1},
		"one has found no room":  {func(w *planWorld) { waitsAlone(w, 1) }, 1},
		"its predecessor had":    {func(w *planWorld) { waitsAlone(w, 0) }, 4},
	} {
		w := tenBeingUpdated(3)
		tt.change(w)
		if got := plan.BatchSize(&w.World, w.job, world.CauseUpdate); got != tt.want {
			t.Errorf("%s: got %d, want %d", name, got, tt.want)
		}
	}
}
