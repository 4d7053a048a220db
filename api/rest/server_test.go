package rest_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

// problem is an error as a client sees it that knows only the RFC.
type problem struct {
	Type, Title, Detail, Instance, Code, Hint string
	Status                                    int
	Errors                                    []struct{ Pointer, Detail string }
	Current                                   map[string]any
}

func readProblem(t *testing.T, res *http.Response, body string) problem {
	t.Helper()
	var p problem
	if err := json.Unmarshal([]byte(body), &p); err != nil {
		t.Fatalf("answer %s is no problem: %v: %q", res.Status, err, body)
	}
	equal(t, "content type", res.Header.Get("Content-Type"), "application/problem+json")
	equal(t, "status in the body", p.Status, res.StatusCode)
	if p.Title == "" || p.Detail == "" || !strings.HasSuffix(p.Type, "#"+p.Code) || p.Code == "" {
		t.Errorf("the problem is not whole: %+v", p)
	}
	return p
}

func request(t *testing.T, method, url, body string, headers ...string) *http.Request {
	t.Helper()
	req, err := http.NewRequest(method, url, strings.NewReader(body))
	testkit.Must(t, err)
	if body != "" {
		req.Header.Set("Content-Type", "application/json")
	}
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
		if headers[i] == "Host" {
			req.Host = headers[i+1]
		}
	}
	return req
}

func TestGoodRequests(t *testing.T) {
	f := newFake()
	srv := serve(t, f, nil)
	res, body := ask(t, request(t, "POST", srv.URL+"/v1/jobs", `{
		"name":"web", "image":"nginx", "command":null, "env":null, "labels":{}, "limits":null, "pull":null,
		"resources":{"memory":"512MB"}, "replicas":2,
		"id":"nonsense", "generation":"4", "etag":5, "created_at":false, "updated_at":"x", "coordinator":[], "status":"fine"}`,
		"Content-Type", "application/json; charset=utf-8", "Origin", srv.URL, "Sec-Fetch-Site", "same-origin"))
	equal(t, "status", res.StatusCode, 201)
	for key, want := range map[string]string{"Location": "/v1/jobs/web", "ETag": `"1-abcd"`, "Orch-Durable": "3/3", "Warning": "",
		"Content-Type": "application/json", "Orch-View": "alive=2, known=3, synced, protocol=4", "Cache-Control": "no-store"} {
		equal(t, key, res.Header.Get(key), want)
	}
	want := api.NewJob()
	want.Name, want.Image, want.Replicas, want.Resources.Memory = "web", "nginx", 2, 512<<20
	equal(t, "stored", f.stored["web"].Spec(), want)
	for _, part := range []string{`"command":[]`, `"env":{}`, `"memory":536870912`, `"stop_timeout":"10s"`} {
		if !strings.Contains(body, part) {
			t.Errorf("the answer does not have %s: %s", part, body)
		}
	}

	res, body = ask(t,
		request(t, "POST", srv.URL+"/v1/jobs", `{"name":"es", "image":"elasticsearch:9.2.0", "env":{"discovery.type":"single-node"},
		"resources":{"cpus":"500m","memory":"1Gi"}, "stop_timeout":30, "failover_after":"1d"}`))
	equal(t, "as in Kubernetes: "+body, res.StatusCode, 201)
	es := f.stored["es"]
	equal(t, "resources", es.Resources, api.Resources{CPUs: 500, Memory: 1 << 30})
	equal(t, "times", []api.Duration{es.StopTimeout, es.FailoverAfter},
		[]api.Duration{api.Duration(30 * time.Second), api.Duration(24 * time.Hour)})

	// What was read can be edited and sent back.
	_, body = ask(t, request(t, "GET", srv.URL+"/v1/jobs/web", ""))
	res, body = ask(t, request(t, "POST", srv.URL+"/v1/jobs", strings.Replace(body, `"name":"web"`, `"name":"web2"`, 1)))
	equal(t, "sent back: "+body, res.StatusCode, 201)

	f.disks = 1
	for _, r := range [][]string{{"POST", "/v1/jobs/web/scale", `{"replicas":4}`}, {"POST", "/v1/jobs/web/stop", ""},
		{"POST", "/v1/jobs/web/restart", "{}"}, {"POST", "/v1/jobs", `{"name":"third","image":"x"}`}, {"DELETE", "/v1/jobs/web", ""}} {
		res, _ := ask(t, request(t, r[0], srv.URL+r[1], r[2]))
		equal(t, r[1], res.StatusCode, 202)
		equal(t, "Orch-Durable", res.Header.Get("Orch-Durable"), "1/3")
		if w := res.Header.Get("Warning"); !strings.Contains(w, "1 of 3 disks") {
			t.Errorf("Warning of %s: %q", r[1], w)
		}
	}
	equal(t, "calls", f.called()[len(f.called())-5:], []string{"scale web", "stop web", "restart web", "submit third", "remove web"})

	for path, want := range map[string]string{
		"/healthz": "ok\n", "/readyz": "ready\n", "/v1/tasks?job=none": "[]\n", "/v1/version": "", "/v1/jobs/web2/tasks?all": "", "/": "",
		"/v1/tasks/web.0@2": "", "/v1/tasks?state=running&all=false": ""} {
		res, body := ask(t, request(t, "GET", srv.URL+path, ""))
		equal(t, path, res.StatusCode, 200)
		if want != "" {
			equal(t, path, body, want)
		}
		head, none := ask(t, request(t, "HEAD", srv.URL+path, ""))
		equal(t, "HEAD "+path, none, "")
		for _, key := range []string{"Content-Type", "Content-Length", "Orch-Node", "Orch-View"} {
			equal(t, "HEAD "+path+" "+key, head.Header.Get(key), res.Header.Get(key))
		}
	}
	_, page := ask(t, request(t, "GET", srv.URL+"/", ""))
	for _, route := range []string{"GET     /v1/tasks/{id}/logs?follow&tail&since&until&stream&timestamps",
		"DELETE  /v1/nodes/{id}", "POST    /v1/jobs/{name}/scale"} {
		if !strings.Contains(page, route) {
			t.Errorf("the page at / does not have %q:\n%s", route, page)
		}
	}
}

func TestReadyzSaysWhyNot(t *testing.T) {
	f := newFake()
	srv := serve(t, f, nil)
	for _, tt := range []struct {
		err   error
		after string
	}{
		{&api.Error{Code: api.NotReady, Detail: "not yet synced", RetryAfter: 2500 * time.Millisecond}, "3"},
		{fmt.Errorf("not yet synced"), "1"},
	} {
		f.err = tt.err
		res, body := ask(t, request(t, "GET", srv.URL+"/readyz", ""))
		p := readProblem(t, res, body)
		equal(t, "code", p.Code, "not_ready")
		equal(t, "status", p.Status, 503)
		equal(t, "detail", p.Detail, "not yet synced")
		equal(t, "Retry-After", res.Header.Get("Retry-After"), tt.after)
		res, _ = ask(t, request(t, "GET", srv.URL+"/healthz", ""))
		equal(t, "healthz", res.StatusCode, 200)
	}
}

func TestHosts(t *testing.T) {
	srv := serve(t, newFake(), func(c *rest.Config) { c.Hosts = []string{"Vps1.example", "10.1.2.3:7070", "[fd00::1]:7070", "fd00::2"} })
	for host, want := range map[string]int{
		"localhost": 200, "LOCALHOST.:7070": 200, "127.0.0.1": 200, "127.9.9.9:1": 200, "[::1]:7070": 200, "[::1]": 200,
		"vps1.example:80": 200, "10.1.2.3": 200, "10.1.2.3:99": 200, "[fd00::1]": 200,
		"[fd00::2]:7070": 200, "[::1": 421, "::1]": 421, "[127.0.0.1]": 200,
		"10.1.2.4": 421, "localhost.evil.example": 421, "example": 421, "0.0.0.0": 421, "[::]": 421, "vps1.example.evil": 421, "1": 421,
	} {
		res, _ := ask(t, request(t, "GET", srv.URL+"/v1/jobs", "", "Host", host))
		equal(t, "host "+host, res.StatusCode, want)
	}
}

// TestHostsBehindAProxy checks that requests can have any Host with the token, and only with it.
func TestHostsBehindAProxy(t *testing.T) {
	srv := serve(t, newFake(), func(c *rest.Config) { c.Token = "s3cret" })
	for _, c := range []struct {
		path, auth string
		want       int
	}{
		{"/v1/jobs", "Bearer s3cret", 200}, {"/v1/jobs", "Bearer other", 401}, {"/v1/jobs", "", 401},
		{"/healthz", "Bearer s3cret", 200}, {"/healthz", "", 421},
	} {
		res, _ := ask(t, request(t, "GET", srv.URL+c.path, "", "Host", "orch.example", "Authorization", c.auth))
		equal(t, c.path+" with "+c.auth, res.StatusCode, c.want)
	}
}

func TestToken(t *testing.T) {
	srv := serve(t, newFake(), func(c *rest.Config) { c.Token = "s3cret" })
	for auth, want := range map[string]int{"": 401, "Bearer s3cret": 200, "bearer s3cret": 200, "Bearer s3cre": 401, "Bearer ": 401,
		"Bearer s3cret2": 401, "Basic s3cret": 401, "s3cret": 401} {
		for _, path := range []string{"/v1/jobs", "/", "/readyz", "/healthz"} {
			res, body := ask(t, request(t, "GET", srv.URL+path, "", "Authorization", auth))
			if path == "/healthz" {
				equal(t, "healthz", res.StatusCode, 200)
				equal(t, "healthz names the node to "+auth, res.Header.Get("Orch-Node") == "n1;id=AAAAaaaa", want == 200)
				equal(t, "healthz tells "+auth+" of the cluster", strings.Contains(res.Header.Get("Orch-View"), "known=3"), want == 200)
				continue
			}
			equal(t, path+" with "+auth, res.StatusCode, want)
			if want == 401 {
				equal(t, "code", readProblem(t, res, body).Code, "unauthorized")
				equal(t, "WWW-Authenticate", res.Header.Get("WWW-Authenticate"), "Bearer")
				equal(t, "what a stranger learns", res.Header.Get("Orch-Node")+res.Header.Get("Orch-View"), "")
			}
		}
	}
	if _, err := dial(t, "wrong", srv.URL).Jobs(t.Context()); api.CodeOf(err) != api.Unauthorized {
		t.Errorf("client with a wrong token: got %v, want %s", err, api.Unauthorized)
	}
	if _, err := dial(t, "s3cret", srv.URL).Jobs(t.Context()); err != nil {
		t.Errorf("client with the token: %v", err)
	}
}

// panicky panics in Jobs, and in Logs after one line.
type panicky struct{ *fake }

func (p panicky) Jobs(t ctx) ([]api.Job, error) { panic("secret pointer") }
func (p panicky) Logs(_ ctx, _ []string, _ api.LogOptions, each func(api.LogLine) error) error {
	_ = each(api.LogLine{Line: "one"})
	panic("secret")
}

func TestPanicIsA500(t *testing.T) {
	srv := serve(t, panicky{newFake()}, nil)
	res, body := ask(t, request(t, "GET", srv.URL+"/v1/jobs", ""))
	equal(t, "code", readProblem(t, res, body).Code, "internal")
	if strings.Contains(body, "secret") {
		t.Errorf("the answer tells of the inside: %s", body)
	}
	err := dial(t, "", srv.URL).Logs(t.Context(), []string{"web.0"}, api.LogOptions{}, func(api.LogLine) error { return nil })
	if err == nil {
		t.Error("logs that end with a panic: got no error, want one")
	}
	res, _ = ask(t, request(t, "GET", srv.URL+"/v1/nodes", ""))
	equal(t, "afterwards", res.StatusCode, 200)
}

func TestRecorderWorks(t *testing.T) { // it has no deadlines and no connection
	equal(t, "status", record(newFake(), "POST", "/v1/jobs", `{"name":"web","image":"x"}`).Code, 201)
	equal(t, "status", record(newFake(), "GET", "/v1/tasks/web.0/logs?follow", "").Code, 200)
}

func TestASlowBodyAndHTTP10(t *testing.T) {
	srv := serve(t, newFake(), nil)
	conn, err := net.Dial("tcp", srv.Listener.Addr().String())
	testkit.Must(t, err)
	defer conn.Close()
	fmt.Fprint(conn,
		"POST /v1/jobs HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 27\r\n\r\n{\"name\":\"web\",")
	fmt.Fprint(conn, `"image":"x"} `)
	res, err := http.ReadResponse(bufio.NewReader(conn), nil)
	testkit.Must(t, err)
	equal(t, "status", res.StatusCode, 201)

	old, err := net.Dial("tcp", srv.Listener.Addr().String())
	testkit.Must(t, err)
	defer old.Close()
	fmt.Fprint(old, "GET /v1/jobs HTTP/1.0\r\n\r\n")
	if all, err := io.ReadAll(old); err != nil || !strings.Contains(string(all), " 421 ") {
		t.Errorf("a request without a host: got %q, %v; want 421", all, err)
	}
}

// TestFront replaces the Server of a Front while requests come in.
func TestFront(t *testing.T) {
	front := rest.NewFront(silent())
	srv := startServer(t, front.HTTP())
	res, body := ask(t, request(t, "GET", srv.URL+"/v1/version", ""))
	equal(t, "before there is one", res.StatusCode, http.StatusServiceUnavailable)
	equal(t, "its code", readProblem(t, res, body).Code, string(api.NotReady))
	equal(t, "when to come back", res.Header.Get("Retry-After"), "1")

	first, second := newFake(), newFake()
	first.follow = make(chan api.LogLine) // nothing comes
	first.lines = []api.LogLine{{Line: "one"}}
	front.Set(newServer(first))
	c := dial(t, "", srv.URL)
	started, done := make(chan struct{}, 1), make(chan error, 1)
	go func() {
		done <- c.Logs(t.Context(), []string{"web.0"}, api.LogOptions{Follow: true}, func(api.LogLine) error {
			started <- struct{}{}
			return nil
		})
	}()
	<-started
	front.Set(newServer(second))
	equal(t, "the end of the old one's stream", api.CodeOf(<-done), api.NotReady)
	equal(t, "asked of the new one", c.Ready(t.Context()), nil)
	equal(t, "by", second.called(), []string{"ready"})
}
