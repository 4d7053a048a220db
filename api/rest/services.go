package rest

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// Routes for services.
var (
	listServices = jsonRoute((*Server).services, route{
		id: "listServices", method: "GET", path: "/v1/services",
		rights: allRoles,
		query:  []parameter{projectParam},
		about:  "list services, their names, and the tasks that accept connections",
	})
	getService = nameRoute(api.Service.NamedService, route{
		id: "getService", method: "GET", path: "/v1/services/{name}",
		rights: allRoles,
		fails:  []api.Code{api.JobNotFound, api.AmbiguousName},
		about:  "inspect a service by name (db), by name and project (db.shop), or by job name",
	})
)

// services lists the services, or those of one project.
func (s *Server) services(_ http.ResponseWriter, r *http.Request) ([]api.NamedService, error) {
	all, err := s.cfg.Service.Services(r.Context())
	if project := r.URL.Query().Get("project"); project != "" {
		all = slices.DeleteFunc(all, func(one api.NamedService) bool { return cmp.Or(one.Project, api.DefaultProject) != project })
	}
	return all, err
}

// Services implements api.Service.
func (c *Client) Services(ctx context.Context) ([]api.NamedService, error) {
	return listServices.call(ctx, c, request{})
}

// NamedService implements api.Service.
func (c *Client) NamedService(ctx context.Context, name string) (api.NamedService, error) {
	return getService.call(ctx, c, request{name: name})
}
