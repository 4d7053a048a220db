package sim

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// split adds steps that cut the first n hosts off from the others for the time d.
func (p *Plan) split(at time.Duration, n int, d time.Duration) {
	for i := range n {
		for j := n; j < p.Nodes; j++ {
			p.Steps = append(p.Steps, Step{At: at, Do: "cut", Host: i, Peer: j, For: d})
		}
	}
}

// onceAsAny is a planted bug that makes a node treat tasks that run at most once like those of any other batch job.
func onceAsAny(w *world.World) {
	for i, j := range w.Jobs {
		if j.Awarder != nil {
			c := *j
			c.Spec.Restart.Policy, c.Awarder = "on-failure", nil
			w.Jobs[i] = &c
		}
	}
}

// allAwarders is a planted bug: each node believes that it is the awarder of all jobs that run at most once.
func allAwarders(w *world.World) {
	for i, j := range w.Jobs {
		if j.Awarder != nil {
			c := *j
			c.Awarder = &record.Awarder{Node: w.Self, Joined: w.Node(w.Self).Joined}
			w.Jobs[i] = &c
		}
	}
}

// onlyLiving is a planted bug that makes a node believe that only live nodes are members.
func onlyLiving(w *world.World) { nodesAs(w, func(n *world.Node) { n.Member = n.Alive }) }

// notesAreAccepted is a planted bug that makes a node believe that it has accepted every award that was noted for it.
func notesAreAccepted(l *reconcile.State) {
	for k, a := range l.Slots {
		if c := *a; a.State == "awarded" {
			c.State = api.Accepted
			l.Slots[k] = &c
		}
	}
}

// neverInterrupted is a planted bug that makes a node believe that every task which exits with 0 has done its work.
func neverInterrupted(l *reconcile.State) {
	l.Containers = slices.Clone(l.Containers)
	for i := range l.Containers {
		l.Containers[i].Interrupted = false
	}
}
