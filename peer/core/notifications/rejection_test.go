package notifications_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/notifications"
)

// mentions returns a function that reports whether a message has one of these alerts.
func mentions(ids ...string) func([]notifications.Item) bool {
	return func(items []notifications.Item) bool {
		return slices.ContainsFunc(items, func(item notifications.Item) bool { return slices.Contains(ids, item.Alert.ID) })
	}
}

// told returns the items of all messages that the receiver has taken, as "+a -b".
func (c *cluster) told() string {
	var words []string
	for _, m := range c.heard {
		words = append(words, strings.Fields(m.String())[2:]...)
	}
	return strings.Join(words, " ")
}

func TestRejectedMessageEndsAndBlocksNothing(t *testing.T) {
	for name, tt := range map[string]struct {
		rejects func([]notifications.Item) bool
		want    string
	}{
		"too long":      {func(items []notifications.Item) bool { return len(items) > 2 }, "+rejected +a +b +c +d +e -rejected +later"},
		"one alert":     {mentions("b"), "+rejected +a +c +d +e -rejected +later"},
		"each alert":    {mentions("a", "b", "c", "d", "e"), "+rejected -rejected +later"},
		"the probe too": {mentions("b", "rejected"), "+later +a +c +d +e"},
	} {
		c := newCluster(t, 2, api.ReceiverJSON)
		c.rejects = tt.rejects
		c.set("a", "b", "c", "d", "e")
		c.pass(5 * time.Minute)
		c.set("a", "b", "c", "d", "e", "later")
		c.pass(10 * time.Minute)
		if got := c.told(); got != tt.want {
			t.Errorf("%s: the receiver was told %q, want %q", name, got, tt.want)
		}
		c.calls = 0
		c.pass(2 * time.Hour)
		if shown := c.shown(); c.calls != 0 || shown.Waiting != 0 || shown.Error != "" {
			t.Errorf("%s: got %d more calls and %+v, want none and a receiver that works", name, c.calls, shown)
		}
	}
}

func TestReceiverThatRejectsAllLosesNothing(t *testing.T) {
	c := newCluster(t, 2, api.ReceiverJSON)
	sent := 0
	c.rejects = func(items []notifications.Item) bool {
		if mentions("a")(items) {
			sent++
		}
		return true
	}
	c.set("a", "b")
	c.pass(3 * time.Hour)
	if shown := c.shown(); sent != 1 || shown.Waiting != 2 || shown.FailingSince == nil {
		t.Errorf("the message was sent %d times to %+v, want once to a receiver that fails and misses two alerts", sent, shown)
	}
	c.rejects = nil
	c.pass(6 * time.Minute)
	if got, want := c.told(), "+rejected +a +b -rejected"; got != want {
		t.Errorf("the receiver was told %q, want %q", got, want)
	}
}

func TestPauseOutlastsTheSender(t *testing.T) {
	for _, format := range []api.ReceiverFormat{api.ReceiverJSON, api.ReceiverHeartbeat} {
		for asked, want := range map[time.Duration]time.Duration{time.Hour: time.Hour, 1000 * time.Hour: 24 * time.Hour} {
			c := newCluster(t, 2, format)
			c.down = true
			c.pause = asked
			c.set("a")
			c.pass(3 * time.Minute)
			c.down = false
			c.nodes[0].kill()
			c.pass(want)
			if len(c.heard) == 0 || c.heard[0].at < want || c.calls != len(c.heard)+1 {
				t.Errorf("%s asks for %s: got %d calls and %.80q, want the second call after %s", format, asked, c.calls, c.transcript(), want)
			}
		}
	}
}
