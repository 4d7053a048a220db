package rest

import (
	"context"
	"net/http"

	"github.com/exitae337/orchestergo/api"
)

var (
	receiverErrors      = []api.Code{api.ReceiverNotFound, api.NotReady, api.NotSupported}
	receiverWriteErrors = append([]api.Code{api.Stale, api.TableFull}, receiverErrors...)
)

// Routes about the receivers of notifications. No response has the URL of one.
var (
	listReceivers = jsonRoute(func(s *Server, _ http.ResponseWriter, r *http.Request) ([]api.Receiver, error) {
		n, err := asNotifier(s.cfg.Service)
		if err != nil {
			return nil, err
		}
		return n.Receivers(r.Context())
	}, route{id: "listReceivers", method: "GET", path: "/v1/receivers", fails: []api.Code{api.NotReady, api.NotSupported},
		about: "list the webhooks that are told of alerts, without their URLs"})
	addReceiver = validRoute(notifying(api.Notifier.AddReceiver), route{id: "addReceiver", method: "POST", path: "/v1/receivers",
		fails: []api.Code{api.NotReady, api.NotSupported, api.Stale, api.TableFull, api.ClockOff},
		about: `add a webhook that is told when alerts begin and end: {"url":"https://ntfy.example/TOPIC","format":"ntfy"}`})
	removeReceiver = nameRoute(notifying(api.Notifier.RemoveReceiver), route{id: "removeReceiver", method: "DELETE",
		path: "/v1/receivers/{name}", fails: receiverWriteErrors, about: "remove a receiver"})
	turnReceiverOn = nameRoute(switching(true), route{id: "turnReceiverOn", method: "POST",
		path: "/v1/receivers/{name}/on", fails: receiverWriteErrors, about: "send to a receiver again"})
	turnReceiverOff = nameRoute(switching(false), route{id: "turnReceiverOff", method: "POST",
		path: "/v1/receivers/{name}/off", fails: receiverWriteErrors, about: "send a receiver nothing, and keep it"})
	testReceiver = nameRoute(notifying(api.Notifier.TestReceiver), route{id: "testReceiver", method: "POST",
		path: "/v1/receivers/{name}/test", fails: receiverErrors,
		about: "send a receiver a test message; the answer says whether it took it"})
)

// asNotifier returns s as an api.Notifier, or a NotSupported error.
func asNotifier(s api.Service) (api.Notifier, error) {
	if n, ok := s.(api.Notifier); ok {
		return n, nil
	}
	return nil, api.Errorf(api.NotSupported, "this server sends no notifications")
}

// notifying turns a method of api.Notifier into a function of an api.Service.
func notifying[In, Out any](do func(api.Notifier, context.Context, In) (Out, error)) func(api.Service, context.Context, In) (Out, error) {
	return func(s api.Service, ctx context.Context, in In) (out Out, err error) {
		n, err := asNotifier(s)
		if err != nil {
			return out, err
		}
		return do(n, ctx, in)
	}
}

// switching returns the function that turns the named receiver on or off.
func switching(on bool) func(api.Service, context.Context, string) (api.Receiver, error) {
	return notifying(func(n api.Notifier, ctx context.Context, name string) (api.Receiver, error) {
		return n.SwitchReceiver(ctx, name, on)
	})
}

// Receivers implements api.Notifier.
func (c *Client) Receivers(ctx context.Context) ([]api.Receiver, error) {
	return listReceivers.call(ctx, c, request{})
}

// AddReceiver implements api.Notifier. It withholds the URL as [Client.SetSecret] does a value.
func (c *Client) AddReceiver(ctx context.Context, r api.ReceiverRequest) (api.Receiver, error) {
	return addReceiver.call(ctx, c, request{body: r, secret: true})
}

// RemoveReceiver implements api.Notifier.
func (c *Client) RemoveReceiver(ctx context.Context, name string) (api.Receiver, error) {
	return removeReceiver.call(ctx, c, request{name: name})
}

// SwitchReceiver implements api.Notifier.
func (c *Client) SwitchReceiver(ctx context.Context, name string, on bool) (api.Receiver, error) {
	if on {
		return turnReceiverOn.call(ctx, c, request{name: name})
	}
	return turnReceiverOff.call(ctx, c, request{name: name})
}

// TestReceiver implements api.Notifier.
func (c *Client) TestReceiver(ctx context.Context, name string) (api.ReceiverTest, error) {
	return testReceiver.call(ctx, c, request{name: name})
}
