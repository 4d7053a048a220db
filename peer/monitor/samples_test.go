package monitor

import (
	"reflect"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

func TestSampleOfNewTasks(t *testing.T) {
	now := time.Now()
	listing := action.Listing{Containers: []action.Container{
		{ID: "old", State: runtime.Running, StartedAt: now.Add(-time.Hour)},
		{ID: "exited", State: runtime.Exited, StartedAt: now},
		{ID: "new", State: runtime.Running, StartedAt: now},
	}}
	growing, settled := newTasks(listing, now)
	if len(growing.Containers) != 1 || settled != 1 {
		t.Fatalf("got %d new and %d settled tasks, want one of each", len(growing.Containers), settled)
	}

	last := world.MemorySample{Total: 1000, Available: 500, Tasks: map[string]api.Bytes{"old": 100, "exited": 30, "new": 10}}
	got := amendSample(last, listing, []MeasuredTask{{Container: growing.Containers[0].Container, Memory: 200}})
	want := world.MemorySample{Total: 1000, Available: 340, Tasks: map[string]api.Bytes{"old": 100, "new": 200}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
