package policy

import (
	"cmp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// This file identifies volumes that can only be recovered from a backup, and tells users how to start the recovery.

// IsGone reports whether the nodes with the primary and the copies of the named volume have all left, or were removed.
func (r RecoveryRules) IsGone(name string) bool {
	primary := r.facts.PrimaryOf(name)
	return primary != nil && !primary.Awaited() && !r.isOnMember(primary) && !r.memberHasReplica(name)
}

// CanRecreate reports whether the named volume may be recreated on its primary node after the engine has lost it. It may not if a member
// still has a copy, or if the volume has driver options, in which case its disk may just be unmounted.
func (r RecoveryRules) CanRecreate(name string) bool {
	primary := r.facts.PrimaryOf(name)
	return primary != nil && len(primary.Options) == 0 && !r.memberHasReplica(name)
}

// isOnMember reports whether the volume is stored on a node that is up or still belongs to the cluster.
func (r RecoveryRules) isOnMember(v *record.Volume) bool {
	return slices.ContainsFunc(r.facts.NodesWith(v), func(id api.NodeID) bool {
		n := r.facts.Node(id)
		return n.Up() || n.IsMember()
	})
}

// memberHasReplica reports whether a node that still belongs to the cluster has a copy of the named volume.
func (r RecoveryRules) memberHasReplica(name string) bool {
	return slices.ContainsFunc(r.volumeRecords(name), func(v *record.Volume) bool { return v.Replica && r.isOnMember(v) })
}

// AdviseBackup tells a user how to recreate a lost volume on the node and fill it from a backup.
func (r RecoveryRules) AdviseBackup(name, node string) *reason.Reason {
	return reason.New(reason.FromBackup, strings.Join(r.index.JobsMounting(name), " "), name, node)
}

// AdviseNotCreated tells a user what to do when the named volume cannot be created on this node because another node is its primary.
func (r RecoveryRules) AdviseNotCreated(name string) *reason.Reason {
	primary := r.facts.PrimaryOf(name)
	switch {
	case primary == nil || r.facts.IsReachable(primary):
		return reason.New(reason.ListVolumes)
	case r.memberHasReplica(name):
		return reason.New(reason.ReplicaRemains)
	case r.IsGone(name):
		return reason.New(reason.BlockedByOldData, r.facts.NameOf(r.self), name)
	}
	return reason.New(reason.RemoveFirst, r.facts.NameOf(r.facts.NodeOfVolume(primary)))
}

// Awaited describes the data that a slot is still waiting for after the cluster was restored from a backup, see [record.FormerNode].
type Awaited struct {
	Volumes   []*record.Volume
	Dirs      []string   // paths on the node
	Anonymous []string   // the paths in the container at which the task had unnamed volumes
	On        string     // the name of the node that had Dirs and Anonymous
	Rest      api.NodeID // a node with volumes of the slot that are not awaited anymore, or ""
}

// Awaited returns the volumes and directories that the slot is still waiting for after the cluster was restored from a backup. It returns
// nil if there are none.
func (r RecoveryRules) Awaited(j *record.Job, k record.SlotKey) *Awaited {
	if j == nil {
		return nil
	}

	var awaited Awaited
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if primary := r.facts.PrimaryOf(name); primary.Awaited() {
			awaited.Volumes = append(awaited.Volumes, primary)
		} else if primary != nil {
			awaited.Rest = r.facts.NodeOfVolume(primary)
		}
	}

	pin := r.facts.Pin(j, k)
	if pin.Awaited() {
		awaited.On, awaited.Anonymous = pin.NodeName, pin.AnonymousOf(&j.Spec)
		awaited.Dirs = slices.DeleteFunc(j.Spec.Data(), func(path string) bool { return !slices.Contains(pin.Sources, path) })
	} else if len(awaited.Volumes) == 0 {
		return nil
	}
	return &awaited
}

// WhyAwaits explains which data the slot is waiting for after a cluster restore, how to provide that data, and how to start without it. It
// returns nil if the slot is not waiting.
func (r RecoveryRules) WhyAwaits(j *record.Job, k record.SlotKey) (why *reason.Reason) {
	awaited := r.Awaited(j, k)
	if awaited == nil {
		return nil
	}

	appendReason := func(next *reason.Reason) {
		if why != nil && next != nil {
			next = reason.New(reason.JoinedBySemicolon, why, next)
		}
		why = cmp.Or(next, why)
	}

	// The suggested commands use a placeholder, unless some node already has the slot's other volumes.
	node := "NODE"
	if awaited.Rest != "" {
		node = r.facts.NameOf(awaited.Rest)
	}

	for _, v := range awaited.Volumes {
		appendReason(reason.New(reason.AwaitsVolume, v.Key.Name, v.NodeName))
	}
	if len(awaited.Volumes) > 0 {
		appendReason(r.AdviseReplica(k))
	}
	if len(awaited.Dirs) > 0 {
		appendReason(reason.New(reason.AwaitsDirectories, reason.List(awaited.Dirs), awaited.On, k, node))
	}

	if len(awaited.Anonymous) > 0 {
		appendReason(reason.New(reason.AwaitsAnonymous, reason.List(awaited.Anonymous), awaited.On, k.Job, awaited.Anonymous[0]))
	}

	appendReason(reason.New(reason.HintStartWithAnyData, k, node))
	return why
}
