package volumes

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/peer/volumes/replicate"
	"github.com/exitae337/orchestergo/peer/volumes/volumetest"
	"github.com/exitae337/orchestergo/runtime"
)

// hookedEngine calls a hook during the first lookup of a volume.
type hookedEngine struct {
	*volumetest.Engine
	hook func()
}

func (e *hookedEngine) VolumeFiles(ctx context.Context, name string) (runtime.VolumeFiles, error) {
	if hook := e.hook; hook != nil {
		e.hook = nil
		hook()
	}
	return e.Engine.VolumeFiles(ctx, name)
}

func TestDropViewsKeepsViewOfTaskThatStartsMeanwhile(t *testing.T) {
	for name, listed := range map[string]bool{"still starting": false, "seen by a concurrent cleanup": true} {
		t.Run(name, func(t *testing.T) {
			node := volumetest.New(t, 1)[0]
			_, err := node.MakeVolume(t.Context(), api.Volume{Source: runtime.EngineVolume}, 1)
			testkit.Must(t, err)
			engine := &hookedEngine{Engine: node.Engine}
			m := &Manager{
				state:      &state.State{ID: "a"},
				log:        testkit.Quiet(),
				canCopy:    true,
				replicator: replicate.Open(replicate.Config{Engine: engine, Tunnel: node.Tunnel}),
			}

			dir := filepath.Join(node.At(runtime.EngineVolume), "..", "orch-views")
			testkit.Must(t, os.MkdirAll(filepath.Join(dir, "a.exited.0.0.0"), 0o700))
			listing := action.Listing{At: time.Now()}
			latestListing := func() action.Listing { return listing }

			var task action.Container
			task.Labels = runtime.Labels{Node: "a", Job: "backup"}
			task.State = runtime.Running
			view := viewName(task.Labels)
			engine.hook = func() {
				m.views.setStartTime(view, time.Time{})
				testkit.Must(t, os.Mkdir(filepath.Join(dir, view), 0o700))
				if listed {
					m.views.setStartTime(view, listing.At)
					listing = action.Listing{At: listing.At.Add(time.Second), Containers: []action.Container{task}}
					m.dropViews(t.Context(), latestListing)
				}
			}
			m.dropViews(t.Context(), latestListing)

			got, err := filepath.Glob(filepath.Join(dir, "*"))
			testkit.Must(t, err)
			if want := []string{filepath.Join(dir, view)}; !slices.Equal(got, want) {
				t.Errorf("got views %v, want %v", got, want)
			}
		})
	}
}
