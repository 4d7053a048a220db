package live

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/scenarios/experiment"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

func TestWarmUpOutlastsTheGraceOfNewNodes(t *testing.T) {
	if lab.WarmUp <= core.NewNodeGrace {
		t.Errorf("got %s, want more than %s", lab.WarmUp, core.NewNodeGrace)
	}
}

func TestInitialDelays(t *testing.T) {
	const by = 40 * time.Millisecond
	for steps, want := range map[string][]time.Duration{
		"slow: {node: all, by: 40ms}":                          {by, by, by},
		"wait: 1s, slow: {node: any two, by: 40ms}":            {by, by},
		"slow: {node: n2, by: 5s}":                             {longestInitialDelay},
		"run: {name: web}, slow: {node: all, by: 40ms}":        nil,
		"slow: {node: n1, by: 40ms}, slow: {node: n1, by: 1s}": {by},
	} {
		f, err := experiment.Parse("test", "question: x\nprofile: lan\nsteps: ["+steps+"]")
		testkit.Must(t, err)
		delays, fixed := initialDelays(f.Cases()[0], rand.New(rand.NewPCG(1, 1)))
		if got := slices.Collect(maps.Values(delays)); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", steps, delays, want)
		}

		// Without a random source, the step cannot draw other nodes.
		picked, err := fixed[len(fixed)-1].Target.Pick(experiment.View{Up: []string{"n1", "n2", "n3"}}, nil, nil)
		testkit.Must(t, err)
		if slowed := slices.Sorted(maps.Keys(delays)); want != nil && !slices.Equal(slices.Sorted(slices.Values(picked)), slowed) {
			t.Errorf("%s: the step picks %v, want %v", steps, picked, slowed)
		}
	}
}
