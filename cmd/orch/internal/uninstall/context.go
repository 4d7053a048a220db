package uninstall

import (
	"slices"

	"github.com/exitae337/orchestergo/cmd/orch/internal/contexts"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/machine"
)

// whichMachine returns the error for a command line that names no machine, while the user has named a cluster.
func whichMachine(named *machine.NamedAPI) error {
	const advice = "name the machine, as in orch uninstall root@HOST; for this one, run "
	if named.Context != nil {
		return &exit.UsageError{Text: named.From + " is in use, so it is not clear which machine is meant",
			Hint: advice + "orch --context default uninstall"}
	}
	return &exit.UsageError{Text: "ORCH_API or --api names a node, so it is not clear which machine is meant",
		Hint: advice + "ORCH_API= orch uninstall"}
}

// dropFromContexts takes m, which is no member any more, out of the user's contexts. A failure is only a warning, since commands
// pass over an address at which no agent answers.
func (c *command) dropFromContexts(m *machine.Machine) {
	file, known := c.env.Contexts(), m.ForContext()
	s, err := file.Read()
	if err == nil && !slices.ContainsFunc(s.Contexts, func(one contexts.Context) bool { return one.Has(known) }) {
		return
	}
	var removed []string
	err = file.Edit(func(s *contexts.Set) error {
		removed = s.Uninstall(known)
		return nil
	})
	if err != nil {
		m.Warnf("contexts keep its address: %v", err)
		return
	}
	for _, name := range removed {
		m.Notef("context %s is removed with its last machine", name)
	}
}
