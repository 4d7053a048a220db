package world_test

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/peer/core/world"
)

func TestWhichDriversAreLost(t *testing.T) {
	const broken = "docker: no response"
	worked := map[string]time.Time{"docker": {}}

	for name, test := range map[string]struct {
		before  map[string]time.Time
		drivers []string
		errors  string
		want    []string
	}{
		"it works":                          {before: worked, drivers: []string{"docker"}},
		"it was never configured":           {drivers: []string{"process"}},
		"it broke while this node watched":  {before: worked, errors: broken, want: []string{"docker"}},
		"it broke before this node started": {errors: broken, want: []string{"docker"}},
	} {
		node := world.Node{State: world.StateReady, Drivers: test.drivers, DriverErrors: test.errors}
		node.Contact.DriverBrokenSince = test.before

		node.NoteDrivers(time.Now())
		if got := slices.Sorted(maps.Keys(node.LostDrivers)); !slices.Equal(got, test.want) {
			t.Errorf("%s: got the lost drivers %q, want %q", name, got, test.want)
		}
	}
}
