package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// checkedFake is a cluster in which all is well: three nodes, a service of three tasks,
// and a batch job that is complete.
func checkedFake() *fake {
	f := &fake{view: api.View{Node: "n1xxxxxx", Name: "n1", Alive: 3, Known: 3, Synced: true}, seen: true}
	for _, name := range []string{"n1", "n2", "n3"} {
		f.nodes = append(f.nodes, api.Node{ID: checkedID(name), ShortID: checkedID(name).Short(), Name: name,
			Status: api.NodeReady, Self: name == "n1", SeenAt: base,
			Capacity: api.Resources{CPUs: 1000, Memory: 1 << 30}})
	}
	web := api.Job{Name: "web", Type: api.ServiceJob, Replicas: 3, Template: "t1", Generation: 1, CreatedAt: time.UnixMilli(7).UTC()}
	calc := api.Job{Name: "calc", Type: api.BatchJob, Replicas: 1, Template: "c1", Generation: 1, CreatedAt: time.UnixMilli(8).UTC()}
	f.jobs = []api.Job{calc, web}
	checkedTask := func(j api.Job, index int, epoch uint64, state api.TaskState, desired string) api.Task {
		id, n := api.TaskID{Job: j.Name, Index: index, Epoch: epoch}, f.nodes[index]
		return api.Task{ID: id.Slot(), Attempt: id.String(), Job: j.Name, Life: j.CreatedAt.UnixMilli(),
			Index: index, Epoch: epoch, TemplateHash: j.Template,
			State: state, Desired: desired, Node: n.ID, NodeName: n.Name, Resources: api.Resources{CPUs: 400, Memory: 100 << 20}}
	}
	tasks := []api.Task{checkedTask(web, 0, 2, api.Running, "running"), checkedTask(web, 1, 2, api.Running, "running"),
		checkedTask(web, 2, 2, api.Running, "running"),
		checkedTask(calc, 0, 1, api.Complete, "complete")}
	f.tasks = steps(tasks)
	return f
}

func checkedID(name string) api.NodeID { return api.NodeID("12D3KooW" + name + "xxxxxxxx") }

// TestCheckCommand runs checks of healthy and of broken clusters.
func TestCheckCommand(t *testing.T) {
	stray := api.Container{ID: "0123456789ab", Driver: "docker", Node: checkedID("n2"), Attempt: "web.0@1",
		Job: "web", Life: 7, Epoch: 1, State: "running",
		StopTimeout: api.Duration(10 * time.Second), Resources: api.Resources{CPUs: 100}}
	for name, c := range map[string]struct {
		line  string
		spoil func(*fake)
		code  int
		took  time.Duration
	}{
		"check":        {"check", func(*fake) {}, exit.Done, 0},
		"check-no-job": {"check -o json", func(f *fake) { f.jobs, f.tasks = nil, steps(nil) }, exit.Done, 0},
		"check-violated": {"check", func(f *fake) {
			f.digests, f.strays = map[string]string{"n3": "00000000000000bb"}, map[string][]api.Container{"n2": {stray}}
		}, exit.Failed, 15 * time.Second},
		"check-json": {"check -o ndjson", func(f *fake) { f.strays = map[string][]api.Container{"n2": {stray}} },
			exit.Failed, 15 * time.Second},
		"check-short": {"check --wait 5 -o csv", func(f *fake) { f.strays = map[string][]api.Container{"n2": {stray}} },
			exit.Waiting, 5 * time.Second},
		"check-moved": {"check", func(f *fake) {
			all, _ := f.tasks(1)
			f.tasks = func(poll int) ([]api.Task, error) {
				f.mu.Lock()
				defer f.mu.Unlock()
				list := slices.Clone(all)
				if poll < 4 {
					list[2].State, list[2].Reason = api.Starting, "pulled"
					f.strays = map[string][]api.Container{"n2": {stray}}
				} else {
					f.strays = nil
				}
				return list, nil
			}
		}, exit.Done, 3 * time.Second},
		"check-moving": {"check -o ndjson", func(f *fake) {
			of := f.tasks
			f.digests = map[string]string{}
			f.tasks = func(poll int) ([]api.Task, error) {
				f.mu.Lock()
				defer f.mu.Unlock()
				f.digests["n2"] = fmt.Sprintf("00000000000000%02x", poll)
				return of(poll)
			}
		}, exit.Waiting, 15 * time.Second},
		"check-dead": {"check", func(f *fake) {
			f.nodes[1].Status, f.nodes[1].Reason, f.mute = api.NodeFailed, "connection refused", "n3"
		}, exit.Waiting, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			f := checkedFake()
			c.spoil(f)
			got := waited(t, f, c.line).want(t, c.code).wantTook(t, c.took, c.took)
			checkGolden(t, name, got.transcript())
		})
	}
}

// If the first node cannot be reached, there is nothing to check.
func TestCheckUnreachable(t *testing.T) {
	f := checkedFake()
	f.err = errUnreachable()
	if got := orch(f, "check"); got.code != exit.Unreachable || got.out != "" || !strings.HasPrefix(got.err, "error: cannot check: ") {
		t.Errorf("got %s", got.text())
	}
}
