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
		report.Warnf("cannot check what is replaced when the volumes of %s move: %v", node.Name, err)
		return
	}
	Evacuation(report, all, node.ID)
}

// Evacuation says where snapshots are kept, and warns of the old data that may be replaced, and of the host
// directories that become outdated, when a node drains or leaves. All is the list of volumes.
func Evacuation(report output.Reporter, all []api.VolumeCopy, node api.NodeID) {
	for _, v := range all {
		if !warnings.MovesOff(v, node) {
			continue
		}

		if slices.ContainsFunc(Named(all, v.Name), func(other api.VolumeCopy) bool { return other.Copy }) {
			report.Notef("If volume %s moves to a node with a copy, its earlier snapshots are kept. To find them: orch volume ls --deleted", v.Name)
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
