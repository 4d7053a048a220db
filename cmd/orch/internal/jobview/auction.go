package jobview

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

// NotAskedLabel begins the last of [AuctionLines] if the auction has left out some nodes.
const NotAskedLabel = "not asked: "

// AuctionLines formats an auction record as lines of text: a headline, a table of bids, and the awards. Task is the index of the task to
// explain, or -1 for all tasks of the auction. The table is fitted to width, as by [output.Table.Fit].
func AuctionLines(s api.Sheet, task, width int) []string {
	const scale = "score = weighted mean, each term 0..1"
	headline := fmt.Sprintf("auction %s by %s, %s, asked %d of %d, %s ms (call %s, award %s)",
		s.ID, cmp.Or(s.AuctioneerName, s.Auctioneer.Short()), output.Count(len(s.Slots), "task"), len(s.Bids), s.Known,
		output.Number(s.TotalMS), output.Number(s.CallMS), output.Number(s.AwardMS))
	lines := []string{headline + "      " + scale}
	if width > 0 && output.TextWidth(lines[0]) > width {
		lines = []string{headline, scale}
	}

	offers := offersFor(s, task)
	lines = append(lines, bids(s, task, offers).Fit(width)...)
	lines = append(lines, awards(s, task)...)
	var not []string
	for _, n := range s.NotAsked {
		not = append(not, cmp.Or(n.NodeName, n.Node.Short())+" "+api.NodeStatus(n.Reason).Word())
	}
	if len(not) > 0 {
		lines = append(lines, NotAskedLabel+strings.Join(not, ", "))
	}
	return lines
}

// termsOf returns one of each term that occurs in the offers, in their order.
func termsOf(offers []offer) (terms []api.Term) {
	for _, o := range offers {
		for _, t := range o.terms {
			if !slices.ContainsFunc(terms, func(known api.Term) bool { return known.Name == t.Name }) {
				terms = append(terms, t)
			}
		}
	}
	return terms
}

// bids returns the table of bids, with a row for each node that was asked and a column for each term of the score.
func bids(s api.Sheet, task int, offers []offer) *output.Table {
	terms := termsOf(offers)
	t := &output.Table{Header: []string{"NODE", "RESULT", "SCORE"}}
	for _, term := range terms {
		name := strings.ToUpper(term.Name)
		if term.Weight != 1 {
			name += "×" + strconv.FormatFloat(term.Weight, 'g', -1, 64)
		}
		t.Header = append(t.Header, name)
	}
	t.Header = append(t.Header, "NOTE")

	for place, o := range offers {
		score := "-"
		if o.hasScore {
			score = fmt.Sprintf("%.3f", o.score)
		}

		row := []string{cmp.Or(o.bid.NodeName, o.bid.Node.Short()), resultText(s, task, o, place), score}
		for _, term := range terms {
			value := "-"
			if i := slices.IndexFunc(o.terms, func(t api.Term) bool { return t.Name == term.Name }); i >= 0 {
				value = fmt.Sprintf("%.2f", o.terms[i].Value)
			}
			row = append(row, value)
		}
		t.Add(append(row, noteText(o))...)
	}
	return t
}

// resultText returns the outcome of the offer at that place of the table, such as "won", "refused" or "2nd".
func resultText(s api.Sheet, task int, o offer, place int) string {
	won := 0
	failed := ""
	for _, a := range s.Awards {
		switch {
		case a.Node != o.bid.Node, task >= 0 && a.Slot != task:
		case a.Outcome == "accepted":
			won++
		case failed == "":
			failed = a.Outcome + " the award"
		}
	}

	switch {
	case won > 1:
		return fmt.Sprintf("won %d", won)
	case won == 1:
		return "won"
	case failed != "":
		return failed
	case o.hasScore:
		return ordinal(place + 1)
	case o.wonBefore > 0:
		return "no offer left"
	}
	return "refused"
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

// noteText returns the remarks on an offer: the notes of its terms, and why the node refused or limited its bid.
func noteText(o offer) string {
	notes := append(o.standingNotes(), o.notes...)
	for _, t := range o.terms {
		if t.Note != "" {
			notes = append(notes, t.Note)
		}
	}

	b := o.bid
	if b.StopFirst {
		notes = append(notes, "would first stop the old task")
	}
	if b.Refusal != nil && !o.preempts {
		why := b.Refusal.Reason + RetryText(*b.Refusal)
		if len(b.Scores) > 0 {
			why = fmt.Sprintf("no more than %d: %s", len(b.Scores), why)
		}
		notes = append(notes, why)
	}
	return strings.Join(notes, "; ")
}

// meanings says what each term of a score measures.
var meanings = map[string]string{
	"fit":      "free share of CPU or memory, whichever is lower, minus actual use (with --pack: the used share)",
	"balance":  "how evenly CPU and memory are reserved",
	"siblings": "1 / (1 + tasks of this job on the node)",
	"zone":     "1 in the zone with the fewest tasks of this job",
	"image":    "1 if the node has the image",
	"start":    "1 if no other tasks are starting there",
	"failures": "1 / (1 + recent failures of this job there)",
	"volumes":  "the share of the job's volumes that the node has",
	"gpus":     "GPUs / (GPUs + tasks that use them)",
}

// AuctionLegend returns the lines that explain the terms in the table of [AuctionLines].
func AuctionLegend(s api.Sheet, task int) (lines []string) {
	for _, t := range termsOf(offersFor(s, task)) {
		if meaning := meanings[t.Name]; meaning != "" {
			lines = append(lines, fmt.Sprintf("  %-9s %s", strings.ToUpper(t.Name), meaning))
		}
	}
	if len(lines) == 0 || !s.Apart && s.SpreadOver == "" {
		return lines
	}

	order := []string{"volumes", "task network"}
	if s.SpreadOver != "" {
		order = append(order, "fewest tasks per "+s.SpreadOver)
	}
	order = append(order, "enough memory")
	if s.Apart {
		order = append(order, "fewest tasks of this job on the node", "fewest in the zone")
	}
	lines = append(lines, fmt.Sprintf("  %-9s ranked by %s, and then by score", "RESULT", strings.Join(order, ", ")))
	return lines
}

// RetryText returns a suffix for the reason of a refusal that says how long it holds, such as " (until capacity is available)". It
// returns "" if r does not say.
func RetryText(r api.Refusal) string {
	switch {
	case r.Retry == "capacity":
		return " (until capacity is available)"
	case r.Retry == "after" && r.After > 0:
		return " (can be retried after " + r.After.String() + ")"
	}
	return ""
}

// awards returns a line for each award of the task, or of all tasks if task is -1, with its node and outcome. It returns none for a
// single accepted award of one task that the scores have decided, since the table of bids shows that.
func awards(s api.Sheet, task int) []string {
	list := slices.DeleteFunc(slices.Clone(s.Awards), func(a api.SheetRow) bool { return task >= 0 && a.Slot != task })
	if task >= 0 && len(list) == 1 && list[0].Outcome == "accepted" && wonByScore(list[0]) {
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

func wonByScore(a api.SheetRow) bool { return a.Outranked == "" && a.RunnerUpScore <= a.Score }
