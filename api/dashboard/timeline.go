package dashboard

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

const (
	day       = 24 * time.Hour
	buckets   = 120 // how many bars the strip of all remembered events has
	maxEvents = 500 // how many events the list shows at most
)

// spans are the lengths of time that the timeline can show.
var spans = []time.Duration{15 * time.Minute, time.Hour, 6 * time.Hour, day}

// timelineView shows what happened in a window of time, below a strip with all that the node remembers.
type timelineView struct {
	From, Until time.Time // the window
	Oldest, Now time.Time // the strip
	Live        bool      // the window ends now
	Span        time.Duration
	Spans       []time.Duration
	OnlyTrouble bool
	Project     string // to whose jobs the events are limited
	Strip       []bucket
	Events      []api.Event // newest first
	Omitted     int
	Summary     []summary
	Incidents   incidentList
}

// Words is the length of the window in words.
func (t timelineView) Words() string {
	return map[time.Duration]string{spans[0]: "15 minutes", spans[1]: "hour", spans[2]: "6 hours", spans[3]: "day"}[t.Span]
}

// A bucket is one bar of the timeline's strip. It shows how many events a short time had.
type bucket struct {
	X, Trouble, Other float64 // from 0 to 100; the latter two are heights
}

// Top returns the y coordinate, from 0 to 100, of the upper end of the bar for events that are no trouble.
func (b bucket) Top() float64 { return 100 - b.Other }

// TroubleTop returns the y coordinate of the upper end of the bar for trouble, which stands on the other bar.
func (b bucket) TroubleTop() float64 { return max(0, 100-b.Other-b.Trouble) }

// A summary says how often something happened in the window.
type summary struct {
	Count   int
	What    string
	Trouble bool
}

// summarized are the types of events that the summary counts.
var summarized = []struct {
	is   api.EventType
	what string
}{
	{api.EventNodeFailed, "node failure"}, {api.EventTaskLost, "lost task"}, {api.EventTaskFailed, "failed task"},
	{api.EventTaskUnhealthy, "failed health check"}, {api.EventTaskExited, "restart"},
	{api.EventTaskPlaced, "placement"}, {api.EventJobUpdated, "change"}, {api.EventJobScaled, "autoscaling step"},
}

// trouble reports whether an event needs somebody's attention. Waiting in the queue does not: a
// task that waits for too long gets an alert.
func trouble(t api.EventType) bool {
	switch t {
	case api.EventTaskUnhealthy, api.EventTaskExited, api.EventTaskFailed, api.EventTaskLost,
		api.EventNodeSilent, api.EventNodeFailed, api.EventNodeIsolated, api.EventJobConflict,
		api.EventVolumeSetAside, api.EventVolumeHistory, api.EventVolumeDamaged:
		return true
	}
	return strings.HasPrefix(string(t), "alarm.") && t != api.EventAlarmCleared
}

// X returns where the shown window of time begins on the strip, from 0 to 100.
func (t timelineView) X() float64 { return t.place(t.From) }

// Width returns how much of the strip the shown window of time covers, from 0.5 to 100.
func (t timelineView) Width() float64 { return max(0.5, t.place(t.Until)-t.X()) }

func (t timelineView) place(at time.Time) float64 {
	return percent(int64(at.Sub(t.Oldest)), int64(t.Now.Sub(t.Oldest)))
}

func (p *Page) events(ctx context.Context, q request) (view, error) {
	t := timelineView{Now: time.Now().Truncate(time.Second), Span: time.Hour, Spans: spans, OnlyTrouble: q.Get("only") == "trouble"}
	if d, err := time.ParseDuration(q.Get("span")); err == nil && slices.Contains(spans, d) {
		t.Span = d
	}
	f, err := p.newFilter(ctx, q, "events")
	if err != nil {
		return view{}, err
	}
	state, err := p.snapshot(ctx, f)
	if err != nil {
		return view{}, err
	}
	all, err := p.recent(ctx, t.Now.Add(-day))
	if err != nil {
		return view{}, err
	}
	past := newReplay(all, state, f)

	sortByTime(all)
	t.Project = f.Project
	all = slices.DeleteFunc(all, func(e api.Event) bool { return !f.passes(e.Job) })
	t.Oldest = t.Now.Add(-time.Hour)
	if len(all) > 0 && all[0].Time.Before(t.Oldest) {
		t.Oldest = all[0].Time.Truncate(time.Second)
	}
	t.Until, t.Live = t.Now, true
	if until, err := strconv.ParseInt(q.Get("until"), 10, 64); err == nil {
		first := t.Oldest.Add(min(t.Span, t.Now.Sub(t.Oldest)/10)) // a window that ends earlier would show next to nothing
		until = max(until, first.Unix())
		if until < t.Now.Add(-time.Minute).Unix() {
			t.Until, t.Live = time.Unix(until, 0), false
		}
	}
	t.From = t.Until.Add(-t.Span)
	if t.From.Before(t.Oldest) {
		t.From = t.Oldest
	}
	t.fill(all)
	t.Incidents = past.list(t.From, t.Until.Add(time.Second), maxIncidents, q.Get("incident"), f)
	return view{Title: "Timeline", Tab: "events", Name: "timeline.html", Data: t, Filter: f}, nil
}

// recent returns the events that the node remembers since a time, in the order in which it observed them.
func (p *Page) recent(ctx context.Context, since time.Time) ([]api.Event, error) {
	var all []api.Event
	err := p.service.Events(ctx, api.EventFilter{Since: since}, func(e api.Event) error {
		if e.Type != api.EventReset && e.Type != api.EventMark {
			all = append(all, redacted(ctx, e))
		}
		return nil
	})
	return all, err
}

// sortByTime sorts events by when they happened, oldest first.
func sortByTime(events []api.Event) {
	slices.SortStableFunc(events, func(a, b api.Event) int { return a.Time.Compare(b.Time) })
}

// fill puts events, which are sorted by time, into the strip, the summary and the list.
func (t *timelineView) fill(all []api.Event) {
	counts := map[api.EventType]int{}
	heights := make([][2]int, buckets)
	most := 1
	for _, e := range all {
		at := &heights[min(buckets-1, int(t.place(e.Time)*buckets/100))]
		if trouble(e.Type) {
			at[0]++
		} else {
			at[1]++
		}
		most = max(most, at[0]+at[1])
		if e.Time.Before(t.From) || e.Time.After(t.Until.Add(time.Second)) {
			continue
		}
		counts[e.Type]++
		if !t.OnlyTrouble || trouble(e.Type) {
			t.Events = append(t.Events, e)
		}
	}
	for i, h := range heights {
		if h[0]+h[1] > 0 {
			t.Strip = append(t.Strip, bucket{float64(i) * 100 / buckets, max(percent(int64(h[0]), int64(most)), 8*float64(min(1, h[0]))),
				max(percent(int64(h[1]), int64(most)), 4*float64(min(1, h[1])))})
		}
	}
	for _, one := range summarized {
		if n := counts[one.is]; n > 0 {
			t.Summary = append(t.Summary, summary{n, count(n, one.what)[len(strconv.Itoa(n))+1:], trouble(one.is)})
		}
	}
	slices.Reverse(t.Events)
	t.Omitted = len(t.Events) - maxEvents
	if t.Omitted > 0 {
		t.Events = t.Events[:maxEvents]
	}
}
