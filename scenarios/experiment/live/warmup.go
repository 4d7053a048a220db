package live

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/scenarios/experiment"
)

// longestInitialDelay is slow enough for the failure detector to treat a link as distant, and fast enough for a cluster to form.
const longestInitialDelay = 100 * time.Millisecond

// initialDelays returns the delays of the slow steps with which a case begins, by node. They must exist before the nodes connect, since
// the failure detector of the lan profile judges a connection by its shortest round trip. In the returned steps, these slow steps name
// the nodes that were drawn.
func initialDelays(c experiment.Case, r *rand.Rand) (map[string]time.Duration, []experiment.Step) {
	if c.Profile != "lan" {
		return nil, c.Steps
	}
	view := experiment.View{
		Asked: "n1", Relay: func() string { return "" }, Coordinator: func(string) string { return "" },
		Tasks: func(_, _ string) int { return 0 },
	}
	for i := range c.Nodes {
		view.Up = append(view.Up, fmt.Sprintf("n%d", i+1))
	}

	delays := map[string]time.Duration{}
	steps := slices.Clone(c.Steps)
	for i, s := range steps {
		if s.Do != "slow" && s.Do != "wait" {
			break
		}
		if s.Do == "wait" || s.For == 0 {
			continue
		}

		names, err := s.Target.Pick(view, nil, r)
		if err != nil {
			continue // only a running cluster can tell the nodes, or the step will report the error
		}
		drawn, err := experiment.ParseTarget(strings.Join(names, ", "))
		if err != nil {
			continue // the target has no nodes
		}

		steps[i].Target = drawn
		for _, name := range names {
			if delays[name] == 0 {
				delays[name] = min(s.For, longestInitialDelay)
			}
		}
	}
	return delays, steps
}
