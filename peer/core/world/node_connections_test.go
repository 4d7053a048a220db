package world_test

import (
	"testing"

	"github.com/exitae337/orchestergo/peer/core/world"
)

func TestTakesConnections(t *testing.T) {
	stops := world.Contact{RestartingBoot: "b1"}
	reloads := world.Contact{RestartingBoot: "b1", KeepsConnections: true}
	for name, tt := range map[string]struct {
		node world.Node
		want bool
	}{
		"it runs":                {world.Node{Boot: "b1", Alive: true}, true},
		"it stops":               {world.Node{Boot: "b1", Alive: true, Contact: stops}, false},
		"it is back":             {world.Node{Boot: "b2", Alive: true, Contact: stops}, true},
		"its successor starts":   {world.Node{Boot: "b1", Restarting: true, Contact: reloads}, true},
		"no successor has come":  {world.Node{Boot: "b1", Contact: reloads}, false},
		"its successor has died": {world.Node{Boot: "b2", Contact: reloads}, false},
	} {
		if got := tt.node.TakesConnections(); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}
