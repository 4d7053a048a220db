package peer_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// A Peer gets its methods from embedded parts. If two of them have a method of the same name, it has neither, and the compiler does not
// notice that for the methods outside api.Service.
func TestNodeSupportsEveryRoute(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1, Tunnels: true}, func(t *testing.T, c *peertest.Cluster) {
		c.Reconfigure(func(_ *peertest.Node, cfg *peer.Config) { cfg.Webhooks = peertest.OutsideService(http.NotFound) })
		agent := c.Nodes[0].Agent
		for id, why := range unsupportedRoutes(t, agent.Peer, agent.View) {
			t.Errorf("the node does not support %s: %s", id, why)
		}

		// This handler checks the request before it looks for its method.
		bare := unsupportedRoutes(t, struct{ api.Service }{agent.Peer}, agent.View)
		if bare["forwardPort"] == "" {
			t.Error("forwardPort is supported without its method, so its request proves nothing")
		}
	})
}

// unsupportedRoutes sends a request for each route in openapi.json. It returns why the server does not support some,
// by their ids.
func unsupportedRoutes(t *testing.T, service api.Service, view func() api.View) map[string]string {
	t.Helper()
	log := logrus.New()
	log.SetOutput(io.Discard)
	rollBack := func(context.Context, rest.Rollback) int { return 0 } // the agent adds it, and not the node
	server := rest.NewServer(rest.Config{Service: service, View: view, SessionKey: "key", RollBack: rollBack, Log: log})
	ask := func(r *http.Request) *httptest.ResponseRecorder {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second) // ends streams
		defer cancel()
		r.Host = "localhost"
		w := httptest.NewRecorder()
		server.ServeHTTP(w, r.WithContext(ctx))
		return w
	}
	var doc openAPI
	testkit.Must(t, json.Unmarshal(ask(httptest.NewRequest(http.MethodGet, "/openapi.json", nil)).Body.Bytes(), &doc))

	found := map[string]string{}
	for _, pattern := range slices.Sorted(maps.Keys(doc.Paths)) {
		for _, method := range slices.Sorted(maps.Keys(doc.Paths[pattern])) {
			id := doc.Paths[pattern][method].OperationID
			if id == "joinCluster" || id == "leaveCluster" || id == "rotateSecret" {
				continue // they would end the cluster of the test, and the compiler checks their methods
			}
			w := ask(doc.request(pattern, method))
			if w.Code != rest.Status(api.NotSupported) {
				continue
			}
			var problem struct {
				Code   api.Code
				Detail string
			}
			testkit.Must(t, json.Unmarshal(w.Body.Bytes(), &problem))
			lacksEngine := strings.HasSuffix(problem.Detail, "does not run containers") // the node's own method says so
			if problem.Code == api.NotSupported && !lacksEngine {
				found[id] = problem.Detail
			}
		}
	}
	return found
}

// openAPI is the part of openapi.json that requests are made from.
type openAPI struct {
	Paths map[string]map[string]struct {
		OperationID string
		RequestBody struct {
			Content map[string]struct {
				Schema struct {
					Ref string `json:"$ref"`
				}
			}
		}
	}
	Components struct {
		Schemas map[string]struct{ Example json.RawMessage }
	}
}

// request returns a well-formed request for a route, with its example as the body. The path names nothing that exists.
func (doc openAPI) request(pattern, method string) *http.Request {
	op := doc.Paths[pattern][method]
	target := strings.NewReplacer("{name}", "none", "{id}", "none.0").Replace(pattern)
	header := http.Header{}
	switch op.OperationID {
	case "createJob":
		target += "?dry_run"
	case "forwardPort":
		target += "?port=80"
		header.Set("Upgrade", "websocket")
	case "loadImage":
		target += "?image=app:1&image_id=sha256:" + strings.Repeat("9f", 32)
	}
	var body []byte
	for media, content := range op.RequestBody.Content {
		header.Set("Content-Type", media)
		body = doc.Components.Schemas[path.Base(content.Schema.Ref)].Example
	}
	r := httptest.NewRequest(strings.ToUpper(method), target, bytes.NewReader(body))
	r.Header = header
	return r
}
