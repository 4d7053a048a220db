package requests

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
)

// readLogOf calls each with the lines of one attempt that a node has, and with nil for each heartbeat. The node searches for o.Grep itself.
func (ls *LogServer) readLogOf(ctx context.Context, node api.NodeID, t logTask, o api.LogOptions, each func(*api.LogLine) error) error {
	op := rpc.Logs
	if o.Grep != "" {
		op = rpc.GrepLogs
	}

	req := rpc.LogsRequest{Job: t.id.Job, Incarnation: t.incarnation, Slot: t.id.Index, Epoch: t.id.Epoch, Options: o}
	return op.Stream(ctx, ls.state.RPC, node, req, func(resp rpc.LogsResponse) error {
		if resp.Line == nil && resp.Last {
			return nil
		}
		return each(resp.Line)
	})
}
