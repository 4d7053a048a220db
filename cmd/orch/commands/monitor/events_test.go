package monitor_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func happened() *clitest.Fake {
	at := clitest.Base.Add(-time.Minute)
	return &clitest.Fake{EventList: []api.Event{
		{ID: "b.0", Type: api.EventMark, Time: clitest.Base},
		{ID: "b.1", Type: api.EventNodeFailed, Time: at, UID: "1", Message: "vps2: connection refused; 1 task to move",
			Node: "x", NodeName: "vps2"},
		{ID: "b.2", Type: api.EventTaskPlaced, Time: at.Add(103 * time.Millisecond), UID: "2",
			Message: "web.1@2 → home  0.871 before vps1 0.693", Task: "web.1", Epoch: 2},
		{ID: "b.3", Type: api.EventReset, Message: "events were missed"},
		{ID: "b.4", Type: api.EventTaskFailed, Time: at.Add(-48 * time.Hour), UID: "3", Message: "web.0@1 on vps1: \x1b[31mred\nline"},
	}}
}

func TestEvents(t *testing.T) {
	f := happened()
	got := clitest.Call(f, clitest.Setup{Terminal: true, Args: strings.Fields("events -f --since 10m --filter type=node --filter type=task.failed --filter job=web --filter task=web.0@1 --filter node=vps2")})
	want := "18:39:06.000  node.failed      vps2: connection refused; 1 task to move\n" +
		"18:39:06.103  task.placed      web.1@2 → home  0.871 before vps1 0.693\n" +
		"2025-12-31 18:39:06.000  task.failed      web.0@1 on vps1: \\x1b[31mred\\nline\n"
	got.Want(t, exit.Done).WantOut(t, want).WantErr(t, "# events were missed\n")
	if asked := f.Calls[0]; !strings.Contains(asked, "Since:2026-01-02 18:30:06") ||
		!strings.Contains(asked, "Types:[node task.failed] Job:web Task:web.0@1 Node:vps2 Follow:true") {
		t.Errorf("asked for %s", asked)
	}
	if got := clitest.Orch(happened(), "events"); !strings.HasPrefix(got.Out, "2026-01-02T18:39:06.000Z  node.failed      vps2") {
		t.Errorf("not on a terminal: %s", got.Text())
	}
	if got := clitest.Orch(happened(), "events", "-o", "ndjson"); strings.Count(got.Out, "\n") != 3 ||
		!strings.HasPrefix(got.Out, `{"id":"b.1","type":"node.failed"`) {
		t.Errorf("as lines: %s", got.Text())
	}
	if got := clitest.Orch(happened(), "events", "-o", "json"); strings.Count(got.Out, "\n") != 1 || !strings.HasPrefix(got.Out, `[{"id":"b.1"`) {
		t.Errorf("as a list: %s", got.Text())
	}
	for line, want := range map[string]string{
		"events -f -o json":                    "cannot be used together",
		"events -o csv":                        "must be one of table, json, ndjson",
		"events --filter type=task.runing":     "expected one of job.created",
		"events --filter task=web":             "task=web",
		"events --filter job=a --filter job=b": "can be given only once",
		"events --filter colour=red":           "must be one of type, job, task, node",
		"events --since yesterday":             "--since",
		"events web":                           "unexpected argument",
	} {
		clitest.Orch(happened(), strings.Fields(line)...).Want(t, exit.Usage, want)
	}
}

func TestWaitCommand(t *testing.T) {
	job := func(name string, state api.JobState) api.Job {
		j := api.NewJob()
		j.Name, j.Status = name, &api.Status{State: state, Reason: "no room"}
		return j
	}
	f := &clitest.Fake{JobList: []api.Job{job("web", api.JobRunning), job("api", api.JobDegraded)}}
	clitest.Orch(f, "wait", "web").Want(t, exit.Done).WantOut(t, "web\n").WantErr(t, "")
	got := clitest.Waited(t, f, "wait --timeout 3s web api")
	got.Want(t, exit.Waiting, "api is not running: unavailable: no room").WantOut(t, "web\n").WantTook(t, 3*time.Second, 4*time.Second)
	for line, want := range map[string]int{"wait none": exit.NotFound, "wait": exit.Usage, "wait --for ever web": exit.Usage} {
		clitest.Orch(f, strings.Fields(line)...).Want(t, want)
	}
}
