package status_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/status"
)

func TestPastAt(t *testing.T) {
	at := func(minute int) time.Time { return time.Date(2026, 1, 1, 3, minute, 0, 0, time.UTC) }
	copies := []api.VolumeCopy{{Node: "home"}, {Node: "a", Past: []time.Time{at(10), at(20)}},
		{Node: "b", Past: []time.Time{at(15), at(20), at(30)}}}
	for _, tt := range []struct {
		want   int // minute; negative is now
		node   api.NodeID
		moment time.Time
	}{
		{9, "", time.Time{}}, {10, "a", at(10)}, {19, "b", at(15)}, {20, "a", at(20)}, {59, "b", at(30)}, {-1, "b", at(30)},
	} {
		want := at(tt.want)
		asked := &want
		if tt.want < 0 {
			asked = nil
		}
		node, moment, oldest := status.SnapshotAt(copies, asked)
		if node != tt.node || !moment.Equal(tt.moment) || !oldest.Equal(at(10)) {
			t.Errorf("at minute %d: %s has %v, and the oldest is %v; want %s, %v", tt.want, node, moment, oldest, tt.node, tt.moment)
		}
	}
}
