package alerts

import (
	"slices"

	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// NodeAlarms returns the alarms about the given node that every node can derive from gossip.
func NodeAlarms(w *world.World, n *world.Node) (out []Alarm) {
	add := func(cause Cause, why *reason.Reason) {
		if why != nil {
			out = append(out, Alarm{Cause: cause, Node: n.ID, Since: w.Now, Detail: why.String(), Event: why.String()})
		}
	}
	add(CauseClone, cloneAlarm(w, n))
	add(CauseTableLost, lossAlarm(w, n))
	add(CauseDisk, diskAlarm(w, n))

	if n.Alive && n.Snap {
		add(CauseSnap, reason.FromText(status.SnapWarning(w.NameOf(n.ID))))
	}

	for name, since := range n.LostDrivers {
		driver := reason.Cut(name, 64)
		out = append(out, Alarm{
			Cause: CauseDriver, Node: n.ID, Subject: driver, Since: since,
			Event: "driver " + driver + " is unavailable; its tasks will move after " + world.DriverGrace.String(),
		})
	}
	return out
}

// cloneAlarm returns a warning, with advice, if other agents are running with the node's identity. Otherwise it returns nil.
func cloneAlarm(w *world.World, n *world.Node) *reason.Reason {
	if n.ID == w.Self && w.NotReady.Is(reason.IsClone) {
		return w.NotReady
	}

	var all []string
	for _, m := range w.Clones {
		switch {
		case m.ID != string(n.ID):
			// This is a clone of a different node.
		case m.Standing == members.Rival:
			all = append(all, reason.New(reason.HasRival, m.GossipAddr(), w.NameOf(n.ID), reason.New(reason.RemoteCloneSteps)).String())
		default:
			all = append(all, reason.New(reason.HasClone, m.GossipAddr(), w.NameOf(n.ID), reason.New(reason.RemoteCloneSteps)).String())
		}
	}

	if len(all) == 0 {
		return nil
	}
	return reason.FromText(reason.Join(slices.Compact(all)...))
}

// lossAlarm returns a warning, with advice, if the node has lost its stored cluster state. Otherwise it returns nil. The details of the
// loss are known only for the local node.
func lossAlarm(w *world.World, n *world.Node) *reason.Reason {
	loss := w.Loss
	switch {
	case n.ID != w.Self && n.Alive && n.TableLost:
		return reason.New(reason.OtherTableLost, w.NameOf(n.ID))
	case n.ID != w.Self || loss == nil:
		return nil
	case loss.Damaged != "":
		return reason.New(reason.TableLost, w.NodeName, reason.New(reason.TableDamaged, loss.Damaged), loss.Dir)
	default:
		return reason.New(reason.TableLost, w.NodeName, reason.New(reason.TableMissing), loss.Dir)
	}
}

// diskAlarm returns a warning, with advice, if the node is alive and its disk is full. Otherwise it returns nil.
func diskAlarm(w *world.World, n *world.Node) *reason.Reason {
	if !n.Alive || n.Shortage == "" {
		return nil
	}

	detail := reason.New(reason.DiskFreeBytes, n.DiskFree, n.DiskSize)
	switch n.Shortage {
	case world.NoInodes:
		detail = reason.New(reason.DiskNoInodes)
	case world.Unwritten:
		detail = reason.New(reason.DiskUnwritten)
	}
	return reason.New(reason.DiskFull, w.NameOf(n.ID), detail)
}
