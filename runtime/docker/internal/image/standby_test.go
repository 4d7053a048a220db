package image

import (
	"testing"
	"time"

	imagetypes "github.com/docker/docker/api/types/image"
)

func TestUpdateStandby(t *testing.T) {
	now := time.Now()
	for _, tt := range []struct {
		name           string
		note           note
		used, tag      string
		listed, marked bool
	}{
		{name: "a standby copy", note: note{ID: "a", Standby: true}, listed: true, marked: true},
		{name: "an ordinary image", note: note{ID: "a"}},
		{name: "used by a container", note: note{ID: "a", Standby: true}, used: "a"},
		{name: "tagged by a user", note: note{ID: "a", Standby: true}, tag: "mine:1"},
		{name: "pruned", note: note{ID: "b", Standby: true}},
		{name: "newer than the inventory", note: note{ID: "b", Standby: true, broughtAt: now.Add(time.Second)}, marked: true},
	} {
		inv := inventory{Now: now, Images: []imagetypes.Summary{{ID: "a", RepoTags: []string{tt.tag}}}, Used: map[string]bool{tt.used: true}}
		notes := []note{tt.note}
		listed := len(updateStandby(notes, inv)) > 0
		if listed != tt.listed || notes[0].Standby != tt.marked {
			t.Errorf("%s: got listed %t and marked %t, want %t and %t", tt.name, listed, notes[0].Standby, tt.listed, tt.marked)
		}
	}
}
