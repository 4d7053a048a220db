package rest

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

var getStats = jsonRoute((*Server).stats, route{id: "getStats", method: "GET", path: "/v1/stats",
	query: []string{"name", "project", "node"},
	fails: slices.Concat(taskErrors, nodeErrors, []api.Code{api.NewerRelease, api.NotSupported}),
	about: "the CPU, memory, network and disk that running tasks use now, and the nodes that do not say; name=web,db.0"})

func (s *Server) stats(_ http.ResponseWriter, r *http.Request) (api.Stats, error) {
	reader, ok := s.cfg.Service.(api.StatsReader)
	if !ok {
		return api.Stats{}, api.Errorf(api.NotSupported, "this server does not measure tasks")
	}
	q := r.URL.Query()
	f := api.StatsFilter{Project: q.Get("project"), Node: q.Get("node")}
	if names := q.Get("name"); names != "" {
		f.Names = strings.Split(names, ",")
	}
	return reader.Stats(r.Context(), f)
}

// Stats implements api.StatsReader. A node of an older release answers with NotFound.
func (c *Client) Stats(ctx context.Context, f api.StatsFilter) (api.Stats, error) {
	q := url.Values{}
	for key, value := range map[string]string{"name": strings.Join(f.Names, ","), "project": f.Project, "node": f.Node} {
		if value != "" {
			q.Set(key, value)
		}
	}
	return getStats.call(ctx, c, request{query: q})
}
