package notifications_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/notifications"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

func TestNoAllClearBeforeACheckHasPassed(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	added, err := c.Editor().AddReceiver(record.Receiver{Name: "json", Format: api.ReceiverJSON, URL: []byte("x")}, c.Now)
	testkit.Must(t, err)
	c.Take(*added)
	c.AddApp(func(*api.Job) {})
	c.AcceptApp()
	s := notifications.NewSender(notifications.DefaultTimes(1), core.NewWriter(nodetest.ID("n1"), "b1"))
	says := func(health runtime.Health) (over []bool) {
		c.Runs(health)
		for range 30 {
			c.Wait(10 * time.Second)
			w := c.World(c.Now)
			s.Observe(w, slices.DeleteFunc(alerts.List(alerts.Input{World: w}), func(a api.Alert) bool { return a.Job != "app" }))
			for _, send := range s.Step(w, true) {
				over = append(over, send.Items[0].Resolved)
				s.Done(w, send, notifications.Result{Node: "n1"})
			}
		}
		return over
	}
	got := [][]bool{says(runtime.Unhealthy), says(runtime.HealthStarting), says(runtime.Healthy)}
	if want := "[[false] [] [true]]"; fmt.Sprint(got) != want {
		t.Errorf("the messages while it is unhealthy, starting and healthy are all-clears: %v, want %s", got, want)
	}
}
