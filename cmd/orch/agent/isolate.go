package agent

import (
	"context"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// readyCheckEvery is the pause between two checks of whether a node that starts is ready.
const readyCheckEvery = 100 * time.Millisecond

// isOpenByChoice reports whether an operator has opened the node's cluster.
func (n *node) isOpenByChoice() bool {
	setting := n.Setting()
	return setting.IsChosen() && !setting.Isolated
}

// describeNetworks returns the banner's text about isolation, or "" if the node does not know the setting.
func (n *node) describeNetworks() string {
	switch setting := n.Setting(); {
	case setting.Isolated:
		return "isolated"
	case setting.IsLimited():
		return "not isolated, so limited to one project; for details, run: orch network ls"
	case setting.IsChosen():
		return "open"
	}
	return ""
}

// filterNote returns a note for the user if the node has joined an isolated cluster and cannot filter, or "". The node must be ready.
func (n *node) filterNote() string {
	if !n.IsIsolated() {
		return ""
	}
	obstacle := n.PredictFilter()
	if obstacle == nil {
		return ""
	}
	return fmt.Sprintf("this node will run no containers, because the cluster is isolated and the node cannot filter traffic (%v): %s",
		obstacle, reason.TryFilterOrOpen)
}

// warnOfIsolation waits until the node is ready, and warns if its cluster's setting conflicts with the agent's flag or its host. It
// returns early if ctx ends.
func (a *agent) warnOfIsolation(ctx context.Context, n *node) {
	for n.Ready(ctx) != nil {
		if !timing.Sleep(ctx, readyCheckEvery) {
			return
		}
	}

	if n.to.open && !n.isOpenByChoice() {
		a.Log.Warn("--isolate=false is ignored for an existing cluster; to open it, run: orch network open")
	}
	if note := n.filterNote(); note != "" {
		a.Log.Warn(note)
	}
}
