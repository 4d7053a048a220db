package rest_test

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

// An auditedServer keeps its log at the default level.
type auditedServer struct {
	*rest.Server
	lines chan string
}

func newAuditedServer(service api.Service, change func(*rest.Config)) *auditedServer {
	s := &auditedServer{lines: make(chan string, 1000)}
	log := logrus.New()
	log.SetOutput(s)
	cfg := rest.Config{Service: service, View: testView, Log: log, Token: "hunter2", SessionKey: "key", TrustSockets: true}
	withTokens(&cfg)
	if change != nil {
		change(&cfg)
	}
	s.Server = rest.NewServer(cfg)
	return s
}

func (s *auditedServer) Write(line []byte) (int, error) {
	s.lines <- strings.ReplaceAll(string(line), `"`, "")
	return len(line), nil
}

// send serves a request from 192.0.2.1:1234. The target is a method and a path.
func (s *auditedServer) send(ctx context.Context, target, body, token string) (w *httptest.ResponseRecorder) {
	defer func() { _ = recover() }() // an aborted response
	method, path, _ := strings.Cut(target, " ")
	r := httptest.NewRequestWithContext(ctx, method, "http://localhost"+path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Authorization", "Bearer "+token)
	w = httptest.NewRecorder()
	s.ServeHTTP(w, r)
	return w
}

// signIn returns the session or code that a route gives for a token.
func (s *auditedServer) signIn(t *testing.T, path, token string) string {
	t.Helper()
	var session api.Session
	testkit.Must(t, json.Unmarshal(s.send(t.Context(), "POST "+path, "", token).Body.Bytes(), &session))
	s.wantLines(t, path, 1, "status=200")
	return session.Token
}

// wantLines checks that count lines were logged since the last call, each with all parts and without the password hunter2.
func (s *auditedServer) wantLines(t *testing.T, what string, count int, parts ...string) {
	t.Helper()
	equal(t, "lines for "+what, len(s.lines), count)
	for len(s.lines) > 0 {
		line := <-s.lines
		lacks := func(part string) bool { return !strings.Contains(line, part) }
		if slices.ContainsFunc(parts, lacks) || !lacks("hunter2") {
			t.Errorf("%s: got %q, want %q and no secret", what, line, parts)
		}
	}
}

func TestEveryWriteIsLogged(t *testing.T) {
	for _, rt := range rest.Routes() {
		if rt.Method == http.MethodGet || rt.ID == "planJob" || rt.ID == "countImageLayers" {
			continue
		}
		s := newAuditedServer(projects(), nil)
		path := wildcard.ReplaceAllString(rt.Path, "shop-web")
		s.send(t.Context(), rt.Method+" "+path, rt.Example, "hunter2")
		s.wantLines(t, rt.ID, 1, "method="+rt.Method, "path="+path, "token=(admin)", "from=192.0.2.1:1234")
	}
}

func TestWhatIsLogged(t *testing.T) {
	const job = `{"name":"new","image":"x","env":{"A":"hunter2"}}`
	s := newAuditedServer(projects(), nil)
	session := s.signIn(t, "/v1/session", api.TokenPrefix+"ADMIN")
	for _, test := range []struct{ target, body, want string }{
		{"GET /v1/jobs", "", ""},
		{"POST /v1/jobs?dry_run", job, ""},
		{"POST /v1/jobs/new/plan", `{"job":` + job + `}`, ""},
		{"POST /v1/images/layers", `{}`, ""},
		{"POST /v1/paths", `{"node":"n1","path":"/srv"}`, ""},
		{"POST /v1/projects/shop/lock", `{"action":"renew","deploy":"K7QW2M4X"}`, ""},
		{"POST /v1/jobs?dry_run=false", job, "name=new"},
		{"DELETE /v1/jobs/new?force=true", "", "path=/v1/jobs/new?force=true"},
		{"DELETE /v1/jobs/new?token=hunter2", "", "status=400"},
		{"DELETE /v1/jobs/" + api.TokenPrefix + "hunter2", "", "path=/v1/jobs/(hidden)"},
		{"DELETE /v1/jobs/https:%2F%2Fntfy.example%2Fhunter2", "", "path=/v1/jobs/(hidden)"},
		{"POST /v1/tasks/shop-web.0/exec", `{"command":["fail"]}`, "/exec"}, // the response is aborted
		{"GET /v1/tasks/shop-web.0/exec", "", "/exec"},
	} {
		s.send(t.Context(), test.target, test.body, session)
		s.wantLines(t, test.target, min(len(test.want), 1), test.want, "token=boss")
	}

	socket := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.UnixAddr{Net: "unix"})
	s.send(socket, "POST /v1/jobs/shop-web/stop", "", "")
	s.wantLines(t, "the socket", 1, "from=unix-socket", "token=(none)", "status=200")
}

func TestWritesOfARollbackAreLoggedWithItsClient(t *testing.T) {
	s := newAuditedServer(projects(), func(cfg *rest.Config) {
		cfg.RollBack = func(ctx context.Context, call rest.Rollback) int {
			c, err := rest.NewClientWithDialers([]string{"inside"}, "", map[string]rest.DialFunc{"inside": call.Dial})
			testkit.Must(t, err)
			defer c.Close()
			_, err = c.Stop(ctx, call.Job, api.WriteOptions{})
			testkit.Must(t, err)
			return 0
		}
	})
	s.send(t.Context(), "POST /v1/jobs/shop-web/rollback", "", api.TokenPrefix+"SHOP")
	s.wantLines(t, "the rollback and its write", 2, "from=192.0.2.1:1234", "token=ci")
}

func TestRefusedTokensAreLoggedAtALimitedRate(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		s := newAuditedServer(projects(), nil)
		for range 20 {
			for _, target := range []string{"GET /v1/tokens", "DELETE /v1/jobs/shop-web?dry_run"} {
				equal(t, target, s.send(t.Context(), target, "", api.TokenPrefix+"READ").Code, 403)
			}
		}
		s.wantLines(t, "the reads and dry runs of a valid token", 0)

		for _, target := range []string{"GET /v1/jobs", "DELETE /v1/jobs/shop-web"} {
			for range 100 {
				s.send(t.Context(), target, "", api.TokenPrefix+"hunter2")
			}
			s.wantLines(t, target, 10, "request refused", "token=(invalid)", "from=192.0.2.1:1234")
		}
		time.Sleep(2 * time.Minute)
		s.send(t.Context(), "DELETE /v1/jobs/shop-web?dry_run", "", api.TokenPrefix+"hunter2")
		s.wantLines(t, "a later refusal", 1, "omitted=90", "dry_run=true", "status=401")
	})
}

func TestRefusedEntriesIntoTasksAreLogged(t *testing.T) {
	s := newAuditedServer(projects(), nil)
	client := dial(t, api.TokenPrefix+"SHOP", startServer(t, s.HTTP()).URL)
	_, err := client.Exec(t.Context(), "shop-web.0", api.Exec{Command: []string{"id"}, Privileged: true}, api.ExecClient{})
	equal(t, "the error", api.CodeOf(err), api.Forbidden)
	s.lines <- <-s.lines // the server logs after the client has closed the connection
	s.wantLines(t, "a WebSocket", 1, "request refused", "status=403", "token=ci", "command=id")

	s.send(t.Context(), "GET /v1/tasks/blog-web.0/port-forward?port=80", "", api.TokenPrefix+"SHOP")
	s.wantLines(t, "a forwarded port", 1, "request refused", "status=403")
}

func TestExecReportsTheRemovalOfItsToken(t *testing.T) {
	var isRevoked atomic.Bool
	f := projects()
	server := serve(t, f, func(cfg *rest.Config) {
		cfg.Tokens = func(value string) (api.Token, bool) { return tokens[value], !isRevoked.Load() }
	})
	streams := api.ExecClient{Stdout: cancelling(func() { isRevoked.Store(true) }), Stderr: io.Discard}
	_, err := dial(t, api.TokenPrefix+"SHOP", server.URL).Exec(t.Context(), "shop-web.0", api.Exec{Command: []string{"signal"}}, streams)
	equal(t, "the client's error", api.CodeOf(err), api.Unauthorized)
	equal(t, "the command's error", <-f.logEnded, context.Canceled)
}

// An API that needs no token must not make an admin of a browser whose code is used or whose session has expired.
func TestSpentSignInsAreRefused(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		s := newAuditedServer(projects(), func(cfg *rest.Config) { cfg.Token = "" })
		code := s.signIn(t, "/v1/session/code", api.TokenPrefix+"READ")
		session := s.signIn(t, "/v1/session", code)
		equal(t, "a used code", s.send(t.Context(), "POST /v1/session", "", code).Code, 401)
		time.Sleep(25 * time.Hour)
		equal(t, "an expired session", s.send(t.Context(), "GET /v1/tokens", "", session).Code, 401)
	})
}

// silentTasks is a service whose commands and logs have no output and no end.
type silentTasks struct{ *fake }

func (silentTasks) Exec(ctx context.Context, _ string, _ api.Exec, _ api.ExecClient) (api.ExecEnd, error) {
	<-ctx.Done()
	return api.ExecEnd{}, ctx.Err()
}

func (silentTasks) Logs(ctx context.Context, _ []string, _ api.LogOptions, _ func(api.LogLine) error) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestStreamsEndWithTheirRights(t *testing.T) {
	for _, test := range []struct {
		target, change string
		want           api.Code
	}{
		{"POST /v1/tasks/shop-web.0/exec", "revoke", api.Unauthorized},
		{"POST /v1/tasks/shop-web.0/exec", "move", api.Forbidden},
		{"GET /v1/jobs/shop-web/logs?follow", "move", api.Forbidden},
		{"GET /v1/jobs/shop-web/logs?follow", "remove", ""}, // its tasks still write while they stop
	} {
		testkit.InVirtualTime(t, func(t *testing.T) {
			var isRevoked atomic.Bool
			s := newAuditedServer(silentTasks{projects()}, func(cfg *rest.Config) {
				cfg.Tokens = func(value string) (api.Token, bool) { return tokens[value], !isRevoked.Load() }
			})
			ended := make(chan *httptest.ResponseRecorder, 1)
			go func() { ended <- s.send(t.Context(), test.target, `{"command":["sleep"]}`, api.TokenPrefix+"SHOP") }()
			synctest.Wait()

			switch test.change {
			case "revoke":
				isRevoked.Store(true)
			case "move":
				s.send(t.Context(), "PUT /v1/jobs/shop-web", `{"image":"x","labels":{"orch.project":"blog"}}`, "hunter2")
			case "remove":
				s.send(t.Context(), "DELETE /v1/jobs/shop-web", "", "hunter2")
			}
			time.Sleep(2 * time.Second)

			what := test.target + " after " + test.change
			equal(t, what+" has ended", len(ended) == 1, test.want != "")
			if len(ended) == 1 && strings.HasPrefix(test.target, "POST") { // a followed log has sent its status already
				equal(t, what, (<-ended).Code, rest.Status(test.want))
			}
		})
	}
}
