package rest

import (
	"context"
	"net/http"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/internal/optional"
)

var lossForecaster = optional.Interface[api.LossForecaster]{Missing: "this server does not say what the loss of a node would do"}

var (
	getLossOfNode = jsonRoute((*Server).getLossOfNode, route{
		id: "getLossOfNode", method: "GET", path: "/v1/nodes/{id}/loss",
		rights: allRoles,
		fails:  []api.Code{api.NotReady, api.NotSupported, api.NodeNotFound, api.AmbiguousName},
		about:  "what would happen if a node died now: which tasks move, compete or stay down, and which nodes they overfill",
	})
	listRiskyLosses = jsonRoute((*Server).listRiskyLosses, route{
		id: "listRiskyLosses", method: "GET", path: "/v1/risky-losses",
		rights: allRoles,
		fails:  []api.Code{api.NotReady, api.NotSupported},
		about:  "list the losses of one node that would leave a service without room, or overfill a node",
	})
)

func (s *Server) getLossOfNode(_ http.ResponseWriter, r *http.Request) (api.NodeLoss, error) {
	service, err := lossForecaster.Of(s.cfg.Service)
	if err != nil {
		return api.NodeLoss{}, err
	}
	return service.NodeLoss(r.Context(), r.PathValue("id"))
}

func (s *Server) listRiskyLosses(_ http.ResponseWriter, r *http.Request) ([]api.NodeLoss, error) {
	service, err := lossForecaster.Of(s.cfg.Service)
	if err != nil {
		return nil, err
	}
	return service.RiskyLosses(r.Context())
}

// NodeLoss implements api.LossForecaster.
func (c *Client) NodeLoss(ctx context.Context, node string) (api.NodeLoss, error) {
	return getLossOfNode.call(ctx, c, request{name: node})
}

// RiskyLosses implements api.LossForecaster.
func (c *Client) RiskyLosses(ctx context.Context) ([]api.NodeLoss, error) {
	return listRiskyLosses.call(ctx, c, request{})
}
