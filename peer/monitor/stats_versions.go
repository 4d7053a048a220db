package monitor

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/rpc"
)

// versionsWait is how long nodes have to send their counts. A deploy waits for them, and must not wait for a node that has just died.
const versionsWait = time.Second

// versionStats returns the sums of all nodes' counts for the jobs that f selects, sorted by job and version.
func (m *Monitor) versionStats(ctx context.Context, w *world.World, f api.StatsFilter, req rpc.StatsRequest) (sums []api.VersionStats) {
	ctx, cancel := context.WithTimeout(ctx, versionsWait)
	defer cancel()

	list := func(resp rpc.VersionStatsResponse) []api.VersionStats { return resp.Versions }
	for _, v := range m.state.ListFromAll(ctx, rpc.VersionStats, req, list) {
		j := w.Job(v.Job)
		if j == nil || !selects(f, api.TaskStats{Job: v.Job, Project: j.Spec.Project()}) {
			continue
		}

		at, found := slices.BinarySearchFunc(sums, v, func(a, b api.VersionStats) int {
			return cmp.Or(cmp.Compare(a.Job, b.Job), cmp.Compare(a.TemplateHash, b.TemplateHash))
		})
		if !found {
			sums = slices.Insert(sums, at, v)
			continue
		}
		sums[at].Total += v.Total
		sums[at].Errors += v.Errors
		sums[at].Recent += v.Recent
	}
	return sums
}

func (m *Monitor) serveVersionStats(
	_ context.Context, req rpc.StatsRequest, send func(rpc.VersionStatsResponse) error,
) (last rpc.VersionStatsResponse, _ error) {
	all := slices.DeleteFunc(m.network.VersionStats(), func(v api.VersionStats) bool {
		return len(req.Jobs) > 0 && !slices.Contains(req.Jobs, v.Job)
	})
	for some := range slices.Chunk(all, statsPerFrame) {
		if err := send(rpc.VersionStatsResponse{Versions: some}); err != nil {
			return last, err
		}
	}
	return last, nil
}
