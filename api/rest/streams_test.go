package rest_test

import (
	"net/http"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

// TestStreamsAreBounded opens as many streams as are allowed, then one too many, and one more after
// another has ended.
func TestStreamsAreBounded(t *testing.T) {
	f := newFake()
	f.lines, f.follow = []api.LogLine{{Line: "one"}}, make(chan api.LogLine)
	srv := serve(t, f, func(cfg *rest.Config) { cfg.MaxStreams = 2 })
	follow := func() *http.Response { return open(t, request(t, "GET", srv.URL+"/v1/tasks/web.0/logs?follow", "")) }
	first, second := follow(), follow()
	equal(t, "statuses", []int{first.StatusCode, second.StatusCode}, []int{200, 200})
	res, body := ask(t, request(t, "GET", srv.URL+"/v1/tasks/web.0/logs?follow", ""))
	equal(t, "one more", res.StatusCode, http.StatusTooManyRequests)
	equal(t, "its code", readProblem(t, res, body).Code, string(api.TooMany))
	equal(t, "when to come back", res.Header.Get("Retry-After"), "1")
	if _, err := dial(t, "", srv.URL).Jobs(t.Context()); err != nil {
		t.Errorf("what is no stream: %v", err)
	}
	first.Body.Close()
	testkit.Await(t, "the place of a stream that ended is given back", func() bool {
		res := follow()
		res.Body.Close()
		return res.StatusCode == 200
	})
}
