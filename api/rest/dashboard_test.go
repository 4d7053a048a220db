package rest_test

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

// browser is the header Accept of browsers for a page.
const browser = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"

// browse asks for a page as browsers do. It returns the answer and its body.
func browse(t *testing.T, url string, headers ...string) (*http.Response, string) {
	t.Helper()
	return ask(t, request(t, "GET", url, "", append([]string{"Accept", browser}, headers...)...))
}

func TestPage(t *testing.T) {
	const nasty = `"><script>alert(1)</script>`
	f := newFake()
	job := api.NewJob()
	job.Name, job.Image = "web", nasty
	f.put(job)
	srv := serve(t, f, nil)
	for path, want := range map[string]string{
		"/": "&lt;script&gt;alert(1)", "/?job=web": "<h2>Tasks</h2>",
		"/?logs": `data-of="name=web"`, "/?events": "What happened", "/?save": "The last hour",
		"/?job=none": "Not found", "/?task=%3Cb%3E": "&lt;b&gt;",
	} {
		res, body := browse(t, srv.URL+path)
		if !strings.HasPrefix(res.Header.Get("Content-Type"), "text/html") ||
			!strings.Contains(body, want) || strings.Contains(body, nasty) {
			t.Errorf("GET %s = %s %s; want HTML with %s, and text of users as text:\n%s",
				path, res.Status, res.Header.Get("Content-Type"), want, body)
		}
	}
	if res, body := ask(t, request(t, "GET", srv.URL+"/", "", "Accept", "*/*")); res.Header.Get("Content-Type") !=
		"text/plain; charset=utf-8" {
		t.Errorf("GET / of a program = %s; want text:\n%s", res.Header.Get("Content-Type"), body)
	}
}

func TestPageIsMadeOnce(t *testing.T) {
	f := newFake()
	srv := serve(t, f, nil)
	part := func(headers ...string) *http.Response {
		res, _ := browse(t, srv.URL+"/", append([]string{"Orch-Part", "true"}, headers...)...)
		return res
	}
	tag := part().Header.Get("ETag")
	before := len(f.called())
	if res := part("If-None-Match", tag); res.StatusCode != http.StatusNotModified {
		t.Errorf("the same page again = %s, want 304", res.Status)
	}
	if asked := f.called()[before:]; len(asked) > 0 {
		t.Errorf("the same page again asked for %v, want nothing", asked)
	}
}

func TestSessions(t *testing.T) {
	closed := func(c *rest.Config) { c.Token, c.SessionKey = "s3cret", "s3cret" }
	here, there := serve(t, newFake(), closed), serve(t, newFake(), closed)
	res, body := browse(t, here.URL+"/")
	if res.StatusCode != http.StatusOK || !strings.Contains(body, "Sign in") || res.Header.Get("Orch-Node") != "" {
		t.Errorf("without a token: %s from %q, want a page that signs in and names no node:\n%s",
			res.Status, res.Header.Get("Orch-Node"), body)
	}
	if res, _ := browse(t, here.URL+"/", "Orch-Part", "true"); res.StatusCode != http.StatusUnauthorized {
		t.Errorf("the content without a token: %s, want 401", res.Status)
	}
	code, err := dial(t, "s3cret", here.URL).SignInCode(t.Context())
	testkit.Must(t, err)
	proxied := []string{"Host", "orch.example", "Origin", "https://elsewhere.example"}
	if _, err := dial(t, code.Token, here.URL).Jobs(t.Context()); api.CodeOf(err) != api.Unauthorized {
		t.Errorf("the code as a token: %v, want %s", err, api.Unauthorized)
	}
	post := func(url, token string) (*http.Response, string) {
		return ask(t, request(t, "POST", url+"/v1/session", "", append(proxied, "Authorization", "Bearer "+token)...))
	}
	res, body = post(here.URL, code.Token)
	var session api.Session
	if err := json.Unmarshal([]byte(body), &session); err != nil || res.StatusCode != http.StatusOK {
		t.Fatalf("the code gives %s %s, want a session", res.Status, body)
	}
	if res, _ := post(here.URL, code.Token); res.StatusCode != http.StatusUnauthorized {
		t.Errorf("the code for the second time: %s, want 401", res.Status)
	}
	for token, want := range map[string]int{session.Token: 200, session.Token + "x": 401,
		"orch-session-1-zzzzzz-" + session.Token[22:]: 401, "orch-session-1-": 401} {
		res, _ := ask(t, request(t, "POST", there.URL+"/v1/jobs/web/stop", "", append(proxied, "Authorization", "Bearer "+token)...))
		if got := res.StatusCode; got != want && (want != 200 || got != http.StatusNotFound) {
			t.Errorf("another node answers %s to the token %s, want %d, or 404 for a job that does not exist", res.Status, token, want)
		}
	}
}

// TestSessionsWithoutToken checks that a page behind a proxy can change things on a node that needs no token.
func TestSessionsWithoutToken(t *testing.T) {
	srv := serve(t, newFake(), func(c *rest.Config) { c.SessionKey = "k" })
	session, err := dial(t, "", srv.URL).SignIn(t.Context())
	testkit.Must(t, err)
	for auth, want := range map[string]int{"Bearer " + session.Token: http.StatusNotFound, "": http.StatusForbidden} {
		res, _ := ask(t, request(t, "POST", srv.URL+"/v1/jobs/none/stop", "", "Origin", "https://orch.example", "Authorization", auth))
		if res.StatusCode != want {
			t.Errorf("with %q: %s, want %d", auth, res.Status, want)
		}
	}
}

func TestEditedJobIsReviewed(t *testing.T) {
	f := newFake()
	job := api.NewJob()
	job.Name, job.Image = "web", "nginx"
	job.Env = map[string]string{"A": "unhealthy: still here"} // a message with these words would be redacted
	job.Labels = map[string]string{api.LabelProject: "shop"}
	f.put(job)
	stored, err := f.Job(t.Context(), "web")
	testkit.Must(t, err)
	srv := serve(t, f, func(cfg *rest.Config) {
		cfg.Tokens = func(string) (api.Token, bool) {
			return api.Token{Name: "ci", Role: api.DeployRole, Projects: []string{"shop"}}, true
		}
	})

	for text, want := range map[string]string{
		"image: nginx:1.27\nenv: {A: (hidden)}": `\"A\":\"unhealthy: still here\"},\"replicas\":1`,
		"image: nginx\nenv:\n  B: (hidden)":     "line 3: env/B: has no stored value",
		"image: nginx\nname: other":             "line 2: name: must stay web",
		"image: nginx\nreplicas: -1":            "line 2: replicas: ",
		`{"image": "nginx",}`:                   "is not JSON",
	} {
		url := srv.URL + "/?edit=web&etag=" + stored.ETag
		res, err := srv.Client().Do(request(t, "POST", url, text, "Orch-Part", "true", "Authorization", "Bearer "+api.TokenPrefix+"CI"))
		testkit.Must(t, err)
		got, err := io.ReadAll(res.Body)
		testkit.Must(t, err)
		testkit.Must(t, res.Body.Close())
		if !strings.Contains(string(got), want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}
