package world_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
)

func TestBusySince(t *testing.T) {
	for name, tt := range map[string]struct {
		capacity, reserved api.CPUs
		cores              int
		task, idle         time.Duration // within ten seconds
		want               api.CPUs
	}{
		"within the reservation":         {4000, 2000, 4, 20 * time.Second, 20 * time.Second, 0},
		"beyond the reservation":         {4000, 500, 4, 20 * time.Second, 20 * time.Second, 1500},
		"other programs":                 {4000, 0, 4, 0, 10 * time.Second, 3000},
		"other programs on other cores":  {2000, 0, 8, 0, 30 * time.Second, 0},
		"an idle node that overcommits":  {16000, 0, 4, 0, 40 * time.Second, 0},
		"a busy node that overcommits":   {16000, 0, 4, 40 * time.Second, 0, 16000},
		"a machine that does not report": {4000, 0, 0, 10 * time.Second, 0, 1000},
	} {
		before := world.CPUSample{At: time.Unix(0, 0), Cores: tt.cores}
		now := world.CPUSample{
			At: time.Unix(10, 0), Cores: tt.cores, Idle: tt.idle,
			Tasks: map[string]world.TaskCPU{"c": {Total: tt.task, Reserved: tt.reserved}},
		}
		if got := now.BusySince(before, tt.capacity); got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}
