package monitor_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// TestCheckCommand runs checks of healthy and of broken clusters.
func TestCheckCommand(t *testing.T) {
	stray := api.Container{ID: "0123456789ab", Driver: "docker", Node: clitest.CheckedID("n2"), Attempt: "web.0@1",
		Job: "web", Life: 7, Epoch: 1, State: "running",
		StopTimeout: api.Duration(10 * time.Second), Resources: api.Resources{CPUs: 100}}
	for name, c := range map[string]struct {
		line  string
		spoil func(*clitest.Fake)
		code  int
		took  time.Duration
	}{
		"check":        {"check", func(*clitest.Fake) {}, exit.Done, 0},
		"check-no-job": {"check -o json", func(f *clitest.Fake) { f.JobList, f.TasksAt = nil, clitest.Steps(nil) }, exit.Done, 0},
		"check-violated": {"check", func(f *clitest.Fake) {
			f.Digests, f.Strays = map[string]string{"n3": "00000000000000bb"}, map[string][]api.Container{"n2": {stray}}
		}, exit.Failed, 15 * time.Second},
		"check-json": {"check -o ndjson", func(f *clitest.Fake) { f.Strays = map[string][]api.Container{"n2": {stray}} },
			exit.Failed, 15 * time.Second},
		"check-short": {"check --wait 5 -o csv", func(f *clitest.Fake) { f.Strays = map[string][]api.Container{"n2": {stray}} },
			exit.Waiting, 5 * time.Second},
		"check-moved": {"check", func(f *clitest.Fake) {
			all, _ := f.TasksAt(1)
			f.TasksAt = func(poll int) ([]api.Task, error) {
				f.Mu.Lock()
				defer f.Mu.Unlock()
				list := slices.Clone(all)
				if poll < 4 {
					list[2].State, list[2].Reason = api.Starting, "pulled"
					f.Strays = map[string][]api.Container{"n2": {stray}}
				} else {
					f.Strays = nil
				}
				return list, nil
			}
		}, exit.Done, 3 * time.Second},
		"check-moving": {"check -o ndjson", func(f *clitest.Fake) {
			of := f.TasksAt
			f.Digests = map[string]string{}
			f.TasksAt = func(poll int) ([]api.Task, error) {
				f.Mu.Lock()
				defer f.Mu.Unlock()
				f.Digests["n2"] = fmt.Sprintf("00000000000000%02x", poll)
				return of(poll)
			}
		}, exit.Waiting, 15 * time.Second},
		"check-dead": {"check", func(f *clitest.Fake) {
			f.NodeList[1].Status, f.NodeList[1].Reason, f.Mute = api.NodeFailed, "connection refused", "n3"
		}, exit.Waiting, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			f := clitest.CheckedFake()
			c.spoil(f)
			got := clitest.Waited(t, f, c.line).Want(t, c.code).WantTook(t, c.took, c.took)
			clitest.CheckGolden(t, name, got.Transcript())
		})
	}
}

// If the first node cannot be reached, there is nothing to check.
func TestCheckUnreachable(t *testing.T) {
	f := clitest.CheckedFake()
	f.Err = clitest.Unreachable()
	if got := clitest.Orch(f, "check"); got.Code != exit.Unreachable || got.Out != "" || !strings.HasPrefix(got.Err, "error: cannot check the cluster: ") {
		t.Errorf("got %s", got.Text())
	}
}
