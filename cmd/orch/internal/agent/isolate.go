package agent

import (
	"context"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// isolate acts on --isolate, before the API of n takes jobs. A cluster counts as new while it has had no job and no other member, so that
// a start which has failed here can be repeated. Any other cluster stays as it is, since nobody has seen what would be cut.
func (a *agent) isolate(ctx context.Context, n *node) error {
	if !a.Isolate || n.IsIsolated() {
		return nil
	}
	if len(n.to.seeds) > 0 || n.Unbound() != nil {
		a.Log.Warn("--isolate is ignored for an existing cluster; to check its isolation, run: orch network ls; to isolate it, run: orch network isolate")
		return nil //nolint:nilerr // Unbound only says why the cluster is not new
	}
	err := n.AwaitReady(ctx, time.Minute)
	if err == nil {
		_, err = n.SetIsolation(ctx, api.Isolation{Isolated: new(true)})
	}
	if err != nil {
		return fmt.Errorf("--isolate: %w", err)
	}
	return nil
}
