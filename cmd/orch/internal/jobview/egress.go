package jobview

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/peer/core/warnings"
)

// egressTimeout is short, since a write waits for the request.
const egressTimeout = 3 * time.Second

// WatchEgress returns a function that says on stderr which jobs of an isolated cluster have gained or lost their egress since this
// call. It compares all jobs, since the mark of one job holds for its whole network. If a request fails, it prints nothing.
func WatchEgress(ctx context.Context, report output.Reporter, c console.Client) (finish func()) {
	read := func() api.NetworkList {
		ctx, cancel := context.WithTimeout(ctx, egressTimeout)
		defer cancel()
		list, _ := c.Networks(ctx) // an error must not fail the write
		return list
	}
	before := read()
	return func() {
		if !before.Isolated {
			return
		}
		for _, warning := range warnings.EgressChanges(before.Jobs, read().Jobs) {
			report.Warnf("%s", warning.Detail)
		}
	}
}
