package alerts_test

import (
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestAlertOfAFailingReceiver(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	added, err := c.Editor().AddReceiver(record.Receiver{Name: "ntfy", Format: api.ReceiverJSON, Host: "ntfy.test", URL: []byte("x")}, c.Now)
	testkit.Must(t, err)
	d := record.Delivery{FailingSince: c.Now, Error: "refused",
		Key: record.DeliveryKey{Receiver: "ntfy", Writer: core.NewWriter(nodetest.ID("n2"), "b1")}}
	d.Stamp = d.Key.Writer.FirstStamp(added.Stamp.Major)
	failing, err := d.Record(c.Now)
	testkit.Must(t, err)
	c.Take(*added, failing)
	down := func() bool {
		return slices.ContainsFunc(alerts.List(alerts.Input{World: c.World(c.Now)}), func(a api.Alert) bool { return a.ID == "receiver_down/ntfy" })
	}
	c.Wait(4 * time.Minute)
	if down() {
		t.Error("there is an alert while its service may restart")
	}
	c.Wait(2 * time.Minute)
	if !down() {
		t.Error("there is no alert after six minutes")
	}
	off, err := c.Editor().EditReceiver("ntfy", func(r *record.Receiver) { r.Disabled = true }, c.Now)
	testkit.Must(t, err)
	c.Take(*off)
	if down() {
		t.Error("there is an alert although the receiver is off")
	}
}
