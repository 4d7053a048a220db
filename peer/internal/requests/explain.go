package requests

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
)

// Limits of what is explained at once.
const (
	maxStories   = 100  // tasks
	maxSheets    = 16   // auctions whose sheets are asked for
	maxGroups    = 50   // reasons of refusals
	wholeSheet   = 2000 // slots and awards of a sheet that fits into a message
	sheetsListed = 100  // auctions of one slot in one answer
)

// Explain tells why tasks are where they are, see api.Service. If the nodes that have the sheets of
// the auctions do not answer in time, it leaves out the bids. The records alone say which node has
// a task, since when and why.
func (p *Requests) Explain(ctx context.Context, name string) (api.Explanation, error) {
	e := api.Explanation{Tasks: []api.TaskStory{}, Refusals: []api.RefusalGroup{}}
	var tasks []api.Task
	id, err := api.ParseTaskID(name)
	if api.ValidJobName(name) {
		id.Job = name
		tasks, err = p.Tasks(ctx, api.TaskFilter{Job: name})
	} else if err == nil {
		tasks = make([]api.Task, 1)
		tasks[0], err = p.Task(ctx, name)
	}
	if err != nil {
		return e, err
	}
	if e.Job, err = p.Job(ctx, id.Job); err != nil {
		return e, err
	}
	e.Service = p.serviceOf(ctx, id.Job)
	slices.SortStableFunc(tasks, func(a, b api.Task) int {
		if waits(a) == waits(b) {
			return 0
		} else if waits(a) {
			return -1
		}
		return 1
	})
	n := min(len(tasks), maxStories)
	tasks, e.Omitted = tasks[:n], len(tasks)-n
	sheets := p.sheetsOf(ctx, tasks)
	slices.SortStableFunc(tasks, func(a, b api.Task) int { return cmp.Compare(a.Index, b.Index) })
	e.Refusals = refusalGroups(tasks, sheets)
	p.Lock()
	defer p.Unlock()
	w := p.Core.World(time.Now())
	for _, t := range tasks {
		e.Tasks = append(e.Tasks, p.taskStory(w, t, sheets[t.Auction]))
	}
	return e, nil
}

// taskStory returns what the records say about a task, and how its node won it. Lock held.
func (p *Requests) taskStory(w *world.World, t api.Task, sheet *api.Sheet) api.TaskStory {
	k := record.SlotKey{Job: t.Job, Incarnation: t.Life, Slot: t.Index}
	s := api.TaskStory{Task: t, History: p.Attempts(w, k, t.State == api.Lost)}
	a, j := w.Slots(k), w.Job(t.Job)
	switch {
	case waits(t) && j != nil && w.Condition(j, k) != world.Spent:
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

// sheetsOf fetches the sheets of the tasks' auctions, at most maxSheets of them. It leaves out
// those that do not come in time.
func (p *Requests) sheetsOf(ctx context.Context, tasks []api.Task) map[string]*api.Sheet {
	ctx, cancel := context.WithTimeout(ctx, rpc.Wait)
	defer cancel()
	out := map[string]*api.Sheet{}
	var mu sync.Mutex // guards out
	var asking sync.WaitGroup
	asked := map[string]bool{}
	for _, t := range tasks {
		if t.Auction == "" || asked[t.Auction] || len(asked) == maxSheets {
			continue
		}
		asked[t.Auction] = true
		asking.Go(func() {
			sheet, err := p.lastSheet(ctx, t)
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
		if waits(t) && sheets[t.Auction] != nil {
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
				add(api.RefusalGroup{Slots: slots, Asked: true, Code: r.Code, Reason: r.Reason, Retry: r.Retry, After: r.After}, cmp.Or(b.NodeName, b.Node.Short()))
			}
		}
		for _, n := range sheets[id].NotAsked {
			add(api.RefusalGroup{Slots: slots, Code: n.Code, Reason: n.Reason}, cmp.Or(n.NodeName, n.Node.Short()))
		}
	}
	return out
}

// Auction returns the sheet of a task's auction, or of an earlier one of its slot, see api.Service.
func (p *Requests) Auction(ctx context.Context, id string, back int) (api.Sheet, error) {
	t, err := p.Task(ctx, id)
	if err != nil {
		return api.Sheet{}, err
	}
	if back > 0 {
		return p.earlierSheet(ctx, t, back)
	}
	if t.Auction == "" {
		return api.Sheet{}, api.Errorf(api.AuctionExpired, "task %s has not been auctioned yet", id)
	}
	return p.lastSheet(ctx, t)
}

// lastSheet returns the sheet of the auction that t names. The auctioneer of the last attempt has
// it or, if no node took the slot, the job's coordinator.
func (p *Requests) lastSheet(ctx context.Context, t api.Task) (api.Sheet, error) {
	k := record.SlotKey{Job: t.Job, Incarnation: t.Life, Slot: t.Index}
	w, keeper := p.World(), p.ID
	if a := w.Slots(k); a != nil && a.Auction == t.Auction {
		keeper = a.Auctioneer
	} else if first := w.Coordinator(w.Job(t.Job)); first != "" && status.AuctionID(w, k) != t.Auction {
		keeper = first
	}
	sheet, err := p.sheetAt(ctx, keeper, t.Auction, t.Index)
	if api.CodeOf(err) == api.NodeUnreachable {
		err = api.Errorf(api.AuctionExpired, "the sheet of auction %s is gone with node %s, which held it", t.Auction, w.NameOf(keeper))
	}
	return sheet, err
}

// sheetAt asks a node for a sheet.
func (p *Requests) sheetAt(ctx context.Context, keeper api.NodeID, id string, slot int) (api.Sheet, error) {
	sheet, err := oneFrom(ctx, p, keeper, rpc.Question{Op: "sheet", ID: id, Slot: slot}, func(a rpc.Answer) *api.Sheet { return a.Sheet })
	if err == nil && sheet.ID == "" {
		err = api.Errorf(api.AuctionExpired, "the sheet of auction %s is gone", id)
	}
	return sheet, err
}

// serveSheet answers with a sheet. If that is too large for a message, the answer has only the slot
// of the question.
func (p *Requests) serveSheet(q rpc.Question) rpc.Answer {
	s, ok := p.auctioneer.Sheets().Get(q.ID)
	if !ok {
		return rpc.Answer{Error: api.Errorf(api.AuctionExpired, "node %s no longer has the sheet of auction %s", p.Config.Name, q.ID)}
	}
	if len(s.Slots)+len(s.Awards) > wholeSheet {
		s = bidding.SheetForSlot(s, q.Slot)
	}
	return rpc.Answer{Sheet: &s}
}

// serveAuctions lists the auctions of a slot whose sheets this node has.
func (p *Requests) serveAuctions(q rpc.Question) rpc.Answer {
	var out []rpc.HeldAuction
	for _, s := range p.auctioneer.Sheets().Of(q.Job, q.Life, q.Slot) {
		if len(out) < sheetsListed {
			out = append(out, rpc.HeldAuction{ID: s.ID, At: s.StartedAt, Node: p.ID})
		}
	}
	return rpc.Answer{Auctions: out}
}

// earlierSheet returns the sheet of an earlier auction of t's slot. It counts back from the last
// auction, and only counts those whose sheets live nodes still have.
func (p *Requests) earlierSheet(ctx context.Context, t api.Task, back int) (api.Sheet, error) {
	all := listFromAll(ctx, p, rpc.Question{Op: "auctions", Job: t.Job, Life: t.Life, Slot: t.Index}, func(a rpc.Answer) []rpc.HeldAuction { return a.Auctions })
	slices.SortFunc(all, func(a, b rpc.HeldAuction) int { return cmp.Or(b.At.Compare(a.At), cmp.Compare(a.ID, b.ID)) })
	// If that sheet is gone, last is -1, since all others are earlier.
	last := slices.IndexFunc(all, func(h rpc.HeldAuction) bool { return h.ID == t.Auction })
	if last+back >= len(all) {
		return api.Sheet{}, api.Errorf(api.AuctionExpired, "no live node has the sheet of the auction of %s that was %d before the last", t.ID, back)
	}
	h := all[last+back]
	return p.sheetAt(ctx, h.Node, h.ID, t.Index)
}
