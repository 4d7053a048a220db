package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Node returns the API representation of the node. It does not fill in whether the local node is connected to it.
func Node(w *world.World, n *world.Node) api.Node {
	out := api.Node{
		ID: n.ID, ShortID: n.ID.Short(), Name: n.Name, Self: n.ID == w.Self,
		Address: n.GossipAddress(), Version: n.Version, Commit: n.Commit, Status: OfNode(w, n),
		Labels: map[string]string{}, Drivers: append([]string{}, n.Drivers...), Allow: append([]string{}, n.Allow...),
		Capacity: n.Capacity, Free: n.Free, Tasks: n.Tasks,
		SeenAt: w.Now.UTC(), Reason: cmp.Or(n.Reason, driverFault(n)), Cordoned: n.Cordoned(),
		Unusable: slices.Sorted(maps.Keys(n.LostDrivers)),
	}

	out.Stays = whyNotDrained(w, n)
	out.Leaves = describeVolumesLeftOn(w, n)
	if n.IsSilent() {
		out.Silent = true
		out.Reason = reason.New(reason.MachineSilent).String()
	}

	out.Undialable = n.Undialable
	if n.Alive {
		out.OldAgents = n.OldAgents
	}
	if n.Via != "" {
		out.Via = w.NameOf(n.Via)
	}

	if n.Record != nil {
		out.Labels = maps.Clone(n.Record.Labels)
		out.OS = n.Record.OS
		out.Arch = n.Record.Arch
		out.GPUs = n.Record.GPUs
	}

	// The last reported task count and free capacity of an unreachable node are out of date.
	if !n.Alive && !n.Left {
		out.SeenAt = n.Since.UTC()
		out.Tasks = 0
		out.Free = api.Resources{}
		if n.Restarting {
			out.Restarting = api.Duration(n.UnknownUntil.Sub(w.Now).Round(time.Second))
		}
	}
	return out
}

// OfNode returns the node's user-visible status, such as ready, draining or failed. A node counts as drained only when it has no tasks and
// no volumes left to move.
func OfNode(w *world.World, n *world.Node) api.NodeStatus {
	switch {
	case n.Left:
		return api.NodeLeft
	case n.Alive && n.IsEvacuating() && n.Tasks == 0 && len(volumesToEvacuate(w, n))+len(policy.Anonymous(w).ToSend(n)) == 0:
		return api.NodeDrained
	case n.Alive && n.IsEvacuating():
		return api.NodeDraining
	case n.Alive:
		return api.NodeStatus(n.State)
	case n.Restarting:
		return api.NodeRestarting
	}
	return api.NodeFailed
}

// driverFault returns the node's driver error, with the time of the earliest failure if known. It returns "" if all drivers work.
func driverFault(n *world.Node) string {
	var first time.Time
	for _, since := range n.LostDrivers {
		if first.IsZero() || since.Before(first) {
			first = since
		}
	}
	if first.IsZero() || n.Fault == "" {
		return n.Fault
	}
	return fmt.Sprintf("%s (since %s)", n.Fault, first.UTC().Format(time.RFC3339))
}

// TasksOn counts the wanted tasks that are assigned to the given node and have not exited.
func TasksOn(w *world.World, id api.NodeID) (count int) {
	for _, j := range w.Jobs {
		for i := range w.Wanted(j) {
			if a := w.Slots(j.Slot(i)); a != nil && a.Owner() == id && !a.State.Final() {
				count++
			}
		}
	}
	return count
}

// Disk returns the API representation of the node's disk usage, or nil if the node is not alive or does not report it.
func Disk(n *world.Node) *api.Disk {
	if !n.Alive || n.DiskSize == 0 && n.Shortage == "" {
		return nil
	}
	return &api.Disk{Size: n.DiskSize, Free: n.DiskFree, Full: n.Shortage != ""}
}

// MatchesNodeExactly reports whether the user's query equals the node's name, id or short id.
func MatchesNodeExactly(query string, id api.NodeID, name string) bool {
	return query == name || query == string(id) || query == id.Short()
}

// MatchesNode reports whether the user's query matches the node exactly or is a prefix of its id. The query may include or omit the leading
// characters that all node ids share.
func MatchesNode(query string, id api.NodeID, name string) bool {
	const sharedLen = 8
	if MatchesNodeExactly(query, id, name) {
		return true
	}
	if len(id) <= sharedLen || query == "" {
		return false
	}
	return len(query) >= sharedLen && strings.HasPrefix(string(id), query) || strings.HasPrefix(string(id[sharedLen:]), query)
}

// SnapWarning returns the warning, with advice, for a node whose Docker was installed from snap.
func SnapWarning(node string) string {
	return "node " + node + " uses Docker from snap, which cannot start containers with no-new-privileges " +
		"or access the agent's files, so tasks fail there. " +
		"Install Docker from docker.com or your distribution's packages instead, and restart the agent. " +
		"Back up your data first: removing the snap deletes its volumes and images"
}
