package preview

import (
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/peer/core/warnings"
)

// This file names what is deleted or left behind when the volumes of a node move away.

// drainCheckTimeout limits how long an unresponsive engine can delay the start of a drain.
const drainCheckTimeout = 10 * time.Second

// Drain prints the warnings of [Evacuation] for the named node. A failed query does not prevent the
// drain.
func Drain(ctx context.Context, report output.Reporter, c console.Client, name string) {
	ctx, cancel := context.WithTimeout(ctx, drainCheckTimeout)
	defer cancel()

	node, err := c.Node(ctx, name)
	if err != nil || node.Engine == "" {
		return // the drain itself reports an error, and a node without an engine has no volumes
	}
	all, err := c.Volumes(ctx)
	if err != nil {
		report.Warnf("cannot check which snapshots are deleted when the volumes of %s move: %v", node.Name, err)
		return
	}
	Evacuation(report, all, node.ID, func(volume string) Deletion { return PlanDeletion(ctx, c, volume) })
}

// Evacuation warns of the snapshots and old data that may be replaced, and of the host directories
// that become outdated, when a node drains or leaves. All is the list of volumes. The
// function plan asks the nodes about a volume, and is nil if they cannot be asked.
func Evacuation(report output.Reporter, all []api.VolumeCopy, node api.NodeID, plan func(volume string) Deletion) {
	for _, v := range all {
		if !warnings.MovesOff(v, node) {
			continue
		}

		copies := slices.DeleteFunc(Named(all, v.Name), func(other api.VolumeCopy) bool { return !other.Copy })
		switch {
		case len(copies) == 0:
		case plan != nil && plan(v.Name).keepsSnapshots(copies):
			report.Notef("If volume %s moves to a node with a copy, its earlier snapshots are kept, unless that node runs short of "+
				"disk space first. To find them: orch volume ls --deleted", v.Name)
		case len(copies) == 1:
			report.Warnf("all snapshots of volume %s are deleted if it moves to %s, which has its only copy, "+
				"unless that node can duplicate the copy", v.Name, copies[0].NodeName)
		default:
			report.Notef("If volume %s moves to a node with a copy, that copy's snapshots are deleted; other copies keep theirs", v.Name)
		}

		for _, old := range Named(all, v.Name) {
			if !old.Used && !old.Copy {
				report.Notef("If volume %s moves to %s, the old data there is replaced, and set aside unless it is an earlier state of the volume",
					v.Name, old.NodeName)
			}
		}

		if v.Directory != "" {
			report.Warnf("%s", warnings.StaleDirectory(v).Detail)
		}
	}
}
