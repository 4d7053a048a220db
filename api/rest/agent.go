package rest

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

const pathReady = "/readyz"

// Routes for the local agent.
var (
	getIndex = route{
		id: "getIndex", method: "GET", path: "/{$}",
		rights: allRoles,
		media:  textOnly, handle: (*Server).index,
		about: "list all routes; browsers that accept text/html get the dashboard",
	}
	getOpenAPI = route{
		id: "getOpenAPI", method: "GET", path: "/openapi.json",
		rights: allRoles,
		out:    map[string]any{}, handle: (*Server).openAPI,
		about: "get the OpenAPI 3.0 description of this API",
	}
	getHealth = route{
		id: "getHealth", method: "GET", path: pathHealth,
		rights: allRoles,
		media:  textOnly, handle: (*Server).health,
		about: "check liveness; returns 200 while the agent is running",
	}
	getReady = route{
		id: "getReady", method: "GET", path: pathReady,
		rights: allRoles,
		media:  textOnly, handle: (*Server).ready,
		fails: []api.Code{api.NotReady},
		about: "check readiness; returns 200 if the node accepts requests, or 503 with the reason",
	}
	getMetrics = route{
		id: "getMetrics", method: "GET", path: "/metrics",
		rights: allRoles,
		media:  textOnly, handle: (*Server).metrics,
		about: "get the Prometheus metrics of this node",
	}
	getVersion = readRoute(api.Service.Version, route{
		id: "getVersion", method: "GET", path: "/v1/version",
		rights: allRoles,
		about:  "get the version of orch on this node",
	})
)

// index serves a human-readable list of all routes.
func (s *Server) index(w http.ResponseWriter, _ *http.Request) error {
	var b strings.Builder
	b.WriteString("This is the HTTP API of orch, a container scheduler without a master. Every node can answer every request.\n\n")
	for _, rt := range s.routes {
		query := ""
		if len(rt.query) > 0 {
			query = "?" + strings.Join(rt.queryNames(), "&")
		}
		fmt.Fprintf(&b, "%-6s  %s\n        %s\n", rt.method, strings.TrimSuffix(rt.path, "{$}")+query, rt.about)
	}
	b.WriteString("\nBodies are application/json. Errors are application/problem+json (RFC 9457).\n")
	return writeText(w, b.String())
}

// document is the description of the API as OpenAPI 3.0. TestOpenAPI generates it from the
// routes and the types in package api.
//
//go:embed openapi.json
var document []byte

func (s *Server) openAPI(w http.ResponseWriter, _ *http.Request) error {
	return send(w, mediaJSON, http.StatusOK, document)
}

func (s *Server) health(w http.ResponseWriter, r *http.Request) error {
	s.prove(w.Header(), r)
	return writeText(w, "ok\n")
}

func (s *Server) ready(w http.ResponseWriter, r *http.Request) error {
	err := s.cfg.Service.Ready(r.Context())
	var known *api.Error
	switch {
	case err == nil:
		return writeText(w, "ready\n")
	case errors.As(err, &known):
		return err
	}
	return api.Errorf(api.NotReady, "%s", err)
}

func (s *Server) metrics(w http.ResponseWriter, r *http.Request) error {
	if s.cfg.Metrics == nil {
		return writeText(w, "")
	}
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(writeTimeout)) // test recorders do not support deadlines
	s.cfg.Metrics.ServeHTTP(w, r)
	return nil
}

// Ready implements api.Service.
func (c *Client) Ready(ctx context.Context) error {
	_, err := c.Raw(ctx, getReady.path)
	return err
}

// Version implements api.Service.
func (c *Client) Version(ctx context.Context) (api.Version, error) {
	return getVersion.call(ctx, c, request{})
}
