package job_test

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func unwanted(t api.Task) api.Task {
	t.Desired = "stopped"
	return t
}

func TestChanges(t *testing.T) {
	running, other := clitest.Task(0, api.Running, "n1"), clitest.Task(1, api.Running, "n2")
	renewed := running
	renewed.TemplateHash, renewed.Attempt = "bbbb", "web.0@2"
	stopping, stopped := unwanted(clitest.Task(0, api.Stopping, "n1")), unwanted(clitest.Task(0, api.Stopped, "n1"))
	later := running
	later.Life = 8
	list := func(ts ...api.Task) []api.Task { return ts }
	for name, c := range map[string]struct {
		line  string
		polls [][]api.Task
		code  int
		out   string
		err   string
		calls string
		took  [2]time.Duration
	}{
		"scale up": {"scale web=2", [][]api.Task{list(running), list(running), list(running), list(running, other)},
			0, "web\n", "web 2/2 running",
			"scale to 2 web", [2]time.Duration{300 * time.Millisecond, time.Second}},
		"scale down": {"scale web 1", [][]api.Task{list(running, other), list(running, unwanted(other)),
			list(running, unwanted(other)), list(running)}, 0, "web\n", "web 1/1 running: 1 to stop",
			"scale to 1 web", [2]time.Duration{300 * time.Millisecond, time.Second}},
		"scale, no room": {"scale web=2", [][]api.Task{list(running, clitest.Because(clitest.Task(1, api.Pending, ""), "no room"))},
			exit.Waiting, "", "web.1 no room\nPending tasks will start",
			"scale to 2 web", [2]time.Duration{0, time.Second}},
		"stop": {"stop web", [][]api.Task{list(running), list(unwanted(running)), list(stopping), list(stopped)},
			0, "web\n", "web.0 stopping on n1",
			"stop web", [2]time.Duration{300 * time.Millisecond, time.Second}},
		"stop takes too long": {"stop --timeout 3s web", [][]api.Task{list(stopping)}, exit.Waiting, "", "Timed out after 3s; the tasks are stopping",
			"stop web", [2]time.Duration{3 * time.Second, 4 * time.Second}},
		"stop detached": {"stop -d web", [][]api.Task{list(stopping)}, 0, "web\n", "stored on 3 nodes",
			"stop web", [2]time.Duration{0, 0}},
		"stop with a dead node": {"stop web", [][]api.Task{list(clitest.Task(0, api.Lost, "n1"))}, 0, "web\n",
			"warning: task web.0 was on node n1, which is unreachable",
			"stop web", [2]time.Duration{0, time.Second}},
		"rm": {"rm web", [][]api.Task{list(running), list(stopping), list(stopped)}, 0, "web\n", "web all tasks stopped\n",
			"remove web", [2]time.Duration{100 * time.Millisecond, time.Second}},
		"rm, made anew meanwhile": {"rm web", [][]api.Task{list(running), list(stopping), list(later)}, 0, "web\n", "",
			"remove web", [2]time.Duration{100 * time.Millisecond, time.Second}},
		"rm detached": {"rm -d web", [][]api.Task{list(stopping)}, 0, "web\n", "web removal recorded on 3 nodes",
			"remove web", [2]time.Duration{0, 0}},
		"rm as JSON": {"rm -o json web", [][]api.Task{nil}, 0, `{"name":"web"`, "", "remove web", [2]time.Duration{0, time.Second}},
		"rm of several, one is not there": {"rm web nosuch api", [][]api.Task{nil}, exit.NotFound,
			"web\napi\n", "error: cannot remove nosuch: there is no job nosuch",
			"remove web, remove api", [2]time.Duration{0, time.Second}},
		"restart": {"restart web", [][]api.Task{list(running), list(running), list(running), list(running), list(renewed)}, 0, "web\n", "",
			"restart web", [2]time.Duration{300 * time.Millisecond, time.Second}},
		"restart that never ends": {"restart --timeout 2s web", [][]api.Task{list(running)}, exit.Waiting, "", "Timed out after 2s; the job continues",
			"restart web", [2]time.Duration{2 * time.Second, 3 * time.Second}},
	} {
		t.Run(name, func(t *testing.T) {
			got := clitest.Waited(t, clitest.WithJobs(clitest.Steps(c.polls...), "web", "api"), c.line)
			got.Want(t, c.code, c.err).WantCalls(t, c.calls).WantTook(t, c.took[0], c.took[1])
			if !strings.HasPrefix(got.Out, c.out) || (c.out == "") != (got.Out == "") {
				t.Errorf("got %q on stdout, want %q", got.Out, c.out)
			}
		})
	}
}

func TestAJobThatIsStopped(t *testing.T) {
	f := clitest.WithJobs(clitest.Steps(nil, nil, []api.Task{clitest.Task(0, api.Running, "n1")}), "web")
	f.JobList[0].Status = &api.Status{State: api.JobStopped}
	clitest.Waited(t, f, "scale web=1").Want(t, exit.Done, "web remains stopped")
	clitest.Waited(t, f, "restart web").Want(t, exit.Done, "web 1/1 running")
	f = clitest.NewCluster(clitest.Steps([]api.Task{clitest.Task(0, api.Starting, "n1")}))
	f.After = func(f *clitest.Fake) { f.JobList[0].Status = &api.Status{State: api.JobStopped} }
	clitest.Waited(t, f, "run --name web nginx").Want(t, exit.Refused, "web was stopped by another client")
}

func TestDrainTellsHowItComesAlong(t *testing.T) {
	f := clitest.ExampleCluster()
	f.Drains = api.NodeDraining
	on := func(index int) api.Task {
		one := clitest.Task(index, api.Running, "home")
		one.Node = f.NodeList[2].ID
		return one
	}
	f.TasksAt = func(poll int) ([]api.Task, error) {
		stays := on(1)
		stays.Stays = "cannot move: no room"
		switch {
		case poll < 3:
			return []api.Task{on(0), on(1)}, nil
		case poll < 4:
			return []api.Task{on(1)}, nil
		case poll < 6:
			return []api.Task{stays}, nil
		}
		f.NodeList[2].Status = api.NodeDrained
		return nil, nil
	}
	got := clitest.Waited(t, f, "node drain home")
	var told []string
	for line := range strings.Lines(got.Err) {
		_, line, _ = strings.Cut(line, " ")
		told = append(told, strings.TrimSpace(line))
	}
	if want := []string{"home draining: 2 tasks left", "home draining: 1 task left", "web.1 cannot move: no room",
		"home draining: 0 tasks left"}; got.Code != 0 || got.Out != "home\n" || !slices.Equal(told, want) {
		t.Errorf("got %s, want %q", got.Text(), want)
	}
}

// TestDrainThatTakesTooLong wants the tasks that were left at the last poll that
// succeeded.
func TestDrainThatTakesTooLong(t *testing.T) {
	f := clitest.ExampleCluster()
	f.Drains = api.NodeDraining
	f.TasksAt = func(poll int) ([]api.Task, error) {
		if poll > 3 {
			return nil, context.DeadlineExceeded
		}
		left := clitest.Task(0, api.Running, "home")
		left.Node, left.Stays = f.NodeList[2].ID, "cannot move: no room"
		return []api.Task{left}, nil
	}
	got := clitest.Waited(t, f, "node drain home --timeout 2s")
	if want := "\nhome still has web.0; draining continues. Use --force to stop the tasks and leave their data on the node. To see why a task has not moved: orch explain TASK\n  web.0 cannot move: no room\n"; got.Code != exit.Waiting ||
		!strings.HasSuffix(got.Err, want) {
		t.Errorf("got %s, want exit %d and %q", got.Text(), exit.Waiting, want)
	}
}

// TestDrainOfOldCopies wants the tasks whose old instances still run on the node, although
// other nodes have the tasks by then.
func TestDrainOfOldCopies(t *testing.T) {
	for _, c := range []struct {
		line    string
		serving bool
		want    string
	}{
		{"node drain home --timeout 2s", true, "home still has web.0; draining continues. "},
		{"node drain home --timeout 2s", false, "home is not empty yet; draining continues. "},
		{"leave --timeout 2s", false, " is not empty yet; the node is still leaving. "},
	} {
		f := clitest.ExampleCluster()
		f.Drains, f.Keeps = api.NodeDraining, true
		f.TasksAt = func(int) ([]api.Task, error) {
			moved := clitest.Task(0, api.Pulling, "vps2")
			if c.serving {
				moved.Serving = &api.Copy{Attempt: "web.0@1", Node: f.NodeList[2].ID, NodeName: "home"}
			}
			return []api.Task{moved}, nil
		}
		clitest.Waited(t, f, c.line).Want(t, exit.Waiting, c.want)
	}
}

// Without --force, a drain ends when only tasks are left that stay
// with their data.
func TestDrainLeavesData(t *testing.T) {
	for line, want := range map[string]struct {
		code int
		says string
	}{
		"node drain home": {exit.Waiting,
			"Node home accepts no new tasks, but tasks with local data cannot move: web.0. Use --force to stop the remaining tasks and leave their data on the node\n"},
		"node drain home --force --timeout 2s": {exit.Done, ""},
		"leave":                                {exit.Waiting, "home still has web.0; the node is still leaving. Use --force to leave now, without moving tasks or data. To cancel: orch node resume self\n  web.0 stays, since home has its data\n"},
	} {
		f := clitest.ExampleCluster()
		f.Drains, f.Keeps = api.NodeDraining, true
		f.TasksAt = func(poll int) ([]api.Task, error) {
			if poll > 6 && strings.Contains(line, "--force") {
				f.Drains = api.NodeDrained
				f.NodeList[2].Status = api.NodeDrained
				return nil, nil
			}
			left := clitest.Task(0, api.Running, "home")
			self, _ := f.Node(t.Context(), "self")
			left.Node, left.Home, left.Stays = f.NodeList[2].ID, f.NodeList[2].ID, "stays, since home has its data"
			if line == "leave" {
				left.Node, left.Home = self.ID, self.ID
			}
			return []api.Task{left}, nil
		}
		got := clitest.Waited(t, f, line)
		if line == "leave" {
			self, _ := f.Node(t.Context(), "self")
			want.says = strings.Replace(want.says, "home still", self.Name+" still", 1)
		}
		if got.Code != want.code || !strings.HasSuffix(got.Err, want.says) {
			t.Errorf("%s: got %s\nwant exit %d and %q", line, got.Text(), want.code, want.says)
		}
	}
}

// A drain ends when the node has left, failed or been resumed.
func TestDrainThatIsOver(t *testing.T) {
	for status, want := range map[api.NodeStatus]struct {
		code int
		say  string
	}{
		api.NodeFailed: {exit.Failed, "home became unreachable before it was drained."},
		api.NodeLeft:   {exit.Done, "home has left the cluster"},
		api.NodeReady:  {exit.Refused, "error: home was resumed by another client\nhint: to drain it again, run: orch node drain home"},
	} {
		for _, line := range []string{"node drain home --timeout 1m", "node drain home --timeout 1m --force"} {
			f := clitest.ExampleCluster()
			f.Drains = api.NodeDraining
			f.TasksAt = func(poll int) ([]api.Task, error) {
				if poll > 2 {
					f.NodeList[2].Status = status
				}
				if poll > 1000 { // so that a bug cannot make the test run for ever
					f.NodeList[2].Status = api.NodeDrained
				}
				return nil, nil
			}
			clitest.Waited(t, f, line).Want(t, want.code, want.say).WantTook(t, 0, 2*time.Second)
		}
	}
}

// Only the first address is asked, even if it does not answer.
func TestLeaveIsForOneMachine(t *testing.T) {
	f := clitest.ExampleCluster()
	env := map[string]string{"ORCH_API": "n1:7070,n2:7070"}
	f.NodeList[0].Self = true
	f.VolumeList = []api.VolumeCopy{{Name: "pgdata", Node: f.NodeList[0].ID}, {Name: "other", Node: "elsewhere"}}
	got := clitest.InTime(t, f, clitest.Setup{Env: env, Args: []string{"leave"}})
	got.Want(t, exit.Done, "These volumes and their data remain on the host: pgdata")
	if !slices.Equal(f.Endpoints, []string{"n1:7070"}) {
		t.Errorf("leave asked %q, want n1 alone", f.Endpoints)
	}
	if got := clitest.Call(f, clitest.Setup{Env: env, Args: []string{"nodes"}}); len(f.Endpoints) != 2 {
		t.Errorf("nodes: got %s from %q, want both", got.Text(), f.Endpoints)
	}
}

// The last node would wait in silence for a place for its tasks.
func TestLeaveOfTheLastNode(t *testing.T) {
	for nodes, want := range map[int]bool{1: true, 2: false} {
		f := clitest.ExampleCluster()
		f.NodeList = f.NodeList[:nodes]
		f.NodeList[0].Self, f.NodeList[0].Tasks, f.NodeList[nodes-1].Status = true, 2, api.NodeReady
		got := clitest.InTime(t, f, clitest.Setup{Args: []string{"leave"}})
		if warned := strings.Contains(got.Text(), "no other node is ready"); warned != want {
			t.Errorf("with %d ready nodes: got %s, want a warning: %t", nodes, got.Text(), want)
		}
	}
}

// If an agent hangs, commands do not wait for ever.
func TestAnAgentThatStandsStill(t *testing.T) {
	for _, line := range []string{"leave", "restart web.0"} {
		f := clitest.ExampleCluster()
		f.Silent = true
		clitest.Waited(t, f, line).Want(t, exit.Unreachable).WantTook(t, console.RequestTimeout, console.RequestTimeout)
	}
}

// With a sign, the number is added to what the job has, also if somebody else
// changes that at the same time.
func TestScaleBy(t *testing.T) {
	for line, c := range map[string]struct {
		code int
		want int
	}{
		"scale -d web +1":    {0, 4},
		"scale -d web=+1":    {0, 4},
		"scale -d web=-1":    {0, 2},
		"scale -d web -- -3": {0, 0},
		"scale -d web=1":     {0, 1},
		"scale -d web=-4":    {exit.Usage, 3},
		"scale -d web=+1e5":  {exit.Usage, 3},
	} {
		f, _ := rollingWeb()
		f.JobList[0].Replicas = 3
		if got := clitest.Orch(f, strings.Fields(line)...); got.Code != c.code || f.JobList[0].Replicas != c.want {
			t.Errorf("%s: got %d tasks and %s, want %d and exit %d", line, f.JobList[0].Replicas, got.Text(), c.want, c.code)
		}
	}
	f, _ := rollingWeb()
	f.BeforePut = func(j *api.Job) {
		if j.ETag == "1-x" {
			j.Replicas, j.ETag = 7, "2-y"
		}
	}
	if got := clitest.Orch(f, "scale", "-d", "web", "+1"); got.Code != 0 || f.JobList[0].Replicas != 8 {
		t.Errorf("beside another: got %d tasks and %s, want 8", f.JobList[0].Replicas, got.Text())
	}
}

func TestStopWarnsOfASilentNode(t *testing.T) {
	for _, line := range []string{"stop web", "rm web"} {
		f := clitest.WithJobs(clitest.Steps(nil), "web")
		f.JobList[0].Type = api.ServiceJob
		f.NodeList = []api.Node{{Name: "n4", Status: api.NodeReady, Silent: true}}
		clitest.Waited(t, f, line).Want(t, exit.Done, "warning: node n4 is silent")
	}
}

// A project that is removed with its data takes along what orch deploy has stored for it.
func TestRemoveWithValues(t *testing.T) {
	f := clitest.ExampleCluster()
	f.JobList[0].Labels = map[string]string{api.LabelProject: "shop"}
	f.JobList[0].Secrets = []api.SecretFile{{Secret: "shop_key"}, {Secret: "shared"}}
	f.SecretValues = map[string]string{"shop_key": "x", "shared": "y"}
	f.JobList[0].Volumes = []api.Volume{{Type: "volume", Source: "theirs", Target: "/theirs", External: true},
		{Type: "volume", Source: "own", Target: "/own"}}
	f.VolumeList = []api.VolumeCopy{{Name: "own", Jobs: []string{f.JobList[0].Name}}, {Name: "theirs", Jobs: []string{f.JobList[0].Name}}}
	got := clitest.Call(f, clitest.Setup{Args: []string{"rm", "-d", "--volumes", f.JobList[0].Name}})
	if want := map[string]string{"shared": "y"}; got.Code != exit.Done || !maps.Equal(f.SecretValues, want) {
		t.Errorf("got %s, and the secrets %q are left, want %q", got.Text(), f.SecretValues, want)
	}
	if len(f.VolumeList) != 1 || f.VolumeList[0].Name != "theirs" || !strings.Contains(got.Err, "theirs is kept: it is external") {
		t.Errorf("got %s, and the volumes %+v are left, want only the external one", got.Text(), f.VolumeList)
	}
}
