package monitor

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A searcher is a node with a scheduled job. Tests change it only while the search sleeps.
type searcher struct {
	*imageSearch
	t *testing.T

	hasImage, gives bool
	registries      int // how often the registry was asked
}

func startSearch(t *testing.T) *searcher {
	m := &searcher{t: t, hasImage: true}
	x := index.New("a", time.Now(), nil, testkit.Quiet())
	spec := api.NewJob()
	spec.Name = "db"
	spec.Driver, spec.Image = "docker", "db:1"
	spec.Type, spec.Schedule = api.BatchJob, "@daily"
	x.SetJob("db", &record.Job{Spec: spec.Spec(), Timer: record.Timer{AwaitsFirstRun: true}})
	view := func() *world.World {
		nodes := map[api.NodeID]*world.Node{"a": {ID: "a", Drivers: []string{"docker"}}}
		return &world.World{Self: "a", Engine: "engineofa", Now: time.Now(), Index: x, AssignmentOf: x.Slot, Nodes: nodes}
	}
	m.imageSearch = &imageSearch{
		driver: "docker",
		missing: func(_ context.Context, _ string, askRegistry bool) bool {
			if askRegistry {
				m.registries++
			}
			return !m.hasImage && !(askRegistry && m.gives)
		},
	}
	go m.run(t.Context(), view)
	return m
}

// finds lets time pass, and then compares the findings.
func (m *searcher) finds(when string, after time.Duration, want ...string) {
	m.t.Helper()
	time.Sleep(after)
	synctest.Wait()
	var got []string
	for _, c := range alerts.NewReport("", 1, m.found.Conditions(), time.Now()).Conditions {
		got = append(got, fmt.Sprint(c.Kind, " ", c.Subject))
	}
	if !slices.Equal(got, want) {
		m.t.Errorf("%s: it finds %q, want %q", when, got, want)
	}
}

func TestMissingImage(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		m := startSearch(t)
		m.finds("while a node has it", time.Hour)
		m.hasImage = false
		m.finds("when it was pruned", time.Minute, "image_missing db:1")
		m.hasImage = true
		m.finds("when it was pushed", time.Minute)
		m.hasImage, m.gives = false, true
		m.finds("when the registry has it", 5*time.Hour)
		if m.registries != 2 {
			t.Errorf("the registry was asked %d times, want 2", m.registries)
		}
	})
}
