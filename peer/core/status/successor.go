package status

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A machine that is installed anew has another key, so it is another node, also if it has the old name and the old data. Only a
// person knows whether the data are back. So tasks wait for the earlier node, and their reasons say how to go on with the new one.

// successor returns the name of a node that is away if exactly one live node has that name too, or "".
func successor(w *world.World, name string) string {
	count := 0
	for _, n := range w.Nodes {
		if n.Up() && n.Name == name {
			count++
		}
	}
	if count != 1 {
		return ""
	}
	return name
}

// holderName returns the name of the node that has the data of slot k of j. The records of the data know it even after that
// node was removed.
func holderName(w *world.World, j *record.Job, k record.SlotKey, id api.NodeID) string {
	if h := w.Pin(j, k); h != nil && h.Node == id && h.NodeName != "" {
		return h.NodeName
	}
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if c := w.PrimaryFor(j, k, name); c != nil && c.Node == id && c.NodeName != "" {
			return c.NodeName
		}
	}
	return w.NameOf(id)
}

// wayPutBack says how a person starts slot k of j, whose holder is away, with data that were put back from a backup or a disk.
func wayPutBack(w *world.World, j *record.Job, k record.SlotKey, holder api.NodeID) *reason.Reason {
	way := reason.New(reason.StartsRestored, k)
	if name := successor(w, holderName(w, j, k, holder)); name != "" {
		way = reason.New(reason.StartsOnSuccessor, name, k)
	}
	if deployedOn(j) == holder {
		way = reason.New(reason.DeployThere, way)
	}
	return way
}

// deployedOn returns the node to which a constraint holds a service of a Compose project, or "".
func deployedOn(j *record.Job) api.NodeID {
	const prefix = "node.id=="
	i := slices.IndexFunc(j.Spec.Constraints, func(c string) bool { return strings.HasPrefix(c, prefix) })
	if i < 0 || j.Spec.Project() == "" {
		return ""
	}
	return api.NodeID(strings.TrimPrefix(j.Spec.Constraints[i], prefix))
}

// whyDeployedElsewhere says that a service is held to a node that has left or has a successor, or returns nil.
func whyDeployedElsewhere(w *world.World, j *record.Job) *reason.Reason {
	id := deployedOn(j)
	if id == "" {
		return nil
	}
	switch n := w.Node(id); {
	case n.Up():
		return nil
	case successor(w, w.NameOf(id)) != "":
		return reason.New(reason.HeldToEarlier, w.NameOf(id))
	case n.Left || w.Index != nil && w.Index.Forgotten[id]:
		return reason.New(reason.HeldToLeft)
	}
	return nil
}
