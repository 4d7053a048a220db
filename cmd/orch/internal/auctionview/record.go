// Package auctionview formats the record of an auction for orch explain: which nodes were asked, what each bid, and which won.
package auctionview

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// maxAwards is the largest number of awards that are listed one by one.
const maxAwards = 30

// Lines formats an auction record as lines of text: a headline, a table of bids, and the awards. Task is the index of the task to
// explain, or -1 for all tasks of the auction.
func Lines(s api.Sheet, task int) []string {
	lines := []string{fmt.Sprintf("auction %s by %s, %s, asked %d of %d, %s ms (call %s, award %s)      score = weighted mean, each term 0..1",
		s.ID, cmp.Or(s.AuctioneerName, s.Auctioneer.Short()), output.Count(len(s.Slots), "task"), len(s.Bids), s.Known,
		output.Number(s.TotalMS), output.Number(s.CallMS), output.Number(s.AwardMS))}
	s.Bids = winnerFirst(s, task)
	lines = append(lines, bids(s, task).Lines()...)
	lines = append(lines, awards(s, task)...)
	var not []string
	for _, n := range s.NotAsked {
		not = append(not, cmp.Or(n.NodeName, n.Node.Short())+" "+n.Reason)
	}
	if len(not) > 0 {
		lines = append(lines, "not asked: "+strings.Join(not, ", "))
	}
	return lines
}

// winnerFirst returns the bids with that of the node which won the task in front. If an
// auction places several tasks, that need not be the best bid.
func winnerFirst(s api.Sheet, task int) []api.SheetBid {
	for _, a := range s.Awards {
		i := slices.IndexFunc(s.Bids, func(b api.SheetBid) bool { return b.Node == a.Node })
		if a.Slot == task && a.Outcome == "accepted" && i >= 0 {
			return slices.Concat(s.Bids[i:i+1], s.Bids[:i], s.Bids[i+1:])
		}
	}
	return s.Bids
}

// bids returns the table of bids, with a row for each node that was asked and a column for each term of the score.
func bids(s api.Sheet, task int) *output.Table {
	var terms []api.Term // all that occur, in the order of the bids
	for _, b := range s.Bids {
		for _, t := range b.Terms {
			if !slices.ContainsFunc(terms, func(o api.Term) bool { return o.Name == t.Name }) {
				terms = append(terms, t)
			}
		}
	}
	t := &output.Table{Header: []string{"NODE", "RESULT", "SCORE"}}
	for _, term := range terms {
		name := strings.ToUpper(term.Name)
		if term.Weight != 1 {
			name += "×" + strconv.FormatFloat(term.Weight, 'g', -1, 64)
		}
		t.Header = append(t.Header, name)
	}
	t.Header = append(t.Header, "NOTE")
	for place, b := range s.Bids {
		result, score := result(s, task, place)
		row := []string{cmp.Or(b.NodeName, b.Node.Short()), result, score}
		for _, term := range terms {
			value := "-"
			if i := slices.IndexFunc(b.Terms, func(o api.Term) bool { return o.Name == term.Name }); i >= 0 {
				value = fmt.Sprintf("%.2f", b.Terms[i].Value)
			}
			row = append(row, value)
		}
		t.Add(append(row, note(b))...)
	}
	return t
}

// result returns the outcome of s.Bids[place], such as "won", "refused" or "2nd", and its score. If the node won exactly one task,
// the score is that of the award, and otherwise that of its first bid.
func result(s api.Sheet, task, place int) (result, score string) {
	b := s.Bids[place]
	won := 0
	var others []int // tasks that it won besides the one that is asked about
	for _, a := range s.Awards {
		accepted := a.Outcome == "accepted"
		switch {
		case a.Node != b.Node:
		case task >= 0 && a.Slot != task:
			if accepted {
				others = append(others, a.Slot)
			}
		case accepted:
			won++
			score = fmt.Sprintf("%.3f", a.Score)
		case result == "":
			result = a.Outcome + " the award"
		}
	}
	switch {
	case won > 1:
		result = fmt.Sprintf("won %d", won)
	case won == 1:
		result = "won"
	case result == "" && len(b.Scores) == 0:
		result = "refused"
	case result == "" && len(others) > 1:
		result = fmt.Sprintf("won %d others", len(others))
	case result == "" && len(others) == 1:
		result = "won " + api.TaskID{Job: s.Job, Index: others[0]}.Slot()
	case result == "":
		result = ordinal(place + 1)
	}
	switch {
	case len(b.Scores) == 0:
		score = "-"
	case won != 1:
		score = fmt.Sprintf("%.3f", b.Scores[0])
	}
	return result, score
}

// ordinal formats n as "1st", "2nd" or "23rd".
func ordinal(n int) string {
	suffix := "th"
	if n%100 < 11 || n%100 > 13 {
		switch n % 10 {
		case 1:
			suffix = "st"
		case 2:
			suffix = "nd"
		case 3:
			suffix = "rd"
		}
	}
	return strconv.Itoa(n) + suffix
}

// note returns the remarks on a bid: the notes of its terms, and why the node refused or limited it.
func note(b api.SheetBid) string {
	var notes []string
	for _, t := range b.Terms {
		if t.Note != "" {
			notes = append(notes, t.Note)
		}
	}
	if b.StopFirst {
		notes = append(notes, "would first stop the old task")
	}
	if b.Refusal != nil {
		why := b.Refusal.Reason + Retry(*b.Refusal)
		if len(b.Scores) > 0 {
			why = fmt.Sprintf("no more than %d: %s", len(b.Scores), why)
		}
		notes = append(notes, why)
	}
	return strings.Join(notes, "; ")
}

// Retry returns a suffix for the reason of a refusal that says how long it holds, such as " (until room is made)". It returns "" if
// r does not say.
func Retry(r api.Refusal) string {
	switch {
	case r.Retry == "capacity":
		return " (until room is made)"
	case r.Retry == "after" && r.After > 0:
		return " (for " + r.After.String() + ")"
	}
	return ""
}

// awards returns a line for each award of the task, or of all tasks if task is -1, with its node and outcome. It returns none for a
// single accepted award of one task, since the table of bids shows that.
func awards(s api.Sheet, task int) []string {
	list := slices.DeleteFunc(slices.Clone(s.Awards), func(a api.SheetRow) bool { return task >= 0 && a.Slot != task })
	if task >= 0 && len(list) == 1 && list[0].Outcome == "accepted" {
		return nil
	}
	var lines []string
	for i, a := range list {
		if i == maxAwards {
			return append(lines, fmt.Sprintf("… and %s", output.Count(len(list)-i, "further award")))
		}
		line := fmt.Sprintf("award %s to %s %s", api.TaskID{Job: s.Job, Index: a.Slot, Epoch: a.Epoch},
			cmp.Or(a.NodeName, a.Node.Short()), a.Win())
		line += ": " + a.Outcome + " after " + output.Number(a.TookMS) + " ms"
		if a.Reason != "" {
			line += ", " + a.Reason
		}
		lines = append(lines, line)
	}
	return lines
}
