package notifications

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/record"
)

// merge returns what a receiver was told by the senders that have written the records all. The caller owns the result.
func merge(all []*record.Delivery) (out record.Delivery) {
	var ids []string // of the alerts, in the order in which they first appear
	versions := map[string][]record.Notice{}
	for i, d := range all {
		if i == 0 || d.WrittenAt.After(out.WrittenAt) {
			out.WrittenAt = d.WrittenAt
			out.Sender = d.Sender
			out.FailingSince = d.FailingSince
			out.Error = d.Error
		}
		out.SentAt = later(out.SentAt, d.SentAt)
		out.PausedUntil = later(out.PausedUntil, d.PausedUntil)

		for _, n := range d.Notices {
			id := n.Alert.ID
			if versions[id] == nil {
				ids = append(ids, id)
			}
			versions[id] = append(versions[id], n)
		}
	}

	if slices.ContainsFunc(all, func(d *record.Delivery) bool { return d.Error == "" }) { // the fault may be that of a sender's line
		out.FailingSince = time.Time{}
		out.Error = ""
	}

	for _, id := range ids {
		out.Notices = append(out.Notices, mergeNotice(versions[id], len(all)))
	}
	return out
}

// mergeNotice joins the versions of one notice. Senders counts all senders, also those that have no version of it.
//
// The result is open if any version is, and told if any is. Where the senders disagree, it is unsure what the receiver
// has heard last: a sender for which the alert is over may have announced its end.
func mergeNotice(versions []record.Notice, senders int) record.Notice {
	versions = withoutOutdated(versions)
	merged := slices.MaxFunc(versions, func(a, b record.Notice) int { return weight(a) - weight(b) })

	var open, told int
	for _, n := range versions {
		if n.Open {
			open++
		}
		if n.Told {
			told++
		}
		merged.Unsure = merged.Unsure || n.Unsure
		merged.Times = max(merged.Times, n.Times)
		merged.SaidAt = later(merged.SaidAt, n.SaidAt)
		merged.EndedAt = later(merged.EndedAt, n.EndedAt)
		merged.Relapses = max(merged.Relapses, n.Relapses)
		merged.Reminders = max(merged.Reminders, n.Reminders)
	}

	merged.Open = open > 0
	merged.Told = told > 0

	partlyOpen := merged.Open && open < len(versions)
	partlyTold := merged.Told && told < senders
	if partlyOpen || partlyTold {
		merged.Unsure = true
	}
	return merged
}

// withoutOutdated drops each version whose last notification another sender has already reported as resolved.
func withoutOutdated(versions []record.Notice) []record.Notice {
	return slices.DeleteFunc(slices.Clone(versions), func(n record.Notice) bool {
		endsIt := func(o record.Notice) bool { return settled(o) && o.SaidAt.Equal(n.SaidAt) }
		return n.Told && n.Times == 0 && slices.ContainsFunc(versions, endsIt)
	})
}

// weight says which version of a notice describes the alert best.
func weight(n record.Notice) int {
	switch {
	case settled(n):
		return 0
	case n.CutOff:
		return 1
	}
	return 2
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
