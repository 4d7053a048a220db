package loss

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Of predicts what would happen if the given node failed now. The missingImages map holds, for each affected job, an image that would be
// lost with the node.
func Of(w *world.World, id api.NodeID, missingImages map[string]string) api.NodeLoss {
	c := clusterOf(w)
	lost := &node{Node: w.Node(id)}
	if i := slices.IndexFunc(c.nodes, func(n *node) bool { return n.ID == id }); i >= 0 {
		lost = c.nodes[i]
	}

	f := c.forecastWithout(lost, missingImages)
	out := f.result()
	out.Tasks = append(out.Tasks, f.lostLeases()...)
	return out
}

// Risky predicts the failure of each live node in turn. It returns the failures that would leave a service without capacity or make another
// node exceed its memory, sorted by node name.
func Risky(w *world.World) []api.NodeLoss {
	c := clusterOf(w)
	out := []api.NodeLoss{}
	lacksRoom := func(s *displacedTask) bool { return s.lacks == api.LackRoom && !s.isBatch() }
	for _, n := range c.nodesWhere((*node).Up) {
		f := c.forecastWithout(n, nil)
		if len(f.overfilled) > 0 || slices.ContainsFunc(slices.Concat(f.seekers, f.victims), lacksRoom) {
			out = append(out, f.result())
		}
	}
	return out
}

// A forecast holds the state for predicting the effects of losing one node.
type forecast struct {
	*cluster
	lost       *node
	missing    map[string]string // for each affected job, an image that would be lost with the node
	seekers    []*displacedTask  // the tasks of the lost node
	victims    []*displacedTask  // the tasks that are preempted in the simulation
	overfilled []api.Overfill
}

// A displacedTask is a displaced task, which needs another node.
type displacedTask struct {
	*task
	takers    []*node // the candidate nodes, ignoring capacity
	failsOver bool    // the candidates have only copies of the task's data
	group     string  // shared by tasks that must run on the same node; "" for an independent task

	fate  api.Fate // "" while the outcome is undecided
	lacks api.Lack
	why   *reason.Reason
}

// setOutcome records the predicted outcome for the task.
func (s *displacedTask) setOutcome(fate api.Fate, lacks api.Lack, why *reason.Reason) {
	s.fate = fate
	s.lacks = lacks
	s.why = why
}

// isUndecided reports whether the task's outcome is still undecided.
func (s *displacedTask) isUndecided() bool { return s.fate == "" }

func (s *displacedTask) show() api.TaskFate {
	return api.TaskFate{Task: s.Key.String(), Job: s.Key.Job, Type: s.job.Spec.Type, Fate: s.fate, Lacks: s.lacks, Reason: s.why.String()}
}

// forecastWithout builds the forecast for losing the given node. It finds the candidate nodes for each of the node's tasks and simulates
// their likely placement.
func (c *cluster) forecastWithout(lost *node, missingImages map[string]string) *forecast {
	f := &forecast{cluster: c, lost: lost, missing: missingImages, overfilled: []api.Overfill{}}
	for _, t := range lost.tasks {
		f.seekers = append(f.seekers, f.displace(t))
	}
	f.followOwners()
	f.simulate()
	return f
}

// result decides the remaining outcomes and returns the API representation of the forecast.
func (f *forecast) result() api.NodeLoss {
	f.decideByCapacity()
	f.followOwners()
	out := api.NodeLoss{Node: f.lost.ID, NodeName: f.NameOf(f.lost.ID), Tasks: []api.TaskFate{}, Overfilled: f.overfilled}
	for _, s := range slices.Concat(f.seekers, f.victims) {
		out.Tasks = append(out.Tasks, s.show())
	}
	return out
}

// lostLeases returns the tasks on other nodes that would be stopped because one of their volumes cannot renew its write lease without the
// lost node's vote.
func (f *forecast) lostLeases() (out []api.TaskFate) {
	losesLease := func(name string) bool {
		primary := f.PrimaryOf(name)
		return primary != nil && primary.Quorum != nil && !volumes.HasVotes(f.World, primary.Quorum, f.lost.ID, false)
	}

	for _, n := range f.nodesWhere(func(n *node) bool { return n.Up() && n != f.lost }) {
		for _, t := range n.tasks {
			names := t.job.Spec.BindingVolumes(t.Key.Slot)
			if i := slices.IndexFunc(names, losesLease); i >= 0 {
				s := displacedTask{task: t, fate: api.FateDown, lacks: api.LackQuorum, why: reason.New(reason.LossNoLease, n.Name, names[i])}
				out = append(out, s.show())
			}
		}
	}
	return out
}
