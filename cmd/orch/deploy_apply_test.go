package main

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// TestDeployPrintsALineForEachService counts the lines where stderr is no terminal.
func TestDeployPrintsALineForEachService(t *testing.T) {
	shop(t, "services: {a: {image: x}, b: {image: x}, c: {image: x, depends_on: [a]}}")
	f := obedientCluster("")
	for _, args := range [][]string{nil, nil, {"--detach"}} {
		got := runDeploy(t, f, append(args, "-p", "my-shop")...).want(t, exit.Done, " my-shop-a ", " my-shop-b ", " my-shop-c ")
		if lines := strings.Count(got.err, "\n"); lines != 4 {
			t.Errorf("deploy %q: got %s, want a line for each service and one for the project", args, got.text())
		}
	}
}

// TestDeploySaysWhatTakesLong has an update whose new task pulls for two and a half minutes while the old instance serves.
func TestDeploySaysWhatTakesLong(t *testing.T) {
	got := waited(t, clusterFor(t, "deploy", func(_ *fake, poll int) api.Task {
		if poll > 1000 {
			return attemptAt(2, api.Running)
		}
		one := attemptAt(2, api.Pulling)
		one.Serving = &api.Copy{Attempt: "web.0@1"}
		return one
	}), "deploy").want(t, exit.Done, "1/1 running\n")
	if n := strings.Count(got.err, "1/1 running, 0 up to date: 1 pulling  web.0 pulling on n1\n"); n != 2 {
		t.Errorf("got %s, want a line each minute", got.text())
	}
}
