package sim

// checkFigures checks that each healed node knows the free resources and the number of tasks of each other one, as that node counts them.
// The cluster must have been quiet for so long that nodes have gossiped their corrections.
func (s *Sim) checkFigures() {
	agents := s.healed()
	for _, a := range agents {
		nodes := a.core.World(a.now()).Nodes
		for _, b := range agents {
			ledger, tasks := b.core.Ledger.Committed()
			if n := nodes[b.id]; n != nil && n.Alive && (n.Free != ledger.Free() || n.Tasks != tasks) {
				s.violate("misinformed", "%s believes that %s has %d tasks and %v free, but it has %d and %v",
					a.host.name, b.host.name, n.Tasks, n.Free, tasks, ledger.Free())
			}
		}
	}
}
