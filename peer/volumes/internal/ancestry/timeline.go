package ancestry

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/paths"
)

// maxSpans bounds the length of a timeline. Beyond it, the two spans with the shortest gap between them are merged.
const maxSpans = 256

// Span is a period in which one primary sent snapshots without interruption. Both ends are inclusive, in ns since 1970.
//
// It is sent and stored with gob, so the names and types of its fields must not change.
type Span struct{ From, To int64 }

// Timeline is the ancestry of a volume's data: spans that do not overlap, the oldest first. Its methods do not modify it.
type Timeline []Span

// Has reports whether the data descend from the snapshot taken at the given time.
func (t Timeline) Has(at time.Time) bool {
	return slices.ContainsFunc(t, func(s Span) bool { return s.From <= at.UnixNano() && at.UnixNano() <= s.To })
}

// Last returns the time of the newest snapshot, or the zero time if the timeline is empty.
func (t Timeline) Last() time.Time {
	if len(t) == 0 {
		return time.Time{}
	}
	return time.Unix(0, t[len(t)-1].To).UTC()
}

// Extend returns the timeline with its last span continued, or cut, so that it ends at the snapshot time at. For an empty timeline
// nothing is known, so the result includes all earlier times.
func (t Timeline) Extend(at time.Time) Timeline {
	out := t.before(at)
	if len(out) == 0 {
		return Timeline{{0, at.UnixNano()}}
	}
	out[len(out)-1].To = at.UnixNano()
	return out
}

// Resume records that the primary sends snapshots again after an interruption, starting at the time at. It returns the
// timeline with a new span. The interruption stays uncovered, because another primary may have sent snapshots during it.
func (t Timeline) Resume(at time.Time) Timeline {
	// Cut off everything from the new snapshot on.
	justBefore := at.Add(-time.Nanosecond)
	spans := t.before(justBefore)
	if len(spans) > 0 {
		last := &spans[len(spans)-1]
		last.To = min(last.To, justBefore.UnixNano())
	}

	spans = append(spans, Span{From: at.UnixNano(), To: at.UnixNano()})
	if len(spans) > maxSpans {
		return closeShortestGap(spans)
	}
	return spans
}

// closeShortestGap merges the two adjacent spans that are closest together, in place. It never merges the newest span.
func closeShortestGap(spans Timeline) Timeline {
	gapBefore := func(i int) int64 { return spans[i].From - spans[i-1].To }

	newest := len(spans) - 1
	shortest := 1
	for i := 2; i < newest; i++ {
		if gapBefore(i) < gapBefore(shortest) {
			shortest = i
		}
	}

	// Extend the previous span over this one.
	spans[shortest-1].To = spans[shortest].To
	return slices.Delete(spans, shortest, shortest+1)
}

// before returns a clone of the spans that begin no later than at.
func (t Timeline) before(at time.Time) Timeline {
	return slices.DeleteFunc(slices.Clone(t), func(s Span) bool { return s.From > at.UnixNano() })
}

// storedTimeline is the content of [paths.TimelineFile]. It is encoded with gob, so its fields must not change.
type storedTimeline struct {
	Identity string // the paths.Parent.Identity of the data directory that the spans belong to
	Spans    Timeline
	Heir     string // the identity of a directory that takes over the spans when it replaces that one; may be ""
}

// LoadTimeline returns the periods in which snapshots of a volume's data were sent to copies. The result is empty if the
// volume never had copies, or if its data directory has been replaced.
func LoadTimeline(parent *paths.Parent) (Timeline, error) {
	identity, err := parent.Identity()
	if err != nil {
		return nil, err
	}

	var stored storedTimeline
	found, err := parent.LoadMeta(paths.TimelineFile, &stored)
	if err != nil {
		return nil, err
	}
	if !found {
		return loadLegacyTimeline(parent), nil
	}
	if stored.Identity != identity && stored.Heir != identity {
		return nil, nil // the data directory has been replaced
	}
	return stored.Spans, nil
}

// loadLegacyTimeline builds a timeline from the last snapshot time that release 585abb0 has saved, or returns nil.
func loadLegacyTimeline(parent *paths.Parent) Timeline {
	name := parent.Sibling(string(paths.LegacySentFile))
	content, _ := parent.ReadFile(name) // an unreadable file fails to parse below

	var sent struct{ At time.Time }
	if err := json.Unmarshal(content, &sent); err != nil {
		return nil
	}
	if sent.At.IsZero() {
		return nil
	}
	return Timeline{}.Extend(sent.At)
}

// SaveTimeline stores the timeline of a volume durably, and removes the file that release 585abb0 kept in its place.
func SaveTimeline(p *paths.Parent, t Timeline) error { return saveTimeline(p, t, "") }

// PassOnTimeline prepares a volume for data that a user has chosen to replace its own. The timeline then holds for both directories, so
// the copies follow whichever a crash leaves in place. The heir is the identity of the new directory.
func PassOnTimeline(p *paths.Parent, heir string) error {
	timeline, err := LoadTimeline(p)
	if err != nil || len(timeline) == 0 {
		return err
	}
	return saveTimeline(p, timeline, heir)
}

func saveTimeline(p *paths.Parent, t Timeline, heir string) error {
	identity, err := p.Identity()
	if err != nil {
		return err
	}
	if err := p.SaveMeta(paths.TimelineFile, storedTimeline{Identity: identity, Spans: t, Heir: heir}); err != nil {
		return err
	}
	return p.RemoveMeta(paths.LegacySentFile)
}

// MarkUpdate records the time of an update that is not saved in the timeline. It only sets the file's modification time, which costs no
// sync, so a power cut can lose the last few seconds.
func MarkUpdate(p *paths.Parent, at time.Time) error {
	return p.Chtimes(p.Sibling(string(paths.TimelineFile)), time.Time{}, at)
}

// MarkedUpdate returns the time that [MarkUpdate] has recorded, or the zero time if there is no file. If something else has written the
// file since, the result is the time of that write.
func MarkedUpdate(p *paths.Parent) time.Time {
	info, err := p.Stat(p.Sibling(string(paths.TimelineFile)))
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}
