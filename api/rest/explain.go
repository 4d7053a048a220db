package rest

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/exitae337/orchestergo/api"
)

var backParam = parameter{name: "n", schema: schema{Type: "integer", Minimum: new(0)},
	about: "0 for the latest auction, 1 for the one before it, and so on"}

// Routes that explain task placement.
var (
	getTaskAuction = jsonRoute((*Server).auction, route{
		id: "getTaskAuction", method: "GET", path: "/v1/tasks/{id}/auction",
		rights: allRoles,
		query:  []parameter{backParam},
		fails:  append(slices.Clone(taskErrors), api.AuctionExpired, api.NodeUnreachable),
		about:  "get the bids and the winner of a task's latest auction; n=1 selects the previous auction",
	})
	explainTask = jsonRoute((*Server).explain, route{
		id: "explainTask", method: "GET", path: "/v1/tasks/{id}/explain",
		rights: allRoles,
		fails:  taskErrors,
		about:  "explain why a task is on its node, or why it is not placed",
	})
	explainJob = jsonRoute((*Server).explain, route{
		id: "explainJob", method: "GET", path: "/v1/jobs/{name}/explain",
		rights: allRoles,
		fails:  taskErrors,
		about:  "explain the placement of a job's tasks, and why nodes refused pending tasks",
	})
)

// maxBack is the maximum value of the n parameter. No node keeps more auctions than this.
const maxBack = 10_000

func (s *Server) auction(_ http.ResponseWriter, r *http.Request) (api.Sheet, error) {
	back := 0
	if n := r.URL.Query().Get("n"); n != "" {
		var err error
		back, err = strconv.Atoi(n)
		if err != nil || back < 0 || back > maxBack {
			return api.Sheet{}, api.Errorf(api.BadQuery, "n=%.40q is not a number from 0 to %d", n, maxBack)
		}
	}
	return s.cfg.Service.Auction(r.Context(), r.PathValue("id"), back)
}

func (s *Server) explain(_ http.ResponseWriter, r *http.Request) (api.Explanation, error) {
	name, err := jobOrTask(r)
	if err != nil {
		return api.Explanation{}, err
	}
	return s.cfg.Service.Explain(r.Context(), name)
}

// Explain implements api.Service.
func (c *Client) Explain(ctx context.Context, name string) (api.Explanation, error) {
	return explainRoute(name).call(ctx, c, request{name: name})
}

// ExplainPath returns the path that explains a job or a task.
func ExplainPath(name string) string { return explainRoute(name).url(name, nil) }

// explainRoute returns the route that explains name, which is a job or a task.
func explainRoute(name string) routeTo[api.Explanation] {
	if api.ValidJobName(name) {
		return explainJob
	}
	return explainTask
}

// Auction implements api.Service.
func (c *Client) Auction(ctx context.Context, id string, back int) (api.Sheet, error) {
	return getTaskAuction.call(ctx, c, request{name: id, query: auctionQuery(back)})
}

// AuctionPath returns the URL path of a task's auction. A back of 0 selects the latest auction, 1 the previous auction, and so on.
func AuctionPath(id string, back int) string { return getTaskAuction.url(id, auctionQuery(back)) }

// auctionQuery returns the query for [AuctionPath].
func auctionQuery(back int) url.Values {
	if back <= 0 {
		return nil
	}
	return parameters("n", strconv.Itoa(back))
}
