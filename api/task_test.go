package api_test

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/api"
)

func TestNodeIndex(t *testing.T) {
	for id, want := range map[api.NodeID]int{
		"12D3KooW11111111abc": api.MaxReplicas, "12D3KooW11111112abc": api.MaxReplicas + 1, "12D3KooW11111121abc": api.MaxReplicas + 58,
		"12D3KooWzzzzzzzzabc": 128063081818015, "n1": -1, "": -1, "12D3KooW1111111l": -1,
	} {
		got := api.NodeIndex(id)
		if got != want {
			t.Errorf("NodeIndex(%q): got %d, want %d", id, got, want)
		}
		if got >= 0 && api.IndexName(got) != id.Short() {
			t.Errorf("the index of %s is called %s", id, api.IndexName(got))
		}
		if api.ValidIndex(got) != (want >= 0) {
			t.Errorf("ValidIndex(%d) = %v", got, want < 0)
		}
	}
	if greatest := api.NodeIndex("12D3KooWzzzzzzzz"); greatest >= 1<<53 || api.ValidIndex(greatest+1) {
		t.Errorf("the greatest index is %d, and %d is valid: %v", greatest, greatest+1, api.ValidIndex(greatest+1))
	}
}

func TestGlobalTaskIDs(t *testing.T) {
	id, err := api.ParseTaskID("agent.8Qm3vT4k@2")
	if want := (api.TaskID{Job: "agent", Index: api.NodeIndex("12D3KooW8Qm3vT4kabc"), Epoch: 2}); err != nil || id != want {
		t.Errorf("got %+v, %v; want %+v", id, err, want)
	}
	for _, text := range []string{"web.100000", "web.200000@3", "web.10000000"} { // the first release knew these as tasks that do not exist
		if id, err := api.ParseTaskID(text); api.CodeOf(err) != api.TaskNotFound {
			t.Errorf("ParseTaskID(%q): got %+v, %v; want %s", text, id, err, api.TaskNotFound)
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		short := rapid.StringMatching(`[1-9A-HJ-NP-Za-km-z]{8}`).Draw(t, "id")
		id, err := api.ParseTaskID("agent." + short)
		if err != nil || id.Index != api.NodeIndex(api.NodeID("12D3KooW"+short)) || id.String() != "agent."+short {
			t.Fatalf("agent.%s is read as %+v, %v", short, id, err)
		}
	})
}
