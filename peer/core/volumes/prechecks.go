package volumes

import (
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// This file has the rules that a node applies right before it touches data. Some of their facts cost a call to the
// engine, so a rule may come with a function that says whether it needs them.

// WhyFormerRuns says how a cluster from which this one was restored still uses this node's engine, or returns nil.
// Agents has the data directories of its agents that run, and tasks its tasks that do.
func WhyFormerRuns(cluster string, agents, tasks []string) *reason.Reason {
	switch {
	case len(agents) > 0:
		return reason.New(reason.FormerAgent, agents[0])
	case len(tasks) > 0:
		return reason.New(reason.FormerRuns, reason.List(tasks), cluster)
	}
	return nil
}

// Use is what a node has found out about the use of some data by other clusters. The zero value is none.
type Use struct {
	Former  error          // why the former cluster may still use the engine, see [WhyFormerRuns]
	Theirs  *reason.Reason // see [Manager.WhyTheirs]
	Unknown error          // why Theirs could not be found out
}

// MayTouchData returns an error unless it is certain that no other cluster uses the data on the named node. While the
// former cluster uses the engine, all volumes and directories are still its own.
func MayTouchData(node string, use Use) error {
	switch {
	case use.Former != nil:
		return reason.New(reason.FormerHasData, node, use.Former).Err()
	case use.Unknown != nil:
		return fmt.Errorf("failed to ask Docker whether another cluster uses the data: %w", use.Unknown)
	case use.Theirs != nil:
		return use.Theirs.Err()
	}
	return nil
}

// WaitsForFormer reports whether a task with these mounts must not start while the former cluster uses the engine.
func WaitsForFormer(mounts []api.Volume) bool { return api.Job{Volumes: mounts}.Writes() }

// Exclusive returns those of the mounts whose data two clusters must not share: named volumes, and the directories of
// the node to which a task writes.
func Exclusive(mounts []api.Volume) []api.Volume {
	return slices.DeleteFunc(slices.Clone(mounts), func(v api.Volume) bool {
		writesToNode := v.OfNode() && !v.ReadOnly
		return !v.Named() && !writesToNode
	})
}

// Local is what the table says about the name of a volume on one node.
type Local struct {
	Name      string         // of the volume
	Node      string         // the name of the node
	Record    *record.Volume // see [Manager.OwnRecord]
	Restored  bool           // the cluster was restored from a backup
	TableLost bool           // the node has lost its table
}

// Revives reports whether an empty volume should be filled from the replica stored beside it, and whether a damaged replica is
// acceptable. This recovers a primary whose disk was rolled back to a time when it was a replica.
func (l Local) Revives() (whole, damaged bool) {
	r := l.Record
	if !r.IsOriginal() || r.WasLeft() {
		return false, false
	}
	return true, r.MayBeEmpty // a person has just chosen this node
}

// MayBeFormer reports whether data under the name would be those of the former cluster. Only then does
// [Local.MayReplace] need the contents.
func (l Local) MayBeFormer() bool { return l.Restored && (l.Record == nil || l.Record.Removed) }

// MayReplace returns an error if a migration would replace a volume or a replica that the former cluster has left.
func (l Local) MayReplace(has Contents) error {
	if l.MayBeFormer() && has != NoData {
		return reason.New(reason.FormerInTheWay, l.Name).Err()
	}
	return nil
}

// MayBeFound reports whether data under the name would be those of an earlier cluster. Only then does [Local.MayAdopt]
// need the writer. After the loss of its table, a node takes the volumes without a record for this cluster's.
func (l Local) MayBeFound() bool { return l.Record == nil && !l.TableLost }

// MayAdopt returns an error if the tasks of this cluster would be a second writer of the volume. Writer names a running
// container that may write to it, or is "". The former cluster and a silent engine are left to [MayTouchData], which
// follows and has more to say about them.
func (l Local) MayAdopt(use Use, writer string) error {
	switch {
	case use.Theirs != nil && use.Former == nil:
		return use.Theirs.Err()
	case l.MayBeFound() && writer != "":
		return reason.New(reason.FoundInUse, writer, l.Name, l.Node).Err()
	}
	return nil
}

// DataRecords returns the prefixes of the keys of the records that say where the data of a task are. The task must not
// write while a full disk lacks one of these, since after a restart its node would not know that it has the data.
func DataRecords(task runtime.Labels, mounts []api.Volume) []string {
	keys := []string{record.PinKey{Job: task.Job, Slot: task.Slot}.Record()}
	for _, v := range mounts {
		if v.Named() {
			keys = append(keys, record.VolumePrefix+v.Source+"/")
		}
	}
	return keys
}
