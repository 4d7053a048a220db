package monitor

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// DismissAlerts ends alerts about past events, see api.Service. A token with the role deploy ends only those about its own jobs.
func (m *Monitor) DismissAlerts(ctx context.Context, d api.Dismissal) ([]api.Alert, error) {
	if err := m.state.Ready(); err != nil {
		return nil, err
	}
	// The events are chosen once: if another node dismisses one of them at the same time, it is gone at the second try.
	events, err := selectEvents(m.Input(), api.CallerOf(ctx), d.IDs)
	if err != nil {
		return nil, err
	}
	_, err = m.state.WriteRecords(ctx, "a dismissal", func(c *core.Core, now time.Time) (recs []gossip.Record, err error) {
		editor := c.Editor()
		for _, e := range events {
			if editor.Index.IsDismissed(e.Key, e.At) {
				continue
			}
			r, err := editor.Dismiss(e.Key, e.At, now)
			if err != nil {
				return nil, err
			}
			recs = append(recs, r)
		}
		return recs, nil
	}, record.DismissalPrefix)
	if err != nil {
		return nil, err
	}
	m.outdate()
	out := []api.Alert{}
	for _, e := range events {
		e.Alert.Since = cmp.Or(e.Alert.Since, time.Now()).UTC().Truncate(time.Second)
		out = append(out, e.Alert)
	}
	return out, nil
}

// selectEvents returns the past events whose alerts have these ids or, without ids, all about jobs that who may dismiss. They are
// sorted by id.
func selectEvents(in alerts.Input, who api.Token, ids []string) ([]alerts.Event, error) {
	permit := func(e alerts.Event) error {
		switch {
		case who.Role == api.AdminRole:
			return nil
		case e.Key.IsAboutData():
			return who.Refuse("dismissing alerts about data")
		case e.Key.IsAboutNode():
			return who.Refuse("dismissing alerts about nodes")
		}
		return who.MayHave(in.World.Job(e.Key.Name).Spec)
	}
	events := alerts.Events(in)
	for _, id := range ids {
		i := slices.IndexFunc(events, func(e alerts.Event) bool { return e.Alert.ID == id })
		if i < 0 {
			return nil, api.Errorf(api.Invalid, "no alert about a past event has the id %.80q", id).
				WithHint("alerts about ongoing problems clear when the problem is fixed; to list alerts, run: orch status")
		}
		if err := permit(events[i]); err != nil {
			return nil, err
		}
	}
	events = slices.DeleteFunc(events, func(e alerts.Event) bool {
		if permit(e) != nil {
			return true
		}
		if len(ids) == 0 {
			return e.Key.IsAboutData() || e.Key.IsAboutNode()
		}
		return !slices.Contains(ids, e.Alert.ID)
	})
	slices.SortFunc(events, func(a, b alerts.Event) int { return cmp.Compare(a.Alert.ID, b.Alert.ID) })
	return events, nil
}
