package notifications

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/record"
)

// merge combines the delivery records that different sender nodes wrote for one receiver into a single view of what the receiver has been
// told. The caller owns the result.
func merge(records []*record.Delivery) (out record.Delivery) {
	var ids []string // alert ids, in order of first appearance
	versions := map[string][]record.Notice{}
	for i, d := range records {
		// The most recently written record provides the sender and the error state.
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

	// The receiver counts as failing only if every sender failed. Otherwise the fault may be one sender's own network connection.
	if slices.ContainsFunc(records, func(d *record.Delivery) bool { return d.Error == "" }) {
		out.FailingSince = time.Time{}
		out.Error = ""
	}

	for _, id := range ids {
		out.Notices = append(out.Notices, mergeNotice(versions[id], len(records)))
	}
	return out
}

// mergeNotice combines the versions of one notice that different senders wrote. The sender count includes senders that have no version of
// the notice.
//
// The result is Open if any version is open, and Told if any version was announced. If the senders disagree, it is marked Unsure, because
// the receiver's last message is unknown: a sender that considers the alert resolved may have announced that.
func mergeNotice(versions []record.Notice, senderCount int) record.Notice {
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
	partlyTold := merged.Told && told < senderCount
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

// weight ranks the versions of a notice for merging. The version with the highest weight describes the alert best. A finished notice ranks
// lowest, followed by a notice from a node that was cut off.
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
