package status

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// FindJob looks up a job by name. It returns an error if the job does not exist or this node cannot read it. A removed job is found only if
// includeRemoved is set.
func FindJob(w *world.World, name string, includeRemoved bool) (*record.Job, error) {
	if err := CheckReadable(w, name); err != nil {
		return nil, err
	}
	j := w.Job(name)
	if j == nil || j.Removed && !includeRemoved {
		return nil, world.JobNotFound(name)
	}
	return j, nil
}

// FindSlot resolves a task id to its job and slot. The rawID is the id as the user typed it, and is used in error messages.
func FindSlot(w *world.World, id api.TaskID, rawID string) (j *record.Job, k record.SlotKey, err error) {
	j = w.Job(id.Job)
	switch {
	case j == nil:
		err = api.Errorf(api.TaskNotFound, "task %s not found: job %s does not exist", rawID, id.Job)
	case w.Wants(j, id.Index) || w.Slots(j.Slot(id.Index)) != nil,
		id.Index < max(1, j.Spec.Replicas) && !j.Lifecycle().Global && w.BoundNodes(j, j.Slot(id.Index)) != nil:
		// A slot that is tied to a node counts even without a task, because a user may move it before it runs.
		k = j.Slot(id.Index)
	case j.Lifecycle().Global:
		err = api.Errorf(api.TaskNotFound, "job %s has no task %s: a global job has one task per eligible node", id.Job, id.Slot()).
			WithHint("to list tasks, run: orch ps %s", id.Job)
	default:
		err = api.Errorf(api.TaskNotFound, "job %s has no task %s (replicas: %d)", id.Job, api.IndexName(id.Index), j.Spec.Replicas)
	}
	return j, k, err
}

// FindNode looks up a node by name, id or id prefix. An exact match is preferred over a prefix, and a member over a node that has left or
// was removed. A live node is preferred over a dead node with the same name, which can exist after a host is reinstalled.
func FindNode(w *world.World, id string) (*world.Node, error) {
	return FindNodeFunc(w, id, func(n *world.Node) bool { return n.Alive })
}

// FindNodeFunc looks up a node by name, id or id prefix, like [FindNode]. If several members match exactly, it prefers the members that
// satisfy the predicate. It returns an error unless exactly one node remains.
func FindNodeFunc(w *world.World, id string, preferred func(*world.Node) bool) (*world.Node, error) {
	var matches, byPrefix []*world.Node
	for _, n := range w.Nodes {
		switch {
		case MatchesNodeExactly(id, n.ID, n.Name), id == "self" && n.ID == w.Self:
			matches = append(matches, n)
		case MatchesNode(id, n.ID, n.Name):
			byPrefix = append(byPrefix, n)
		}
	}

	isMember := func(n *world.Node) bool { return !n.Left }
	matches = prefer(prefer(matches, isMember), preferred)
	if len(matches) == 0 {
		matches = prefer(byPrefix, isMember)
	}

	switch len(matches) {
	case 0:
		return nil, api.Errorf(api.NodeNotFound, "node %.80q not found", id).WithHint("to list nodes, run: orch nodes")
	case 1:
		return matches[0], nil
	}

	ids := make([]string, len(matches))
	for i, n := range matches {
		ids[i] = n.ID.Short()
	}
	slices.Sort(ids)
	return nil, api.Errorf(api.AmbiguousName, "%q matches %d nodes: %s", id, len(matches), strings.Join(ids, ", ")).
		WithHint("use one of these short ids")
}

// prefer returns the nodes that satisfy the predicate, or all nodes if none does.
func prefer(nodes []*world.Node, wanted func(*world.Node) bool) []*world.Node {
	if some := slices.DeleteFunc(slices.Clone(nodes), func(n *world.Node) bool { return !wanted(n) }); len(some) > 0 {
		return some
	}
	return nodes
}

// IsUnreachable reports whether a node with the given status cannot answer requests.
func IsUnreachable(s api.NodeStatus) bool {
	return s == api.NodeFailed || s == api.NodeLeft || s == api.NodeRestarting
}

// ReceiverNotFound returns the error for an unknown receiver. The error quotes the name only if it is valid, because the user may have
// passed the webhook URL by mistake.
func ReceiverNotFound(name string) error {
	e := api.Errorf(api.ReceiverNotFound, "invalid receiver name")
	if api.ValidReceiverName(name) {
		e = api.Errorf(api.ReceiverNotFound, "receiver %q not found", name)
	}
	return e.WithHint("to list receivers, run: orch notify ls")
}
