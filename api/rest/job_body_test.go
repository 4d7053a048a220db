package rest_test

import (
	"encoding/json"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
)

// sendAs sends a body of a media type to a new server.
func sendAs(method, path, media, body string) (*fake, *httptest.ResponseRecorder) {
	node, rec := newFake(), httptest.NewRecorder()
	req := httptest.NewRequest(method, "http://localhost"+path, strings.NewReader(body))
	req.Header.Set("Content-Type", media)
	newServer(node).ServeHTTP(rec, req)
	return node, rec
}

func TestJobAsYAML(t *testing.T) {
	const body = "x-env: &env {V: 1.10}\r\nname: web # the site\r\nimage: nginx\r\nreplicas: 2\r\nenv: *env\r\n"
	for _, media := range []string{"application/yaml", "application/x-yaml", "text/yaml; charset=UTF-8"} {
		for method, path := range map[string]string{"POST": "/v1/jobs", "PUT": "/v1/jobs/web"} {
			node, rec := sendAs(method, path, media, body)
			equal(t, method+" "+media, rec.Code, 201)
			equal(t, "replicas", node.stored["web"].Replicas, 2)
			equal(t, "variable", node.stored["web"].Env["V"], "1.10")
		}
	}
}

func TestFaultsInYAML(t *testing.T) {
	const good, yaml = "name: web\nimage: nginx\n", "application/yaml"
	expanding := func(copies int) string {
		return good + "x-a: &a " + strings.Repeat("a", 32<<10) + "\ncommand: [" + strings.Repeat("*a, ", copies) + "]\n"
	}

	for _, tt := range []struct {
		what, media, body string
		status            int
		want              string
	}{
		{"sent as JSON", "application/json", good, 400, "Content-Type: application/yaml"},
		{"sent as a form", "application/x-www-form-urlencoded", good, 415, "Content-Type: application/yaml"},
		{"sent as text", "text/plain", good, 415, "Content-Type: application/yaml"},
		{"other charset", yaml + "; charset=latin1", good, 415, "UTF-8"},
		{"empty", yaml, "", 400, "empty"},
		{"unknown field", yaml, good + "count: 2\n", 400, `"detail":"line 3: is not a known field; did you mean replicas?"`},
		{"invalid value", yaml, good + "replicas: -1\n", 422, `"pointer":"#/replicas","detail":"line 3: `},
		{"two documents", yaml, good + "---\n" + good, 400, "orch apply -f"},
		{"line breaks lost", yaml, "name: webimage: nginx", 400, "--data-binary"},
		{"line breaks lost after a comment", yaml, "image: nginx # the sitereplicas: 3", 400, "--data-binary"},
		{"one line with a # in it", yaml, `{image: nginx, env: {A: "a #b"}}`, 201, `"a #b"`},
		{"largest text", yaml, good + "#" + strings.Repeat("-", 64<<10-len(good)-1), 201, `"web"`},
		{"text too large", yaml, good + "#" + strings.Repeat("-", 64<<10-len(good)), 413, "64KiB"},
		{"too large as JSON", yaml, expanding(40), 413, "aliases"},
		{"too large to expand", yaml, expanding(4000), 413, "aliases"},
		{"list too long", yaml, good + "ports: [" + strings.Repeat("{}, ", 9000) + "]\n", 413, "too many items"},
	} {
		node, rec := sendAs("PUT", "/v1/jobs/web", tt.media, tt.body)
		if got := rec.Body.String(); rec.Code != tt.status || !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %d %.400s, want %d with %s", tt.what, rec.Code, got, tt.status, tt.want)
		}
		equal(t, tt.what+": stored", len(node.stored) > 0, tt.status == 201)
	}
}

func TestLiteralVariableInYAMLWarns(t *testing.T) {
	const body = `{"name": "web", "image": "nginx", "env": {"PW": "${DB_PASSWORD}"}}`
	for _, path := range []string{"/v1/jobs", "/v1/jobs?dry_run=true"} {
		for media, want := range map[string]int{"application/yaml": 1, "application/json": 0} {
			_, rec := sendAs("POST", path, media, body)
			var job api.Job
			testkit.Must(t, json.Unmarshal(rec.Body.Bytes(), &job))
			equal(t, "variable", job.Env["PW"], "${DB_PASSWORD}")
			equal(t, "warnings of "+media, len(job.Warnings), want)
			equal(t, "headers of "+media, len(rec.Header().Values("Orch-Request-Warning")), want)
		}
	}
}

func FuzzSubmitYAML(f *testing.F) {
	for _, body := range []string{"name: web\nimage: nginx\n", "x-a: &a {A: b}\nenv: {<<: *a}\n", "%YAML 1.2\n---\na: [", "? [a]\n: b\n"} {
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body string) {
		node, rec := sendAs("POST", "/v1/jobs", "application/yaml", body)
		if rec.Code >= 500 || (rec.Code == 201) != (len(node.stored) == 1) {
			t.Errorf("got %d %s, with %d jobs stored", rec.Code, rec.Body, len(node.stored))
		}
	})
}
