package volumes

import (
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// This file contains the checks that a node makes right before it touches data. Some inputs require a call to the engine, so a check may
// have a companion function that reports whether the input is needed.

// WhyFormerClusterRuns returns a reason if the cluster from whose backup this one was restored still uses this node's engine, or nil. It
// takes the data directories of that cluster's running agents, and the names of its running tasks.
func WhyFormerClusterRuns(cluster string, agentDirs, tasks []string) *reason.Reason {
	switch {
	case len(agentDirs) > 0:
		return reason.New(reason.FormerClusterAgent, agentDirs[0])
	case len(tasks) > 0:
		return reason.New(reason.FormerClusterRuns, reason.List(tasks), cluster)
	}
	return nil
}

// ForeignUse describes whether other clusters use a volume or directory. The zero value means that none does.
type ForeignUse struct {
	FormerCluster error          // why the former cluster may still use the engine, see [WhyFormerClusterRuns]
	OtherCluster  *reason.Reason // see [Planner.WhyUsedByOtherCluster]
	LookupErr     error          // why OtherCluster could not be determined
}

// MayTouchData returns an error unless it is certain that no other cluster uses the data on the named node. After a restore, the former
// cluster owns all volumes and directories for as long as it uses the engine.
func MayTouchData(node string, use ForeignUse) error {
	switch {
	case use.FormerCluster != nil:
		return reason.New(reason.FormerHasData, node, use.FormerCluster).Err()
	case use.LookupErr != nil:
		return fmt.Errorf("failed to ask Docker whether another cluster uses the data: %w", use.LookupErr)
	case use.OtherCluster != nil:
		return use.OtherCluster.Err()
	}
	return nil
}

// WaitsForFormerCluster reports whether a task with these mounts must not start while the former cluster uses the engine.
func WaitsForFormerCluster(mounts []api.Volume) bool { return api.Job{Volumes: mounts}.Writes() }

// ExclusiveMounts returns the mounts that two clusters must not share: named volumes, and writable host directories.
func ExclusiveMounts(mounts []api.Volume) []api.Volume {
	return slices.DeleteFunc(slices.Clone(mounts), func(volume api.Volume) bool {
		writesToNode := volume.OfNode() && !volume.ReadOnly
		return !volume.Named() && !writesToNode
	})
}

// LocalVolume holds what the table knows about one volume name on one node.
type LocalVolume struct {
	Name      string         // of the volume
	Node      string         // the name of the node
	Record    *record.Volume // see [Planner.OwnRecord]
	Restored  bool           // the cluster was restored from a backup
	TableLost bool           // the node has lost its table
}

// ShouldFillFromCopy reports whether an empty volume should be filled from the copy stored beside it, and whether a damaged copy is
// acceptable. This recovers a primary whose disk was rolled back to a time when it was a copy.
func (l LocalVolume) ShouldFillFromCopy() (whole, damaged bool) {
	r := l.Record
	if !r.IsOriginal() || r.TasksMovedAway() {
		return false, false
	}
	return true, r.MayBeEmpty // a person has just chosen this node
}

// MayHoldFormerData reports whether any data under this volume name would belong to the cluster from whose backup this one was restored.
// [LocalVolume.MayReplace] needs the volume's contents only in that case.
func (l LocalVolume) MayHoldFormerData() bool {
	unrecorded := l.Record == nil || l.Record.Removed
	return l.Restored && unrecorded
}

// MayReplace returns an error if a migration would replace a volume or a copy that the former cluster has left.
func (l LocalVolume) MayReplace(contents Contents) error {
	if l.MayHoldFormerData() && contents != NoData {
		return reason.New(reason.BlockedByFormerData, l.Name).Err()
	}
	return nil
}

// MayHoldFoundData reports whether any data under this volume name would belong to an earlier cluster. [LocalVolume.MayAdopt] needs the
// writer only in that case. A node that has lost its table assumes that unrecorded volumes belong to this cluster.
func (l LocalVolume) MayHoldFoundData() bool { return l.Record == nil && !l.TableLost }

// MayAdopt returns an error if adopting the volume would give it a second writer. The writer argument names a running container that may
// write to the volume, or is "". An active former cluster and an unresponsive engine are left to [MayTouchData], which runs next and gives
// more detailed errors.
func (l LocalVolume) MayAdopt(use ForeignUse, writer string) error {
	switch {
	case use.OtherCluster != nil && use.FormerCluster == nil:
		return use.OtherCluster.Err()
	case l.MayHoldFoundData() && writer != "":
		return reason.New(reason.FoundInUse, writer, l.Name, l.Node).Err()
	}
	return nil
}

// DataRecords returns the key prefixes of the records that locate a task's data. The task must not write while a full disk prevents saving
// any of these records, because after a restart the node would not know that it has the data.
func DataRecords(task runtime.Labels, mounts []api.Volume) []string {
	keys := []string{record.PinKey{Job: task.Job, Slot: task.Slot}.TableKey()}
	for _, volume := range mounts {
		if volume.Named() {
			keys = append(keys, record.VolumePrefix+volume.Source+"/")
		}
	}
	return keys
}
