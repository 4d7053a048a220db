package alerts_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestEachCrashAlertsUntilItIsDismissed(t *testing.T) {
	h := newHomes("a1", "a2")
	crashed := func(ago time.Duration, trace string) []alerts.Condition {
		return alerts.Crashed(alerts.Crash{At: h.now.Add(-ago), Trace: trace}, h.now)
	}
	for i, c := range []struct {
		name   string
		report []alerts.Condition
		want   string // "" is no alert
	}{
		{"a crash of last week", crashed(7*24*time.Hour, "/trace"), ""},
		{"a crash", crashed(time.Hour, "/trace"), "the stack trace is in /trace"},
		{"the one that was dismissed", crashed(time.Hour, "/trace"), ""},
		{"the next, beside it", slices.Concat(crashed(time.Hour, "/trace"), crashed(time.Second, "")), "a2 was killed"},
		{"one after the clock was set back", crashed(2*time.Hour, "/trace"), "a2 crashed"},
		{"an agent that was stuck", alerts.Crashed(alerts.Crash{At: h.now, Trace: "/trace", Stuck: true}, h.now), "a2 was stuck"},
	} {
		h.reports[idOf("a2")] = c.report
		got := alerts.List(h.input())
		if c.want == "" {
			if len(got) > 0 {
				t.Errorf("%s: got %v, want no alert", c.name, got)
			}
			continue
		}
		if len(got) != 1 || !strings.Contains(got[0].Message, c.want) {
			t.Fatalf("%s: got %v, want one alert with %q", c.name, got, c.want)
		}
		e := alerts.Events(h.input())[0]
		r, err := (&record.Dismissal{Key: e.Key, Event: e.At, Stamp: gossip.Stamp{Major: uint64(i), Minor: 1, Writer: "w"}}).Record(h.now)
		testkit.Must(t, err)
		h.index.Apply(r, h.now)
	}
}

func TestFailedReloadAlerts(t *testing.T) {
	h := newHomes("a1", "a2")
	h.reports[idOf("a2")] = alerts.PrepareConditions(nil, []alerts.Condition{{Fact: alerts.FailedReload{}}}, h.now)
	if got := alerts.List(h.input()); len(got) != 1 || got[0].Kind != "reload_failed" || got[0].Node != "a2" {
		t.Errorf("got %v, want only reload_failed of a2", got)
	}
}
