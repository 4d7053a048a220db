package jobview

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// An offer is the part of a node's bid that competed for one task. A bid has a score for the first task that the node would get, another
// for the second, and so on.
type offer struct {
	bid       api.SheetBid
	wonBefore int  // how many earlier tasks of the auction the node had got
	preempts  bool // the node would stop other tasks
	hasScore  bool
	score     float64
	terms     []api.Term // empty if the record does not have them
	notes     []string
	standing  bidding.Standing
}

// offersFor returns the offer of each node for the task: the winner's first, and then in the order of the auction. If task is -1 or had no
// award, these are the first offers, in the order of the record.
func offersFor(s api.Sheet, task int) []offer {
	at := decidingAward(s, task)
	standings := bidding.RecordedStandings(s, awardsCountedAt(s, at))
	offers := make([]offer, len(s.Bids))
	for i, b := range s.Bids {
		switch {
		case at >= 0:
			offers[i] = offerAt(b, s.Awards[:at], s.Awards[at])
		case len(b.Scores) == 0 && len(b.Preemptions) > 0:
			offers[i] = preemptingOffer(b, 0)
		default:
			offers[i] = plainOffer(b, 0)
		}
		offers[i].standing = standings[b.Node]
	}
	if at < 0 {
		return offers
	}

	award := s.Awards[at]
	rank := func(o offer) int {
		switch {
		case o.bid.Node == award.Node:
			return 0
		case o.bid.Node == award.RunnerUp:
			return 1
		case o.hasScore:
			return 2
		}
		return 3
	}
	slices.SortStableFunc(offers, func(a, b offer) int {
		return cmp.Or(rank(a)-rank(b), a.standing.Compare(b.standing), cmp.Compare(b.score, a.score))
	})
	return offers
}

// awardsCountedAt returns the awards of other tasks that counted when the award with that index was decided.
func awardsCountedAt(s api.Sheet, at int) []api.SheetRow {
	if at < 0 {
		return nil
	}

	// A later award of a task replaces the earlier one.
	latest := map[int]api.SheetRow{}
	for _, a := range s.Awards[:at] {
		latest[a.Slot] = a
	}
	delete(latest, s.Awards[at].Slot)
	return slices.Collect(maps.Values(latest))
}

// standingNotes returns the remarks on what ranks an offer before its score, as far as its terms do not show that.
func (o offer) standingNotes() (notes []string) {
	if !o.hasScore {
		return nil
	}
	if o.standing.NoNetwork {
		notes = append(notes, "no task network")
	}
	if o.standing.GroupCopy {
		notes = append(notes, "has a volume copy of the --apart group")
	}
	if o.standing.Interrupts {
		notes = append(notes, "would cut open requests")
	}
	if o.standing.Shortfall > 0 && !o.preempts && !o.bid.StopFirst {
		notes = append(notes, fmt.Sprintf("%s short of memory", o.standing.Shortfall))
	}
	if tasks := max(o.standing.ZoneTasks, o.standing.LabelTasks); o.bid.Zone != "" && tasks > 0 || o.standing.LabelTasks > 0 {
		notes = append(notes, fmt.Sprintf("%s in zone %q", output.Count(tasks, "task"), o.bid.Zone))
	}
	return notes
}

// decidingAward returns the index of the task's last award, or -1.
func decidingAward(s api.Sheet, task int) int {
	for i, a := range slices.Backward(s.Awards) {
		if a.Slot == task {
			return i
		}
	}
	return -1
}

// offerAt returns what was left of b for an award, after the earlier ones.
func offerAt(b api.SheetBid, earlier []api.SheetRow, award api.SheetRow) offer {
	var wonBefore, used int
	for _, a := range earlier {
		if a.Node != b.Node || a.Outcome == "refused" {
			continue
		}
		wonBefore++
		if a.Preempts == award.Preempts {
			used++
		}
	}

	// The award has the scores that really counted, for two nodes. They differ after a refusal, and for an offer to stop the old task.
	score, isInAward := award.Score, b.Node == award.Node
	if b.Node == award.RunnerUp {
		score, isInAward = award.RunnerUpScore, true
	}

	o := plainOffer(b, used)
	if award.Preempts {
		o = preemptingOffer(b, used)
	} else if i := slices.Index(b.Scores, score); isInAward && o.score != score && i >= 0 {
		o = plainOffer(b, i)
	}
	if isInAward {
		o.hasScore = true
		o.score = score
	}

	o.wonBefore = wonBefore
	if wonBefore > 0 {
		o.notes = append(o.notes, fmt.Sprintf("after winning %s", output.Count(wonBefore, "other task")))
	}
	if b.Node == award.RunnerUp && award.Outranked == "" && award.RunnerUpScore == award.Score {
		o.notes = append(o.notes, "equal scores are ordered at random")
	}
	if len(o.terms) > 0 && mean(o.terms) > o.score+0.001 {
		o.notes = append(o.notes, fmt.Sprintf("lowered from %.3f: a later task never scores higher, and a node may have filled up", mean(o.terms)))
	}
	return o
}

// plainOffer returns the offer of b for one more task after n, without preemption.
func plainOffer(b api.SheetBid, n int) offer {
	o := offer{bid: b}
	if n >= len(b.Scores) {
		return o
	}

	o.hasScore = true
	o.score = b.Scores[n]
	if n == 0 {
		o.terms = b.Terms
	} else if n <= len(b.LaterTerms) && len(b.LaterTerms[n-1]) == len(b.Terms) {
		for i, t := range b.Terms {
			o.terms = append(o.terms, api.Term{Name: t.Name, Weight: t.Weight, Value: b.LaterTerms[n-1][i]})
		}
	}
	return o
}

// preemptingOffer returns the offer of b to stop tasks for one more task after n.
func preemptingOffer(b api.SheetBid, n int) offer {
	if n >= len(b.Preemptions) {
		return offer{bid: b}
	}

	p := b.Preemptions[n]
	note := "in place of tasks that are stopping"
	if p.Stops != "" {
		note = fmt.Sprintf("in place of %s (priority %d)", p.Stops, p.Priority)
	}
	return offer{bid: b, preempts: true, hasScore: true, score: p.Score, terms: p.Terms, notes: []string{note}}
}

// mean returns the weighted mean of terms.
func mean(terms []api.Term) float64 {
	var sum, weight float64
	for _, t := range terms {
		sum += t.Value * t.Weight
		weight += t.Weight
	}
	if weight == 0 {
		return 0
	}
	return sum / weight
}
