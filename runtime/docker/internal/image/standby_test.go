package image

import (
	"testing"
	"time"

	imagetypes "github.com/docker/docker/api/types/image"
)

func TestSurplusStandby(t *testing.T) {
	for _, tt := range []struct {
		name               string
		free               uint64
		needed, used, want string
	}{
		{name: "enough room", free: 15},
		{name: "the largest is enough", free: 10, want: "b"},
		{name: "only standby copies", free: 0, want: "ba"},
		{name: "the last copy", free: 0, needed: "b", want: "a"},
		{name: "once used by a task", free: 0, used: "b", want: "a"},
	} {
		inv := inventory{
			Images: []imagetypes.Summary{{ID: "a", Size: 2}, {ID: "b", Size: 6}, {ID: "c", Size: 9}},
			Needed: []string{tt.needed}, Used: map[string]bool{tt.used: true}, Free: tt.free, Total: 100,
		}
		notes, _ := unneeded([]note{{ID: "a", Standby: true}, {ID: "b", Standby: true}, {ID: "c"}}, inv, time.Hour)
		inv.Used = nil

		got := ""
		for _, image := range surplusStandby(notes, inv) {
			got += image.ID
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
