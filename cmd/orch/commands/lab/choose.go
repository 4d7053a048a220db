package lab

import (
	"math/rand/v2"
	"slices"

	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/scenarios/lab/daemon"
)

// anyNode stands for a random node in the arguments of a fault command.
const anyNode = "any"

// anyNodeHelp explains anyNode in the help of the fault commands.
const anyNodeHelp = `NODE is a name such as n3, or "any" for a random node that is up.`

// chooseNodes replaces each anyNode in the lists with a different random node that is up and that the lists do not name. It returns the
// chosen names.
func chooseNodes(nodes []daemon.Node, lists ...[]string) (chosen []string, _ error) {
	named := slices.Concat(lists...)
	left := slices.DeleteFunc(slices.Clone(nodes), func(n daemon.Node) bool { return n.State != "up" || slices.Contains(named, n.Name) })
	rand.Shuffle(len(left), func(i, j int) { left[i], left[j] = left[j], left[i] })

	for _, list := range lists {
		for i, name := range list {
			if name != anyNode {
				continue
			}
			if len(chosen) == len(left) {
				return nil, &exit.UsageError{Text: `too few nodes are up to choose one for each "any"`,
					Hint: "to see the nodes, run: orch lab ls; to start them again, run: orch lab heal"}
			}
			list[i] = left[len(chosen)].Name
			chosen = append(chosen, list[i])
		}
	}
	return chosen, nil
}
