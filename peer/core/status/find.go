package status

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// FindJob returns the job that a user has named. Only with removed it also finds one that was removed.
func FindJob(w *world.World, name string, removed bool) (*record.Job, error) {
	if err := CheckReadable(w, name); err != nil {
		return nil, err
	}
	j := w.Job(name)
	if j == nil || j.Removed && !removed {
		return nil, world.JobNotFound(name)
	}
	return j, nil
}

// FindSlot returns the slot of a task, and its job. Typed is the id as the user has written it.
func FindSlot(w *world.World, id api.TaskID, typed string) (j *record.Job, k record.SlotKey, err error) {
	j = w.Job(id.Job)
	switch {
	case j == nil:
		err = api.Errorf(api.TaskNotFound, "task %s not found: job %s does not exist", typed, id.Job)
	case w.Wants(j, id.Index) || w.Slots(j.Slot(id.Index)) != nil,
		id.Index < max(1, j.Spec.Replicas) && !j.Lifecycle().Global && w.BoundNodes(j, j.Slot(id.Index)) != nil: // it may be moved before it runs
		k = j.Slot(id.Index)
	case j.Lifecycle().Global:
		err = api.Errorf(api.TaskNotFound, "job %s has no task %s: a global job has one task per eligible node", id.Job, id.Slot()).
			WithHint("to list tasks, run: orch ps %s", id.Job)
	default:
		err = api.Errorf(api.TaskNotFound, "job %s has no task %s (replicas: %d)", id.Job, api.IndexName(id.Index), j.Spec.Replicas)
	}
	return j, k, err
}

// FindNode returns the node that a user has named. An exact name or id wins over the beginning of another node's id,
// a member over a node that has left or was removed, and a live node over a dead one, as after a machine was
// installed anew.
func FindNode(w *world.World, id string) (*world.Node, error) {
	return FindNodeFunc(w, id, func(n *world.Node) bool { return n.Alive })
}

// FindNodeFunc is like FindNode, but of several members with exactly that name it prefers those that are meant.
func FindNodeFunc(w *world.World, id string, meant func(*world.Node) bool) (*world.Node, error) {
	var exact, begins []*world.Node
	for _, n := range w.Nodes {
		switch {
		case MatchesNodeExactly(id, n.ID, n.Name), id == "self" && n.ID == w.Self:
			exact = append(exact, n)
		case MatchesNode(id, n.ID, n.Name):
			begins = append(begins, n)
		}
	}

	isMember := func(n *world.Node) bool { return !n.Left }
	exact = prefer(prefer(exact, isMember), meant)
	if len(exact) == 0 {
		exact = prefer(begins, isMember)
	}

	switch len(exact) {
	case 0:
		return nil, api.Errorf(api.NodeNotFound, "node %.80q not found", id).WithHint("to list nodes, run: orch nodes")
	case 1:
		return exact[0], nil
	}

	ids := make([]string, len(exact))
	for i, n := range exact {
		ids[i] = n.ID.Short()
	}
	slices.Sort(ids)
	return nil, api.Errorf(api.AmbiguousName, "%q matches %d nodes: %s", id, len(exact), strings.Join(ids, ", ")).
		WithHint("use one of these short ids")
}

// prefer returns those of nodes that are wanted, or all if none is.
func prefer(nodes []*world.Node, wanted func(*world.Node) bool) []*world.Node {
	if some := slices.DeleteFunc(slices.Clone(nodes), func(n *world.Node) bool { return !wanted(n) }); len(some) > 0 {
		return some
	}
	return nodes
}

// IsAway reports whether a node cannot be asked for anything.
func IsAway(s api.NodeStatus) bool {
	return s == api.NodeFailed || s == api.NodeLeft || s == api.NodeRestarting
}

// ReceiverNotFound returns the error that there is no receiver of that name. It repeats only a valid name, since what was given
// in its place may be the URL.
func ReceiverNotFound(name string) error {
	e := api.Errorf(api.ReceiverNotFound, "invalid receiver name")
	if api.ValidReceiverName(name) {
		e = api.Errorf(api.ReceiverNotFound, "receiver %q not found", name)
	}
	return e.WithHint("to list receivers, run: orch notify ls")
}
