package requests

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/runtime"
)

// readLogOf calls each with the lines of one attempt that a node has, and with nil for each heartbeat. The node searches for o.Grep
// itself. If it does not know how, this node asks for all lines and searches them.
func (ls *LogServer) readLogOf(ctx context.Context, node api.NodeID, t logTask, o api.LogOptions, each func(*api.LogLine) error) error {
	read := func(op rpc.Op[rpc.LogsRequest, rpc.LogsResponse], o api.LogOptions, each func(*api.LogLine) error) error {
		req := rpc.LogsRequest{Job: t.id.Job, Incarnation: t.incarnation, Slot: t.id.Index, Epoch: t.id.Epoch, Options: o}
		return op.Stream(ctx, ls.state.RPC, node, req, func(resp rpc.LogsResponse) error {
			if resp.Line == nil && resp.Last {
				return nil
			}
			return each(resp.Line)
		})
	}
	if o.Grep == "" {
		return read(rpc.Logs, o, each)
	}
	err := read(rpc.GrepLogs, o, each)
	if api.CodeOf(err) != api.BadRequest {
		return err
	}
	return searchAll(func(o api.LogOptions, each func(*api.LogLine) error) error { return read(rpc.Logs, o, each) }, o, each)
}

// searchAll searches for o.Grep in the lines that read returns. To find the last o.Tail of them, it reads the log
// twice, and first only learns since when there are so many.
func searchAll(read func(api.LogOptions, func(*api.LogLine) error) error, o api.LogOptions, each func(*api.LogLine) error) error {
	find := func(o api.LogOptions, each func(*api.LogLine) error) error {
		search := runtime.NewLogSearch(o)
		o.Grep = ""
		return read(o, func(l *api.LogLine) error {
			if l == nil {
				return each(nil)
			}
			return search.Pass(*l, func(l api.LogLine) error { return each(&l) })
		})
	}
	if o.Tail <= 0 {
		return find(o, each)
	}
	past, tail := o, runtime.NewLogTail(o)
	past.Tail, past.Follow = -1, false
	err := find(past, func(l *api.LogLine) error {
		if l == nil {
			return each(nil)
		}
		tail.Add(l.Time)
		return nil
	})
	if err != nil {
		return err
	}
	return find(tail.Since(), each)
}
