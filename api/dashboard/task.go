package dashboard

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"github.com/exitae337/orchestergo/api"
)

// taskView shows one task, and the auction that placed it or, if it has no node, the last one that tried to.
type taskView struct {
	taskRow
	Alerts    alertList
	Last      *lastLines // nil unless it fails
	Uses      uses
	Project   string
	MayRead   bool // its logs
	MayChange bool
	MayRun    bool // commands in it
	Auction   *auction
	Expired   string // why there is no auction to show
}

// An auction is the record of an auction, prepared to show how it went for one task.
type auction struct {
	api.Sheet
	Back  int // how many auctions for the task came after it
	Terms []string
	Rows  []bidRow
}

// Earlier is the number of the auction before this one.
func (a auction) Earlier() int { return a.Back + 1 }

// A bidRow is the bid of a node.
type bidRow struct {
	api.SheetBid
	Result string
	Won    bool
	Score  string
	Terms  []*api.Term // in the order of auction.Terms; nil where the bid has none
	Notes  []string
}

func (p *Page) task(ctx context.Context, q request) (view, error) {
	id := q.Get("task")
	if _, err := api.ParseTaskID(id); err != nil {
		return view{}, err
	}
	story, err := fetch(ctx, p.service.Explain, id)
	if err != nil {
		return view{}, err
	}
	if len(story.Tasks) != 1 {
		return view{}, api.Errorf(api.TaskNotFound, "task %.80q not found", id)
	}
	nodes, err := p.service.Nodes(ctx)
	if err != nil {
		return view{}, err
	}
	alerts := q.alerts.byJob()[story.Job.Name]
	who := viewerOf(ctx)
	t := taskView{taskRow: newTaskRow(story.Tasks[0], alerts), Project: story.Job.Project(),
		MayRead: who.mayRead(story.Job), MayChange: who.Has(story.Job), MayRun: who.mayRun(story.Job)}
	t.Alerts = alerts.where(func(a api.Alert) bool { return a.Task == t.Task.ID })
	t.noteSilence(nodes)
	t.FailoverAt = failoverTime(story.Job, t.Task, nodes, p.lazyVolumes(ctx))
	t.Links = taskPorts(t.Task, nodes)
	var asking sync.WaitGroup
	if t.failing() {
		asking.Go(func() { t.Last = p.lastLines(ctx, story.Job, story.Tasks[0]) })
	}
	if t.Task.State == api.Running {
		asking.Go(func() { t.Uses = p.uses(ctx, api.StatsFilter{Names: []string{t.Task.ID}}) })
	}
	back, _ := strconv.Atoi(q.Get("n")) // without a number, it is the last auction
	sheet, err := p.service.Auction(ctx, id, max(0, back))
	if err != nil {
		t.Expired = err.Error()
	} else {
		t.Auction = newAuction(redacted(ctx, sheet), t.Task.Index)
		t.Auction.Back = max(0, back)
	}
	asking.Wait()
	t.Use = t.Uses.of[t.Task.Attempt]
	return view{Title: id, Tab: "jobs", Name: "task.html", Data: t}, nil
}

// newAuction puts the node that won the task first, then the other bids, and the refusals last.
func newAuction(s api.Sheet, slot int) *auction {
	a := &auction{Sheet: s}
	for _, b := range s.Bids {
		for _, t := range b.Terms {
			if !slices.Contains(a.Terms, t.Name) {
				a.Terms = append(a.Terms, t.Name)
			}
		}
	}
	for i, b := range s.Bids {
		row := bidRow{SheetBid: b, Result: "bid", Score: "–"}
		if len(b.Scores) > 0 {
			row.Score = fmt.Sprintf("%.3f", b.Scores[0])
		}
		if len(b.Scores) == 0 {
			row.Result = "refused"
		}
		for _, award := range s.Awards {
			switch {
			case award.Node != b.Node || award.Slot != slot:
			case award.Outcome == "accepted":
				row.Won = true
				row.Result = "won"
				row.Score = fmt.Sprintf("%.3f", award.Score)
			default:
				row.Result = award.Outcome + " the award"
				row.Notes = append(row.Notes, award.Reason)
			}
		}
		for _, name := range a.Terms {
			at := slices.IndexFunc(b.Terms, func(t api.Term) bool { return t.Name == name })
			if at < 0 {
				row.Terms = append(row.Terms, nil)
				continue
			}
			row.Terms = append(row.Terms, &s.Bids[i].Terms[at])
			if note := b.Terms[at].Note; note != "" {
				row.Notes = append(row.Notes, note)
			}
		}
		switch {
		case b.Refusal == nil:
		case len(b.Scores) > 0: // the refusal is about any further task
			row.Notes = append(row.Notes, fmt.Sprintf("at most %s: %s", count(len(b.Scores), "task"), b.Refusal.Reason))
		default:
			row.Notes = append(row.Notes, b.Refusal.Reason)
		}
		a.Rows = append(a.Rows, row)
	}
	slices.SortStableFunc(a.Rows, func(x, y bidRow) int {
		switch {
		case x.Won == y.Won:
			return 0
		case x.Won:
			return -1
		}
		return 1
	})
	return a
}
