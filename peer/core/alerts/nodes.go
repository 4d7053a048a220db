package alerts

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Grace periods before an alarm becomes an alert. Normal operation also raises these alarms briefly, in the cases noted.
const (
	startGrace      = 5 * time.Minute  // an agent starts
	unreadableGrace = 10 * time.Minute // a job is changed during a rolling upgrade
	secretGrace     = time.Minute      // the members take a new secret one after the other
)

// nodeAlerts returns the alerts about nodes, in any order.
func nodeAlerts(in Input, away absences) []api.Alert {
	w := in.World
	out := slices.Concat(away.alerts(w), cutOffAlerts(in), narrowPathsAlert(in), versionsAlert(in), conflictAlerts(in))
	for _, n := range w.Nodes {
		if n.IsMember() {
			report := in.Reports[n.ID]
			alarms := NodeAlarms(w, n)
			out = append(out, slices.Concat(gossipAlerts(w, n, alarms), conditionAlerts(w, n, report), diskAlerts(w, n, alarms, report))...)
		}
	}
	return append(out, unconfirmed(in, out)...)
}

// nodeAlert builds an alert about the node. The caller fills in the message and the command. The parts are appended to the id to
// distinguish several alerts of one kind about the same node.
func nodeAlert(w *world.World, n *world.Node, kind api.AlertKind, parts ...string) api.Alert {
	name := w.NameOf(n.ID)
	return api.Alert{ID: ID(kind, append([]string{n.ID.Short()}, parts...)...), Kind: kind, About: "node " + name, Node: name}
}

// nodeArgument returns the command-line argument that identifies the node in a suggested command. This is the node's name, or its short id
// if the name is ambiguous or not usable as an argument.
func nodeArgument(w *world.World, n *world.Node) string {
	name := w.NameOf(n.ID)
	for _, other := range w.Nodes {
		if other.ID != n.ID && !other.Left && other.Name == name {
			return n.ID.Short()
		}
	}
	if !api.ValidNodeName(name) || name == "self" || strings.HasPrefix(name, "-") {
		return n.ID.Short()
	}
	return name
}

// gossipAlerts returns the alerts derived from what the node gossips about itself. Unlike reports, gossip is also available from nodes that
// run earlier releases.
func gossipAlerts(w *world.World, n *world.Node, alarms []Alarm) (out []api.Alert) {
	add := func(kind api.AlertKind, code reason.Code, facts ...any) *api.Alert {
		a := nodeAlert(w, n, kind)
		a.Message, a.Command = reason.New(code, append([]any{a.Node}, facts...)...).String(), reason.ShowNode+nodeArgument(w, n)
		out = append(out, a)
		return &out[len(out)-1]
	}

	for _, alarm := range alarms {
		kind := alarm.Cause.Names().Alert
		switch alarm.Cause {
		case CauseClone:
			add(kind, reason.KeyShared, twinsOf(w, n))
		case CauseSnap:
			add(kind, reason.DockerFromSnap)
		case CauseTableLost:
			add(kind, reason.TableGone)
		}
	}

	// The remaining checks apply only to live nodes.
	if !n.Alive {
		return out
	}

	if lost := slices.Sorted(maps.Keys(n.LostDrivers)); n.Fault != "" || len(lost) > 0 {
		fault := cmp.Or(n.Fault, strings.Join(lost, ", "))
		a := add(api.AlertEngineDown, driverFaultCode(fault), strings.TrimPrefix(fault, "docker: "))
		if len(lost) > 0 {
			a.Since = n.LostDrivers[lost[0]]
		}
	}

	if n.Up() && n.State == world.StateStarting && hasLasted(w, n.Since, startGrace) {
		add(api.AlertNodeNotReady, reason.StaysUnready).Since = n.Since
	}
	return out
}

// twinsOf returns the gossip addresses of the other agents that use the node's key.
func twinsOf(w *world.World, n *world.Node) (twins reason.List) {
	for _, m := range w.Clones {
		if m.ID == string(n.ID) {
			twins = append(twins, m.GossipAddr().String())
		}
	}
	return slices.Compact(twins)
}

// unconfirmed carries over the previous gossip-based alerts of members that are down or starting, since such a member cannot report that
// the fault is over. It skips the alerts that are already in the current list.
func unconfirmed(in Input, current []api.Alert) (out []api.Alert) {
	if len(in.Before) == 0 {
		return nil
	}

	for _, n := range in.World.Nodes {
		silent := !n.Alive || n.State == world.StateStarting
		if !n.IsMember() || !silent {
			continue
		}
		for _, a := range in.Before {
			if isGossipOf(n, a) && !slices.ContainsFunc(current, func(p api.Alert) bool { return p.ID == a.ID }) {
				out = append(out, a)
			}
		}
	}
	return out
}

// isGossipOf reports whether the alert is about the given node and is of a kind that can be derived from the node's gossip.
func isGossipOf(n *world.Node, a api.Alert) bool {
	switch a.Kind {
	case api.AlertEngineDown, api.AlertDockerSnap, api.AlertTableLost:
		return a.ID == ID(a.Kind, n.ID.Short())
	case api.AlertDiskLow:
		// The id ends with the name of the disk, so match the prefix.
		return strings.HasPrefix(a.ID, ID(a.Kind, n.ID.Short(), ""))
	}
	return false
}

// conditionAlerts converts the conditions reported by one node into alerts. It handles only the conditions that map directly to an alert
// about that node, and skips the rest.
func conditionAlerts(w *world.World, n *world.Node, conditions []Condition) (out []api.Alert) {
	for _, c := range conditions {
		a := nodeAlert(w, n, c.kind())
		var message *reason.Reason
		switch f := c.Fact.(type) {
		case WrongClock:
			message = reason.New(reason.ClockDiffers, a.Node, wholeMinutes(f.Off))
			a.Command = reason.SetClock
		case ClosedPort:
			j := w.Job(f.Job)
			if j == nil || j.Removed {
				continue
			}
			a = nodeAlert(w, n, a.Kind, strconv.Itoa(f.Port))
			a.Job, a.Project = f.Job, j.Spec.Project()
			message = reason.New(reason.PortNotOpen, a.Node, f.Job, f.Why)
			a.Command = reason.ShowService + f.Job
			if j.HasDomainPort(f.Port) {
				a.Command = reason.RunDomains
			}
		case FailedReload:
			message = reason.New(reason.ReloadFailed, a.Node)
			a.Command = reason.ShowAgentLog
		case UnfilteredJobs:
			message = reason.New(reason.NotIsolated, f.Jobs, a.Node)
			a.Command = reason.ShowTasksOn + nodeArgument(w, n)
		case UnlimitedMemory:
			message = reason.New(reason.MemoryUnlimited, a.Node, f.Jobs)
			a.Command = reason.ShowTasksOn + nodeArgument(w, n)
		case UnreadableJobs:
			if !hasLasted(w, c.Since, unreadableGrace) {
				continue
			}
			message = reason.New(reason.JobsTooNew, a.Node, f.Jobs)
			a.Command = reason.ShowNodes
		case OtherSecret:
			// Only the affected node raises this alert, because the others may have excluded it on purpose.
			if n.ID != w.Self || !hasLasted(w, c.Since, secretGrace) {
				continue
			}
			message = reason.New(reason.SecretDiffers, a.Node)
			a.Command = reason.ShowJoining
		case LowMemory:
			message = reason.New(reason.MemoryLow, a.Node, f.Free, f.Size, f.Users)
			a.Command = reason.ShowStatsOn + nodeArgument(w, n)
		case FullTable:
			message = reason.New(reason.TableRefuses, a.Node)
			a.Command = reason.ShowJobs
		case QuarantinedJobs:
			message = reason.New(reason.Quarantines, a.Node, f.Jobs)
			a.Command = reason.ShowAsideOn + nodeArgument(w, n)
		default:
			continue
		}

		a.Since, a.Message = c.Since, message.String()
		out = append(out, a)
	}
	return out
}

// JobsSetAside returns the condition that this node has quarantined the named jobs.
func JobsSetAside(jobs []string) Condition {
	return Condition{Fact: QuarantinedJobs{formatNames(jobs)}}
}

// formatNames formats names for a message. It sorts them, removes duplicates, and shows only the first few.
func formatNames(names []string) string {
	return reason.List(slices.Compact(slices.Sorted(slices.Values(names)))).String()
}

// driverFaultCode selects the message for a driver fault that a node has gossiped. The fault text starts with the driver's name.
func driverFaultCode(fault string) reason.Code {
	switch {
	case strings.HasPrefix(fault, "docker: "+reason.FilterFault):
		return reason.FilterDown
	case strings.HasPrefix(fault, "docker"):
		return reason.DockerDown
	}
	return reason.DriverDown
}
