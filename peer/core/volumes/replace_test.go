package volumes_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestOnlyALostVolumeIsReplaced(t *testing.T) {
	primary := record.Volume{Priority: 1}
	volumeCopy := record.Volume{Copy: true, Priority: record.PriorityGivenUp}
	bound := record.Volume{Options: api.NamedVolume("pgdata", "/mnt/pg").Options}
	for name, tt := range map[string]struct {
		on   map[string]record.Volume
		want bool
	}{
		"its node was removed":       {map[string]record.Volume{"removed": primary}, true},
		"that of its copy too":       {map[string]record.Volume{"removed": primary, "gone": volumeCopy}, true},
		"this node has lost it":      {map[string]record.Volume{"n1": primary}, true},
		"a member has it":            {map[string]record.Volume{"n2": primary}, false},
		"a member has a copy":        {map[string]record.Volume{"removed": primary, "n2": volumeCopy}, false},
		"a copy is all that is left": {map[string]record.Volume{"n1": primary, "n2": volumeCopy}, false},
		"this node has old data":     {map[string]record.Volume{"removed": primary, "n1": {}}, false},
		"its disk may be unmounted":  {map[string]record.Volume{"n1": bound}, false},
	} {
		c := nodetest.NewWatched(t, 0)
		for node, v := range tt.on {
			c.SetVolume(node, "engineof"+node, v)
		}
		if got := c.Volumes.WouldReplaceLost("pgdata", true, c.Now); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}
