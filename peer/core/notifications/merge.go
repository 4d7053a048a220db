package notifications

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/record"
)

// mergeDeliveries combines the records of all nodes that have called one webhook into a single view of what the webhook
// was told. The caller may modify the result.
func mergeDeliveries(records []*record.Delivery) record.Delivery {
	if len(records) == 0 {
		return record.Delivery{}
	}

	newest := slices.MaxFunc(records, func(a, b *record.Delivery) int { return a.WrittenAt.Compare(b.WrittenAt) })
	merged := record.Delivery{WrittenAt: newest.WrittenAt, Sender: newest.Sender, Notices: mergeNotices(records)}
	for _, delivery := range records {
		merged.SentAt = later(merged.SentAt, delivery.SentAt)
		merged.PausedUntil = later(merged.PausedUntil, delivery.PausedUntil)
	}

	// The receiver counts as failing only if every sender failed. Otherwise the fault may be one sender's own network connection.
	anySucceeded := slices.ContainsFunc(records, func(delivery *record.Delivery) bool { return delivery.Error == "" })
	if !anySucceeded {
		merged.FailingSince = newest.FailingSince
		merged.Error = newest.Error
	}
	return merged
}

// mergeNotices combines what several nodes have told one webhook. It returns one notice per alert, in order of first
// appearance.
func mergeNotices(records []*record.Delivery) (merged []record.Notice) {
	var ids []string
	versions := map[string][]record.Notice{}
	for _, delivery := range records {
		for _, notice := range delivery.Notices {
			id := notice.Alert.ID
			if versions[id] == nil {
				ids = append(ids, id)
			}
			versions[id] = append(versions[id], notice)
		}
	}

	for _, id := range ids {
		current := withoutOutdated(versions[id])
		merged = append(merged, mergeNotice(current, len(records)))
	}
	return merged
}

// mergeNotice combines what several nodes have told a webhook about one alert, for example during a partition. The sender
// count includes nodes that know nothing of the alert.
func mergeNotice(versions []record.Notice, senderCount int) record.Notice {
	// Start from the version that describes the alert best.
	merged := slices.MaxFunc(versions, func(a, b record.Notice) int { return mergePriority(a) - mergePriority(b) })
	for _, version := range versions {
		merged.Active = merged.Active || version.Active
		merged.ReportedActive = merged.ReportedActive || version.ReportedActive
		merged.ReportUncertain = merged.ReportUncertain || version.ReportUncertain
		merged.UnreportedCount = max(merged.UnreportedCount, version.UnreportedCount)
		merged.ReportedAt = later(merged.ReportedAt, version.ReportedAt)
		merged.EndedAt = later(merged.EndedAt, version.EndedAt)
		merged.Relapses = max(merged.Relapses, version.Relapses)
		merged.Reminders = max(merged.Reminders, version.Reminders)
	}

	// A sender that considers the alert resolved may have announced that, so the receiver's last message is unknown.
	if sendersDisagree(versions, senderCount) {
		merged.ReportUncertain = true
	}
	return merged
}

// sendersDisagree reports whether the nodes that have called a webhook disagree about an alert: whether it is active, or
// whether it was announced.
func sendersDisagree(versions []record.Notice, senderCount int) bool {
	var open, announced int
	for _, version := range versions {
		if version.Active {
			open++
		}
		if version.ReportedActive {
			announced++
		}
	}

	partlyOpen := open > 0 && open < len(versions)
	partlyAnnounced := announced > 0 && announced < senderCount
	return partlyOpen || partlyAnnounced
}

// withoutOutdated returns the versions of a notice that are not outdated.
func withoutOutdated(versions []record.Notice) []record.Notice {
	return slices.DeleteFunc(slices.Clone(versions), func(version record.Notice) bool { return isOutdated(version, versions) })
}

// isOutdated reports whether one node's version of a notice is obsolete: it says that the alert is active, but another
// node has since reported that occurrence as resolved.
func isOutdated(version record.Notice, all []record.Notice) bool {
	fullyAnnounced := version.ReportedActive && version.UnreportedCount == 0
	if !fullyAnnounced {
		return false
	}

	for _, other := range all {
		if isFinished(other) && other.ReportedAt.Equal(version.ReportedAt) {
			return true
		}
	}
	return false
}

// mergePriority ranks the versions of a notice for merging. The version with the highest weight describes the alert best.
// A finished notice ranks lowest, followed by a notice from a node that was cut off.
func mergePriority(n record.Notice) int {
	switch {
	case isFinished(n):
		return 0
	case n.SeenOnlyWhileCutOff:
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
