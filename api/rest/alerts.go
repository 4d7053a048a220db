package rest

import (
	"context"
	"net/http"

	"github.com/exitae337/orchestergo/api"
)

var listAlerts = jsonRoute((*Server).alerts, route{id: "listAlerts", method: "GET", path: "/v1/alerts",
	fails: []api.Code{api.NotReady, api.NotSupported},
	about: "list what needs attention, each with the command that helps; an empty list means that all is well"})

func (s *Server) alerts(_ http.ResponseWriter, r *http.Request) ([]api.Alert, error) {
	lister, ok := s.cfg.Service.(interface {
		Alerts(context.Context) ([]api.Alert, error)
	})
	if !ok {
		return nil, api.Errorf(api.NotSupported, "this server has no alerts")
	}
	return lister.Alerts(r.Context())
}

// Alerts implements api.Alerter.
func (c *Client) Alerts(ctx context.Context) ([]api.Alert, error) {
	return listAlerts.call(ctx, c, request{})
}
