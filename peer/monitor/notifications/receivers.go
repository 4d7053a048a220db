package notifications

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/notifications"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/monitor/notifications/webhook"
)

var _ api.Notifier = (*Notifier)(nil)

// Receivers lists the receivers, see api.Notifier.
func (n *Notifier) Receivers(context.Context) ([]api.Receiver, error) {
	w := n.state.View()
	if err := w.CheckReady(); err != nil {
		return nil, err
	}
	all := []api.Receiver{}
	for _, r := range w.Index.SortedReceivers() {
		all = append(all, n.show(w, r))
	}
	return all, nil
}

// show returns r as users see it. A URL that cannot be read shows at once, and not only when a message is due.
func (n *Notifier) show(w *world.World, r *record.Receiver) api.Receiver {
	shown := notifications.Show(w, r, n.times)
	rawURL, err := n.state.ReceiverURL(r)
	if err != nil {
		shown.Error = err.Error()
	}
	_, shown.Format = webhook.Native(rawURL, r.Format)
	return shown
}

// find returns what this node knows, and in that the named receiver.
func (n *Notifier) find(name string) (*world.World, *record.Receiver, error) {
	w := n.state.View()
	if err := w.CheckReady(); err != nil {
		return nil, nil, err
	}
	if r := w.Index.Receiver(name); r != nil {
		return w, r, nil
	}
	return nil, nil, status.ReceiverNotFound(name)
}

// named returns the named receiver as users see it.
func (n *Notifier) named(name string) (api.Receiver, error) {
	w, r, err := n.find(name)
	if err != nil {
		return api.Receiver{}, err
	}
	return n.show(w, r), nil
}

// write stores the record that next returns, if any.
func (n *Notifier) write(ctx context.Context, next func(*change.Editor, time.Time) (*gossip.Record, error)) error {
	return n.state.WriteSetting(ctx, record.ReceiverPrefix, "the receiver", func(c *core.Core, now time.Time) (*gossip.Record, error) {
		return next(c.Editor(), now)
	})
}

// AddReceiver adds a receiver, see api.Notifier.
func (n *Notifier) AddReceiver(ctx context.Context, req api.ReceiverRequest) (api.Receiver, error) {
	if err := req.Validate(); err != nil {
		return api.Receiver{}, err
	}
	u, _ := url.Parse(req.URL) // it is valid
	format := cmp.Or(req.Format, webhook.FormatOf(u))
	nativeURL, nativeFormat := webhook.Native(req.URL, format)
	var name string
	sealedURL := func() []byte {
		return n.state.Config.Secret.Seal(record.ReceiverSealName(name), []byte(nativeURL)).Sealed
	}
	err := n.write(ctx, func(e *change.Editor, now time.Time) (*gossip.Record, error) {
		for _, r := range e.Index.SortedReceivers() {
			stored, _ := n.state.ReceiverURL(r) // it is "" after an error
			if has, _ := webhook.Native(stored, format); has == nativeURL && cmp.Or(req.Name, r.Name) == r.Name {
				name = r.Name
				return e.EditReceiver(name, func(r *record.Receiver) {
					r.Disabled = false
					r.ClusterName = cmp.Or(req.ClusterName, r.ClusterName)
					if stored != nativeURL {
						r.URL = sealedURL()
					}
					_, r.Format = webhook.Native(nativeURL, cmp.Or(req.Format, r.Format))
				}, now)
			}
		}
		name = cmp.Or(req.Name, string(format))
		for i := 2; req.Name == "" && e.Index.Receiver(name) != nil; i++ {
			name = fmt.Sprintf("%s-%d", format, i)
		}
		r := record.Receiver{Name: name, Format: nativeFormat, Host: webhook.ShownHost(u), URL: sealedURL(), ClusterName: req.ClusterName}
		return e.AddReceiver(r, now)
	})
	if err != nil {
		return api.Receiver{}, err
	}
	return n.named(name)
}

// RemoveReceiver removes a receiver, see api.Notifier.
func (n *Notifier) RemoveReceiver(ctx context.Context, name string) (api.Receiver, error) {
	was, err := n.named(name)
	if err != nil {
		return was, err
	}
	return was, n.write(ctx, func(e *change.Editor, now time.Time) (*gossip.Record, error) { return e.RemoveReceiver(name, now) })
}

// SwitchReceiver turns a receiver on or off, see api.Notifier.
func (n *Notifier) SwitchReceiver(ctx context.Context, name string, on bool) (api.Receiver, error) {
	err := n.write(ctx, func(e *change.Editor, now time.Time) (*gossip.Record, error) {
		return e.EditReceiver(name, func(r *record.Receiver) { r.Disabled = !on }, now)
	})
	if err != nil {
		return api.Receiver{}, err
	}
	return n.named(name)
}

// TestReceiver sends a test message, see api.Notifier.
func (n *Notifier) TestReceiver(ctx context.Context, name string) (api.ReceiverTest, error) {
	w, r, err := n.find(name)
	if err != nil {
		return api.ReceiverTest{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, testLimit)
	defer cancel()
	result := n.call(ctx, w, notifications.Send{Receiver: r})
	if result.Error != "" {
		return api.ReceiverTest{Name: name, Error: result.Error}, nil
	}
	return api.ReceiverTest{Name: name, Sender: result.Node}, nil
}
