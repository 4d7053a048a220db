package jobview

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// egressTimeout is short, since a write waits for the request.
const egressTimeout = 3 * time.Second

// WatchEgress returns a function that says on stderr which jobs of an isolated cluster have gained or lost their egress since this
// call. It compares all jobs, since the mark of one job holds for its whole network. If a request fails, it prints nothing.
func WatchEgress(ctx context.Context, report output.Reporter, c console.Client) (finish func()) {
	read := func() api.NetworkList {
		ctx, cancel := context.WithTimeout(ctx, egressTimeout)
		defer cancel()
		list, _ := console.AskNetworks(ctx, c, api.NetworkServer.Networks) // an error must not fail the write
		return list
	}
	before := read()
	return func() {
		if !before.Isolated {
			return
		}
		for _, line := range egressChanges(before, read()) {
			report.Warnf("%s", line)
		}
	}
}

// egressChanges returns a sentence for each job that has networks in both lists, and is internal in only one.
func egressChanges(before, after api.NetworkList) (lines []string) {
	for _, job := range slices.Sorted(maps.Keys(after.Jobs)) {
		was, now := before.Jobs[job], after.Jobs[job]
		networks := strings.Join(now.Networks, ", ")
		switch {
		case len(was.Networks) == 0, len(now.Networks) == 0, was.Internal == now.Internal:
		case now.Internal:
			lines = append(lines, fmt.Sprintf("job %s can no longer reach the LAN or the internet: all its networks (%s) are now internal", job, networks))
		default:
			lines = append(lines, job+" can now reach the LAN and the internet: it is no longer limited to internal networks")
		}
	}
	return lines
}
