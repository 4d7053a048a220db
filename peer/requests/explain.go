package requests

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/peer/state/events"
)

// Limits of what is explained at once.
const (
	maxStories        = 100  // tasks
	maxAuctionRecords = 16   // auctions whose records are fetched
	maxGroups         = 50   // reasons of refusals
	maxWholeRecord    = 2000 // slots and awards of an auction record that still fits into a frame
	maxAuctionsListed = 100  // auctions of one slot in one response
)

// Explain tells why tasks are where they are, see api.Service. If the nodes that have the auction records do not respond in time, it
// leaves out the bids. The table alone says which node has a task, since when and why.
func (rq *Requests) Explain(ctx context.Context, name string) (api.Explanation, error) {
	e := api.Explanation{Tasks: []api.TaskStory{}, Refusals: []api.RefusalGroup{}}
	var tasks []api.Task
	id, err := api.ParseTaskID(name)
	if api.ValidJobName(name) {
		id.Job = name
		tasks, err = rq.Tasks(ctx, api.TaskFilter{Job: name})
	} else if err == nil {
		tasks = make([]api.Task, 1)
		tasks[0], err = rq.Task(ctx, name)
	}
	if err != nil {
		return e, err
	}
	e.Job, err = rq.Job(ctx, id.Job)
	if err != nil {
		return e, err
	}
	e.Service = rq.parts.Network.ServiceOf(ctx, id.Job)
	rq.parts.Network.ExplainIsolation(ctx, &e)
	if id.Job == name {
		e.Autoscaling = rq.parts.Monitor.ExplainScaling(ctx, name)
	}
	slices.SortStableFunc(tasks, func(a, b api.Task) int {
		if state.TaskWaits(a) == state.TaskWaits(b) {
			return 0
		} else if state.TaskWaits(a) {
			return -1
		}
		return 1
	})
	n := min(len(tasks), maxStories)
	tasks, e.Omitted = tasks[:n], len(tasks)-n
	sheets := rq.auctionRecordsOf(ctx, tasks)
	slices.SortStableFunc(tasks, func(a, b api.Task) int { return cmp.Compare(a.Index, b.Index) })
	e.Refusals = refusalGroups(tasks, sheets)
	rq.state.Read(func(c *core.Core) {
		w := c.World(time.Now())
		for _, t := range tasks {
			e.Tasks = append(e.Tasks, taskStory(w, rq.state.Tracker(c), t, sheets[t.Auction]))
		}
	})
	return e, nil
}

// taskStory returns what the table and the tracker say about a task, and how its node won it. The auction record may be nil.
func taskStory(w *world.World, tracker *events.Tracker, t api.Task, sheet *api.Sheet) api.TaskStory {
	k := record.SlotKey{Job: t.Job, Incarnation: t.Life, Slot: t.Index}
	s := api.TaskStory{Task: t, History: tracker.Attempts(w, k, t.State == api.Lost)}
	a, j := w.AssignmentOf(k), w.Job(t.Job)
	switch {
	case state.TaskWaits(t) && j != nil && w.Condition(j, k) != world.WillNotRun:
		s.Because = w.WhyUnserved(j, a).String()
	case a != nil:
		s.Because = a.AuctionReason
	}
	if j != nil && t.State == api.Running {
		s.Because = reason.Join(s.Because, status.WhyFailedOver(w, j, k).String())
	}
	if sheet == nil || t.Node == "" {
		return s
	}
	for _, row := range sheet.Awards {
		if row.Slot == t.Index && row.Epoch == t.Epoch && row.Node == t.Node && row.Outcome == "accepted" {
			s.Award = &row
		}
	}
	return s
}

// auctionRecordsOf fetches the records of the tasks' auctions by id, at most maxAuctionRecords of them. It leaves out those that do not
// come in time.
func (rq *Requests) auctionRecordsOf(ctx context.Context, tasks []api.Task) map[string]*api.Sheet {
	ctx, cancel := context.WithTimeout(ctx, rpc.Timeout)
	defer cancel()
	out := map[string]*api.Sheet{}
	var mu sync.Mutex // guards out
	var asking sync.WaitGroup
	asked := map[string]bool{}
	for _, t := range tasks {
		if t.Auction == "" || asked[t.Auction] || len(asked) == maxAuctionRecords {
			continue
		}
		asked[t.Auction] = true
		asking.Go(func() {
			sheet, err := rq.lastAuctionRecord(ctx, t)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				out[t.Auction] = &sheet
			}
		})
	}
	asking.Wait()
	return out
}

// refusalGroups returns why waiting tasks have no node. Nodes and tasks with the same reason form a
// group.
func refusalGroups(tasks []api.Task, sheets map[string]*api.Sheet) []api.RefusalGroup {
	waiting := map[string][]int{} // by auction
	var order []string
	for _, t := range tasks {
		if state.TaskWaits(t) && sheets[t.Auction] != nil {
			if waiting[t.Auction] == nil {
				order = append(order, t.Auction)
			}
			waiting[t.Auction] = append(waiting[t.Auction], t.Index)
		}
	}
	out := []api.RefusalGroup{}
	add := func(g api.RefusalGroup, node string) {
		at := slices.IndexFunc(out, func(o api.RefusalGroup) bool {
			return o.Asked == g.Asked && o.Reason == g.Reason && slices.Equal(o.Slots, g.Slots)
		})
		if at < 0 && len(out) < maxGroups {
			at, out = len(out), append(out, g)
		}
		if at >= 0 {
			out[at].Nodes = append(out[at].Nodes, node)
		}
	}
	for _, id := range order {
		slots := waiting[id]
		for _, b := range sheets[id].Bids {
			if r := b.Refusal; r != nil {
				add(api.RefusalGroup{Slots: slots, Asked: true, Code: r.Code, Reason: r.Reason, Retry: r.Retry, After: r.After},
					cmp.Or(b.NodeName, b.Node.Short()))
			}
		}
		for _, n := range sheets[id].NotAsked {
			add(api.RefusalGroup{Slots: slots, Code: n.Code, Reason: n.Reason}, cmp.Or(n.NodeName, n.Node.Short()))
		}
	}
	return out
}

// Auction returns the record of a task's auction, or of an earlier one of its slot, see api.Service.
func (rq *Requests) Auction(ctx context.Context, id string, back int) (api.Sheet, error) {
	t, err := rq.Task(ctx, id)
	if err != nil {
		return api.Sheet{}, err
	}
	if back > 0 {
		return rq.earlierAuctionRecord(ctx, t, back)
	}
	if t.Auction == "" {
		return api.Sheet{}, api.Errorf(api.AuctionExpired, "task %s has not been auctioned yet", id)
	}
	return rq.lastAuctionRecord(ctx, t)
}

// lastAuctionRecord returns the record of the auction that t names. The auctioneer of the last attempt has it or, if no node took the
// slot, the job's coordinator.
func (rq *Requests) lastAuctionRecord(ctx context.Context, t api.Task) (api.Sheet, error) {
	k := record.SlotKey{Job: t.Job, Incarnation: t.Life, Slot: t.Index}
	w, keeper := rq.state.View(), rq.state.ID
	if a := w.AssignmentOf(k); a != nil && a.AuctionID == t.Auction {
		keeper = a.Auctioneer
	} else if first := w.Coordinator(w.Job(t.Job)); first != "" && status.AuctionID(w, k) != t.Auction {
		keeper = first
	}
	sheet, err := rq.fetchAuctionRecord(ctx, keeper, t.Auction, t.Index)
	if api.CodeOf(err) == api.NodeUnreachable {
		err = api.Errorf(api.AuctionExpired,
			"the record of auction %s is unavailable because its auctioneer, node %s, is unreachable", t.Auction, w.NameOf(keeper))
	}
	return sheet, err
}

// fetchAuctionRecord asks the node that held an auction for its record, which has at least the given slot.
func (rq *Requests) fetchAuctionRecord(ctx context.Context, auctioneer api.NodeID, id string, slot int) (api.Sheet, error) {
	resp, err := rpc.AuctionRecord.Call(ctx, rq.state.RPC, auctioneer, rpc.AuctionRequest{ID: id, Slot: slot})
	sheet := orZero(resp.Record)
	if err == nil && sheet.ID == "" {
		err = api.Errorf(api.AuctionExpired, "the record of auction %s is no longer available", id)
	}
	return sheet, err
}

// serveAuctionRecord returns the record of an auction that this node has held. If that is too large for a frame, the response has only
// the slot of the request.
func (rq *Requests) serveAuctionRecord(_ context.Context, req rpc.AuctionRequest) (rpc.AuctionResponse, error) {
	s, ok := rq.parts.Auctioneer.Records().Get(req.ID)
	if !ok {
		return rpc.AuctionResponse{}, api.Errorf(api.AuctionExpired, "node %s no longer has the record of auction %s", rq.cfg.Name, req.ID)
	}
	if len(s.Slots)+len(s.Awards) > maxWholeRecord {
		s = bidding.RecordForSlot(s, req.Slot)
	}
	return rpc.AuctionResponse{Record: &s}, nil
}

// serveAuctions lists the auctions of a slot whose records this node has.
func (rq *Requests) serveAuctions(_ context.Context, req rpc.SlotRequest) (resp rpc.AuctionsResponse, _ error) {
	for _, s := range rq.parts.Auctioneer.Records().Of(req.Job, req.Incarnation, req.Slot) {
		if len(resp.Auctions) < maxAuctionsListed {
			resp.Auctions = append(resp.Auctions, rpc.AuctionRef{ID: s.ID, At: s.StartedAt, Node: rq.state.ID})
		}
	}
	return resp, nil
}

// earlierAuctionRecord returns the record of an earlier auction of t's slot. It counts back from the last auction, and only counts
// those whose records live nodes still have.
func (rq *Requests) earlierAuctionRecord(ctx context.Context, t api.Task, back int) (api.Sheet, error) {
	req := rpc.SlotRequest{Job: t.Job, Incarnation: t.Life, Slot: t.Index}
	all := rq.state.ListFromAll(ctx, rpc.Auctions, req, func(resp rpc.AuctionsResponse) []rpc.AuctionRef { return resp.Auctions })
	slices.SortFunc(all, func(a, b rpc.AuctionRef) int { return cmp.Or(b.At.Compare(a.At), cmp.Compare(a.ID, b.ID)) })
	// If the record of the last auction is gone, last is -1, since all others are earlier.
	last := slices.IndexFunc(all, func(h rpc.AuctionRef) bool { return h.ID == t.Auction })
	if last+back >= len(all) {
		return api.Sheet{}, api.Errorf(api.AuctionExpired, "no live node has the auction record of task %s (%d before the latest)", t.ID,
			back)
	}
	h := all[last+back]
	return rq.fetchAuctionRecord(ctx, h.Node, h.ID, t.Index)
}
