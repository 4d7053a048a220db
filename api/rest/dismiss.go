package rest

import (
	"context"
	"net/http"

	"github.com/exitae337/orchestergo/api"
)

var dismissAlerts = jsonRoute((*Server).dismiss, route{id: "dismissAlerts", method: "POST", path: "/v1/alerts/dismiss",
	in: api.Dismissal{}, optional: true,
	fails: []api.Code{api.Invalid, api.NotReady, api.NotSupported, api.Stale, api.TableFull},
	about: `end alerts about past events, and list them: {"ids":["rolled_back/web"]}, or without ids all that are about jobs`})

var _ api.Alerter = (*Client)(nil)

func (s *Server) dismiss(w http.ResponseWriter, r *http.Request) ([]api.Alert, error) {
	alerter, ok := s.cfg.Service.(api.Alerter)
	if !ok {
		return nil, api.Errorf(api.NotSupported, "this server has no alerts")
	}
	var d api.Dismissal
	if err := readOptional(w, r, &d); err != nil {
		return nil, err
	}
	return alerter.DismissAlerts(r.Context(), d)
}

// DismissAlerts implements api.Alerter.
func (c *Client) DismissAlerts(ctx context.Context, d api.Dismissal) ([]api.Alert, error) {
	return dismissAlerts.call(ctx, c, request{body: d})
}
