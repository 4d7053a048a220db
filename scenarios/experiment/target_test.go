package experiment_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/experiment"
)

func TestPick(t *testing.T) {
	tasks := map[string]int{"n1": 2, "n2": 3, "n3": 3, "n5": 1}
	view := experiment.View{
		Up: []string{"n1", "n2", "n3", "n5"}, Down: []string{"n4"}, Asked: "n1",
		Coordinator: func(job string) string { return map[string]string{"web": "n3"}[job] },
		Relay:       func() string { return "n2" },
		Tasks: func(job, node string) int {
			if job != "web" {
				return 0
			}
			return tasks[node]
		},
	}
	for target, want := range map[string]string{
		"n4, n2":                           "n4 n2",
		"n9":                               "node n9 not found (nodes: n1, n2, n3, n5, n4)",
		"the node that was asked":          "n1",
		"the coordinator of web":           "n3",
		"the coordinator of db":            "the coordinator of db is unknown",
		"the  node with most tasks of web": "n2",
		"the node with most tasks of db":   "no node has a task of db now",
		"the node with fewest tasks of web, in turn": "n5",
		"a relay":           "n2",
		"all":               "n1 n2 n3 n5",
		"the rest":          "n2 n5",
		"all that are down": "n4",
		"any 5":             "requires 5 nodes, but only 4 are up",
		"all but four":      "matches no node",
	} {
		parsed, err := experiment.ParseTarget(target)
		testkit.Must(t, err)
		nodes, err := parsed.Pick(view, []string{"n1", "n3"}, seeded())
		got := strings.Join(nodes, " ")
		if err != nil {
			got = err.Error()
		}
		if got != want && (err == nil || !strings.Contains(got, want)) {
			t.Errorf("%s: got %s, want %s", target, got, want)
		}
	}
	for target, want := range map[string]int{"any": 1, "any two": 2, "half": 2, "all but one": 3} {
		parsed, err := experiment.ParseTarget(target)
		testkit.Must(t, err)
		first, err := parsed.Pick(view, nil, seeded())
		again, _ := parsed.Pick(view, nil, seeded())
		if err != nil || len(first) != want || strings.Join(first, " ") != strings.Join(again, " ") {
			t.Errorf("%s: got %v, and with the same seed %v (%v), want the same %d nodes", target, first, again, err, want)
		}
	}
}

// seeded is a random source that always begins alike.
func seeded() *rand.Rand { return rand.New(rand.NewPCG(1, 2)) }

func TestTargetExamples(t *testing.T) {
	for _, s := range experiment.Selectors {
		if _, err := experiment.ParseTarget(s.Example); err != nil {
			t.Error(err)
		}
	}
}

func TestShare(t *testing.T) {
	for _, tt := range []struct {
		share    string
		up, want int
	}{{"30%", 10, 3}, {"30%", 9, 2}, {"30%", 3, 1}, {"50%", 5, 2}, {"100%", 4, 4}, {"0%", 4, 0}, {"29%", 100, 29}} {
		view := experiment.View{Up: slices.Repeat([]string{"n1"}, tt.up), Down: []string{"n2", "n3", "n4"}}
		target, err := experiment.ParseTarget(tt.share)
		testkit.Must(t, err)
		if got, err := target.Pick(view, nil, seeded()); len(got) != tt.want || err != nil {
			t.Errorf("%s of %d: got %d nodes (%v), want %d", tt.share, tt.up, len(got), err, tt.want)
		}
	}
}
