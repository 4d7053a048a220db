// Package timeline says from which moments the data of a volume descend.
//
// A home notes each moment before it sends it to a copy, and the timeline goes with the data when they move. So a copy that shows a
// moment outside the timeline of its home has data that the home never had, or has no more: the home was set back to a snapshot, its
// volume was made anew, or another copy has taken over that was older.
package timeline

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/volume/paths"
)

// maxSpans bounds a timeline. Beyond it, the shortest gaps are closed.
const maxSpans = 256

// Span is a time in which one home has sent moments without a break, in ns since 1970. Both ends belong to it.
type Span struct{ From, To int64 }

// Timeline has spans that do not overlap, the oldest first. Its methods do not change it.
type Timeline []Span

// Has reports whether the data descend from a moment.
func (t Timeline) Has(at time.Time) bool {
	return slices.ContainsFunc(t, func(s Span) bool { return s.From <= at.UnixNano() && at.UnixNano() <= s.To })
}

// Last returns the newest moment, or the zero time.
func (t Timeline) Last() time.Time {
	if len(t) == 0 {
		return time.Time{}
	}
	return time.Unix(0, t[len(t)-1].To).UTC()
}

// Extend returns the timeline of data that are of a moment, and have followed t without a break. Of an empty timeline it knows
// nothing but that moment, and takes all earlier ones for its past.
func (t Timeline) Extend(at time.Time) Timeline {
	out := t.before(at)
	if len(out) == 0 {
		return Timeline{{0, at.UnixNano()}}
	}
	out[len(out)-1].To = at.UnixNano()
	return out
}

// Resume returns the timeline that goes on with a moment after a break. Others may have sent moments meanwhile.
func (t Timeline) Resume(at time.Time) Timeline {
	out := t.before(at.Add(-1))
	if n := len(out); n > 0 {
		out[n-1].To = min(out[n-1].To, at.UnixNano()-1)
	}
	if out = append(out, Span{at.UnixNano(), at.UnixNano()}); len(out) <= maxSpans {
		return out
	}
	gap := func(i int) int64 { return out[i].From - out[i-1].To }
	shortest := 1
	for i := 2; i < len(out)-1; i++ { // the newest gap stays
		if gap(i) < gap(shortest) {
			shortest = i
		}
	}
	out[shortest-1].To = out[shortest].To
	return slices.Delete(out, shortest, shortest+1)
}

// before returns a copy of the spans that begin no later than a moment.
func (t Timeline) before(at time.Time) Timeline {
	return slices.DeleteFunc(slices.Clone(t), func(s Span) bool { return s.From > at.UnixNano() })
}

// stored is a timeline on the disk.
type stored struct {
	Identity string // of the directory that it is about
	Spans    Timeline
}

// Load returns the timeline of a volume. It is empty if the volume never had copies, or is another directory than it was.
func Load(p *paths.Parent) (Timeline, error) {
	id, err := p.Identity()
	if err != nil {
		return nil, err
	}
	var s stored
	if ok, err := p.LoadMeta(paths.TimelineFile, &s); err != nil || ok && s.Identity != id {
		return nil, err
	} else if ok {
		return s.Spans, nil
	}
	var sent struct{ At time.Time }
	if b, _ := p.ReadFile(p.Sibling(string(paths.LegacySentFile))); json.Unmarshal(b, &sent) == nil && !sent.At.IsZero() {
		return Timeline(nil).Extend(sent.At), nil
	}
	return nil, nil
}

// Save notes the timeline of a volume. When it returns, that is on the disk.
func Save(p *paths.Parent, t Timeline) error {
	id, err := p.Identity()
	if err == nil {
		err = p.SaveMeta(paths.TimelineFile, stored{id, t})
	}
	if err != nil {
		return err
	}
	return p.RemoveMeta(paths.LegacySentFile)
}
