package world

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// This file says which volumes only a backup can bring back, and how a user begins with that.

// IsGone reports whether the nodes with the primary and the replicas of the named volume have all left, or were removed.
func (w *World) IsGone(name string) bool {
	primary := w.PrimaryOf(name)
	return primary != nil && !primary.Awaited() && !w.isOnMember(primary) && !w.memberHasReplica(name)
}

// CanRemake reports whether the primary of the named volume may make it anew once its engine has lost it. One with options may only
// lack its disk.
func (w *World) CanRemake(name string) bool {
	primary := w.PrimaryOf(name)
	return primary != nil && len(primary.Options) == 0 && !w.memberHasReplica(name)
}

func (w *World) isOnMember(v *record.Volume) bool {
	return slices.ContainsFunc(w.NodesWith(v), func(id api.NodeID) bool {
		n := w.Node(id)
		return n.Up() || n.IsMember()
	})
}

func (w *World) memberHasReplica(name string) bool {
	return slices.ContainsFunc(w.Volumes(name), func(v *record.Volume) bool { return v.Replica && w.isOnMember(v) })
}

// AdviseBackup says how a user gets the lost volume of that name on a node, to fill it from a backup.
func (w *World) AdviseBackup(name, node string) *reason.Reason {
	return reason.New(reason.FromBackup, strings.Join(w.Index.JobsMounting(name), " "), name, node)
}

// AdviseNotCreated says what a user can do who cannot create the named volume on this node, since its primary is another one.
func (w *World) AdviseNotCreated(name string) *reason.Reason {
	primary := w.PrimaryOf(name)
	switch {
	case primary == nil || w.IsReachable(primary):
		return reason.New(reason.ListVolumes)
	case w.memberHasReplica(name):
		return reason.New(reason.ReplicaRemains)
	case w.IsGone(name):
		return reason.New(reason.OldInTheWay, w.NameOf(w.Self), name)
	}
	return reason.New(reason.RemoveFirst, w.NameOf(w.NodeOfVolume(primary)))
}
