package policy

import (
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
	if primary == nil || primary.AwaitsRestore() {
		return false
	}
	return !r.isOnMember(primary) && !r.memberHasCopy(name)
}

// CanRecreate reports whether the named volume may be recreated on its primary node after the engine has lost it. It
// may not if a member still has a copy, or if the volume has driver options, in which case its disk may just be
// unmounted.
func (r RecoveryRules) CanRecreate(name string) bool {
	primary := r.facts.PrimaryOf(name)
	return primary != nil && len(primary.Options) == 0 && !r.memberHasCopy(name)
}

// isOnMember reports whether the volume is stored on a node that is up or still belongs to the cluster.
func (r RecoveryRules) isOnMember(volume *record.Volume) bool {
	return slices.ContainsFunc(r.facts.NodesWithVolume(volume), func(id api.NodeID) bool {
		node := r.facts.Node(id)
		return node.Up() || node.IsMember()
	})
}

// memberHasCopy reports whether a node that still belongs to the cluster has a copy of the named volume.
func (r RecoveryRules) memberHasCopy(name string) bool {
	return slices.ContainsFunc(r.volumeRecords(name), func(volume *record.Volume) bool { return volume.Copy && r.isOnMember(volume) })
}

// AdviseBackup tells a user how to recreate a lost volume on the node and fill it from a backup.
func (r RecoveryRules) AdviseBackup(name, node string) *reason.Reason {
	return reason.New(reason.FromBackup, strings.Join(r.index.JobsMounting(name), " "), name, node)
}

// AdviseNotCreated tells a user what to do when the named volume cannot be created on this node because another node is
// its primary.
func (r RecoveryRules) AdviseNotCreated(name string) *reason.Reason {
	primary := r.facts.PrimaryOf(name)
	if primary == nil || r.facts.IsReachable(primary) {
		return reason.New(reason.ListVolumes)
	}

	// The primary is unreachable. The advice depends on what remains of the data.
	if r.memberHasCopy(name) {
		return reason.New(reason.CopyRemains)
	}
	if r.IsGone(name) {
		return reason.New(reason.BlockedByOldData, r.facts.NameOf(r.self), name)
	}
	primaryNode := r.facts.NodeOfVolume(primary)
	return reason.New(reason.RemoveFirst, r.facts.NameOf(primaryNode))
}

// Awaited describes the data that a slot is still waiting for after the cluster was restored from a backup, see
// [record.FormerNode].
type Awaited struct {
	Volumes              []*record.Volume
	Dirs                 []string   // paths on the node
	Anonymous            []string   // the paths in the container at which the task had unnamed volumes
	FormerNodeName       string     // the name of the node that had Dirs and Anonymous
	NodeWithOtherVolumes api.NodeID // a node with volumes of the slot that are not awaited anymore, or ""
}

// Awaited returns the volumes and directories that the slot is still waiting for after the cluster was restored from a
// backup. It returns nil if there are none.
func (r RecoveryRules) Awaited(job *record.Job, key record.SlotKey) *Awaited {
	if job == nil {
		return nil
	}

	var awaited Awaited
	for _, name := range job.Spec.BindingVolumes(key.Slot) {
		primary := r.facts.PrimaryOf(name)
		if primary == nil {
			continue
		}
		if primary.AwaitsRestore() {
			awaited.Volumes = append(awaited.Volumes, primary)
		} else {
			awaited.NodeWithOtherVolumes = r.facts.NodeOfVolume(primary)
		}
	}

	// The slot's pin records its directories and anonymous volumes.
	pin := r.facts.ActivePin(job, key)
	if pin.AwaitsRestore() {
		awaited.FormerNodeName = pin.NodeName
		awaited.Anonymous = pin.AnonymousOf(&job.Spec)
		awaited.Dirs = dataPathsAmong(job, pin.Sources)
		return &awaited
	}

	if len(awaited.Volumes) == 0 {
		return nil
	}
	return &awaited
}

// WhyWaitsForData explains which data the slot is waiting for after a cluster restore, how to provide that data, and how to
// start without it. It returns nil if the slot is not waiting.
func (r RecoveryRules) WhyWaitsForData(job *record.Job, key record.SlotKey) *reason.Reason {
	awaited := r.Awaited(job, key)
	if awaited == nil {
		return nil
	}

	// The suggested commands use a placeholder, unless some node already has the slot's other volumes.
	node := "NODE"
	if awaited.NodeWithOtherVolumes != "" {
		node = r.facts.NameOf(awaited.NodeWithOtherVolumes)
	}

	var why *reason.Reason
	for _, volume := range awaited.Volumes {
		why = reason.Combine(why, reason.New(reason.AwaitsVolume, volume.Key.Name, volume.NodeName))
	}
	if len(awaited.Volumes) > 0 {
		why = reason.Combine(why, r.AdviseCopy(key))
	}
	if len(awaited.Dirs) > 0 {
		paths := reason.List(awaited.Dirs)
		why = reason.Combine(why, reason.New(reason.AwaitsDirectories, paths, awaited.FormerNodeName, key, node))
	}
	if len(awaited.Anonymous) > 0 {
		paths := reason.List(awaited.Anonymous)
		example := awaited.Anonymous[0]
		why = reason.Combine(why, reason.New(reason.AwaitsAnonymous, paths, awaited.FormerNodeName, key.Job, example))
	}

	return reason.Combine(why, reason.New(reason.HintStartWithAnyData, key, node))
}
