package rest_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

// tokens are the tokens of a server in these tests, by value.
var tokens = map[string]api.Token{
	api.TokenPrefix + "READ":  {Name: "viewer", Role: api.ReadRole},
	api.TokenPrefix + "SHOP":  {Name: "ci", Role: api.DeployRole, Projects: []string{"shop"}, Allow: []string{api.AllowNetworkVolumes}},
	api.TokenPrefix + "ADMIN": {Name: "boss", Role: api.AdminRole},
	api.TokenPrefix + "LATER": {Name: "later", Role: "a role of a later release"},
}

func withTokens(cfg *rest.Config) {
	cfg.Tokens = func(value string) (api.Token, bool) {
		t, ok := tokens[value]
		return t, ok
	}
}

// TestEveryRouteHasRights fails for a new route until it says which roles may use it.
func TestEveryRouteHasRights(t *testing.T) {
	var ids []string
	for _, rt := range rest.Routes() {
		ids = append(ids, rt.ID)
	}
	got := rest.Rights()
	slices.Sort(ids)
	slices.Sort(got)
	equal(t, "the routes that state their rights", got, ids)
}

// projects returns a service with a job of the project shop and one of blog. Their variables and the options of their
// volumes have the password hunter2.
func projects() *fake {
	f := newFake()
	for _, project := range []string{"shop", "blog"} {
		job := api.NewJob()
		job.Name, job.Image = project+"-web", "nginx"
		job.Labels = map[string]string{api.LabelProject: project}
		job.Env = map[string]string{"PASSWORD": "hunter2"}
		job.Volumes = []api.Volume{{Type: "volume", Source: project + "_data", Target: "/data",
			Options: map[string]string{"type": "cifs", "o": "password=hunter2"}}}
		f.stored[job.Name] = job
	}
	return f
}

// askWith sends a request with a token, and returns the status and the body.
func askWith(t *testing.T, url, method, path, body, token string) (status int, answer string) {
	t.Helper()
	res, answer := ask(t, request(t, method, url+path, body, "Authorization", "Bearer "+token))
	return res.StatusCode, answer
}

func TestRoles(t *testing.T) {
	srv := serve(t, projects(), withTokens)
	const read, shop, boss = api.TokenPrefix + "READ", api.TokenPrefix + "SHOP", api.TokenPrefix + "ADMIN"
	const exec, job = `{"command":["env"]}`, `{"name":"x","image":"nginx"}`
	for _, test := range []struct {
		token, method, path, body string
		want                      int
	}{
		{read, "GET", "/v1/jobs/shop-web", "", 200},
		{read, "GET", "/v1/jobs/shop-web/logs", "", 200},
		{read, "GET", "/v1/secrets", "", 200},
		{read, "GET", "/v1/tokens", "", 403},
		{read, "POST", "/v1/jobs", job, 403},
		{read, "PUT", "/v1/jobs/shop-web", job, 403},
		{read, "DELETE", "/v1/jobs/shop-web", "", 403},
		{read, "POST", "/v1/tasks/shop-web.0/exec", exec, 403},
		{read, "GET", "/v1/tasks/shop-web.0/exec", "", 403},
		{read, "PUT", "/v1/secrets/shop_key", `{"value":"eA=="}`, 403},
		{read, "POST", "/v1/volumes/shop_data/verify", "", 403},
		{read, "POST", "/v1/cluster/join", `{"token":"x"}`, 403},

		{shop, "GET", "/v1/jobs/blog-web", "", 200},
		{shop, "GET", "/v1/jobs/shop-web/logs", "", 200},
		{shop, "GET", "/v1/jobs/blog-web/logs", "", 403},
		{shop, "GET", "/v1/logs?name=shop-web,blog-web", "", 403},
		{shop, "GET", "/v1/logs?name=shop-web,blog-web.0", "", 403},
		{shop, "GET", "/v1/logs?name=shop-web,%20blog-web", "", 422},
		{shop, "GET", "/v1/logs?project=shop", "", 200},
		{shop, "GET", "/v1/logs?project=blog", "", 403},
		{shop, "GET", "/v1/logs?project=shop&name=blog-web", "", 403},
		{shop, "GET", "/v1/jobs/shop-web/logs?name=x", "", 400},
		{shop, "POST", "/v1/jobs/shop-web/scale", `{"replicas":2}`, 200},
		{shop, "POST", "/v1/jobs/blog-web/scale", `{"replicas":2}`, 403},
		{shop, "POST", "/v1/tasks/shop-web.0/exec", exec, 200},
		{shop, "POST", "/v1/tasks/shop-web.0/exec", `{"command":["env"],"privileged":true}`, 403},
		{shop, "POST", "/v1/tasks/blog-web.0/exec", exec, 403},
		{shop, "POST", "/v1/tasks/blog-web.0@2/exec", exec, 403},
		{shop, "POST", "/v1/tasks/blog-web/exec", exec, 403},
		{shop, "PUT", "/v1/secrets/shop_key", `{"value":"eA=="}`, 200},
		{shop, "PUT", "/v1/secrets/login@docker.io", `{"value":"eA=="}`, 403},
		{shop, "PUT", "/v1/secrets/blog_key", `{"value":"eA=="}`, 403},
		{shop, "DELETE", "/v1/secrets/gone", "", 403},
		{shop, "GET", "/v1/rebalance", "", 200},
		{shop, "POST", "/v1/rebalance", "", 403},
		{read, "POST", "/v1/rebalance", "", 403},
		{shop, "POST", "/v1/volumes/shop_data/verify", "", 200},
		{shop, "POST", "/v1/volumes/blog_data/verify", "", 403},
		{shop, "POST", "/v1/nodes/n2/drain", "", 403},
		{shop, "POST", "/v1/cluster/leave", `{"force":true}`, 403},
		{shop, "POST", "/v1/tokens", `{"name":"x","role":"admin"}`, 403},

		{boss, "GET", "/v1/tokens", "", 200},
		{boss, "POST", "/v1/tasks/blog-web.0/exec", exec, 200},
		{api.TokenPrefix + "LATER", "GET", "/v1/jobs", "", 403},
		{api.TokenPrefix + "LATER", "GET", "/healthz", "", 200},
		{api.TokenPrefix + "GONE", "GET", "/v1/jobs", "", 401},
		{api.TokenPrefix + "GONE", "GET", "/healthz", "", 200},
		{"anything else", "GET", "/v1/jobs", "", 200}, // this API needs no token
	} {
		got, answer := askWith(t, srv.URL, test.method, test.path, test.body, test.token)
		if got != test.want {
			t.Errorf("%s: %s %s: status %d, want %d: %s", tokens[test.token].Name, test.method, test.path, got, test.want, answer)
		}
	}
}

// Nothing that the role read can ask for has the value of a variable.
func TestHiddenValues(t *testing.T) {
	srv := serve(t, projects(), withTokens)
	paths := []string{"/v1/jobs/shop-web?generation=1", "/v1/jobs?label=orch.project", "/v1/jobs/shop-web/wait?timeout=1s"}
	for _, rt := range rest.Routes() {
		if rt.Method == http.MethodGet && !slices.Contains(rt.Query, "follow") {
			paths = append(paths, strings.NewReplacer("{name}", "shop-web", "{id}", "shop-web.0", "{$}", "").Replace(rt.Path))
		}
	}
	shown := 0
	for _, path := range paths {
		if _, answer := askWith(t, srv.URL, "GET", path, "", api.TokenPrefix+"ADMIN"); strings.Contains(answer, "hunter2") {
			shown++
		}
		if _, answer := askWith(t, srv.URL, "GET", path, "", api.TokenPrefix+"READ"); strings.Contains(answer, "hunter2") {
			t.Errorf("GET %s shows a value to the role read: %s", path, answer)
		}
	}
	if shown < 4 {
		t.Errorf("only %d of the paths show a value to an admin, so this test proves little", shown)
	}
	_, answer := askWith(t, srv.URL, "GET", "/v1/jobs", "", api.TokenPrefix+"SHOP")
	equal(t, "values that the deployer of one project sees", strings.Count(answer, `"PASSWORD":"hunter2"`), 1)
	equal(t, "values that are hidden from it", strings.Count(answer, `"PASSWORD":"(hidden)"`), 1)
	status, answer := askWith(t, srv.URL, "POST", "/v1/jobs", `{"name":"blog-web","image":"nginx"}`, api.TokenPrefix+"SHOP")
	if status != http.StatusConflict || strings.Contains(answer, "hunter2") {
		t.Errorf("the error about a taken name: %d, %s; want 409 without the password", status, answer)
	}
}

// A browser gets no more rights than who lets it in.
func TestSessionsHaveTheRightsOfTheirToken(t *testing.T) {
	srv := serve(t, projects(), func(cfg *rest.Config) {
		withTokens(cfg)
		cfg.Token, cfg.SessionKey = "secret", "key"
	})
	for token, want := range map[string]int{api.TokenPrefix + "READ": 403, api.TokenPrefix + "ADMIN": 200, "secret": 200} {
		for _, path := range []string{"/v1/session/code", "/v1/session"} {
			status, answer := askWith(t, srv.URL, "POST", path, "", token)
			var session api.Session
			if err := json.Unmarshal([]byte(answer), &session); err != nil || status != http.StatusOK {
				t.Fatalf("POST %s: %d, %s", path, status, answer)
			}
			token = session.Token
		}
		if status, answer := askWith(t, srv.URL, "GET", "/v1/tokens", "", token); status != want {
			t.Errorf("a session lists the tokens: %d, %s; want %d", status, answer, want)
		}
	}
}

// A stream ends soon after its token was removed.
func TestStreamsEndWithTheirToken(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		var removed atomic.Bool
		f := newFake()
		f.happens = make(chan api.Event)
		s := rest.NewServer(rest.Config{Service: f, View: testView, Log: silent(), Tokens: func(value string) (api.Token, bool) {
			return api.Token{Name: "viewer", Role: api.ReadRole}, !removed.Load()
		}})
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			s.ServeHTTP(httptest.NewRecorder(),
				request(t, "GET", "http://localhost/v1/events", "", "Authorization", "Bearer "+api.TokenPrefix+"READ"))
		}()
		synctest.Wait()
		select {
		case <-ended:
			t.Fatal("the stream has ended although the token works")
		default:
		}
		removed.Store(true)
		<-ended // fails the test if it blocks for ever
	})
}
