package job_test

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// rollingWeb is a cluster with a job web, whose two tasks are replaced one after the
// other.
func rollingWeb() (*clitest.Fake, api.Job) {
	old := api.NewJob()
	old.Name, old.Image, old.Replicas, old.Generation, old.ETag = "web", "nginx:1", 2, 1, "1-x"
	old.Env["A"] = "1"
	made := func(j api.Job, index int) api.Task {
		t := clitest.Task(index, api.Running, "n1")
		t.TemplateHash = j.TemplateHash(0)
		return t
	}
	f := clitest.NewCluster(nil)
	f.JobList = []api.Job{old}
	f.TasksAt = func(poll int) ([]api.Task, error) {
		now := f.JobList[0]
		return []api.Task{made(map[bool]api.Job{true: now, false: old}[poll > 3], 0),
			made(map[bool]api.Job{true: now, false: old}[poll > 6], 1)}, nil
	}
	return f, old
}

func TestUpdate(t *testing.T) {
	for line, tt := range map[string]struct {
		change func(*api.Job)
		rolls  bool
	}{
		"update web --image nginx:2":   {func(j *api.Job) { j.Image = "nginx:2" }, true},
		"update --image nginx:2 web":   {func(j *api.Job) { j.Image = "nginx:2" }, true},
		"update web -e B=2 --env-rm A": {func(j *api.Job) { j.Env = map[string]string{"B": "2"} }, true},
		"update web -m 128m --cpus 0.5": {func(j *api.Job) {
			j.Resources = api.Resources{CPUs: 500, Memory: 128 << 20}
			j.Limits = j.Resources
		}, true},
		"update web -p 8080:80": {func(j *api.Job) {
			j.Ports = []api.Port{{Target: 80, Published: 8080}}
		}, true},
		"update web -- sh -c exit": {func(j *api.Job) { j.Command = []string{"sh", "-c", "exit"} }, true},
		"update web --restart on-failure:5": {func(j *api.Job) {
			j.Restart = api.Restart{Policy: "on-failure", Attempts: 5}
			j.MaxRestarts = 5
		}, false},
		"update web -l team=blue --max-parallel 3 -n 2": {func(j *api.Job) {
			j.Labels = map[string]string{"team": "blue"}
			j.MaxParallel = 3
		}, false},
		"update web --constraint node.id!=x --max-per-node 2": {func(j *api.Job) {
			j.Constraints, j.MaxPerNode = []string{"node.id!=x"}, 2
		}, false},
		"update web --on-partition freeze":                {func(j *api.Job) { j.OnPartition = "freeze" }, false},
		"update web --failover-after 1m --label-rm other": {func(j *api.Job) { j.FailoverAfter = api.Duration(time.Minute) }, false},
	} {
		f, want := rollingWeb()
		want.Env, want.Labels = maps.Clone(want.Env), maps.Clone(want.Labels)
		tt.change(&want)
		got := clitest.Waited(t, f, line)
		got.Want(t, exit.Done).WantOut(t, "web\n").WantCalls(t, "put web if 1-x")
		if diff := want.Differs(f.JobList[0]); len(diff) > 0 {
			t.Errorf("%s: %v is not as asked: %+v", line, diff, f.JobList[0])
		}
		for _, part := range []string{"2/2 running, 0 up to date: 2 to be replaced\n", "2/2 running, 1 up to date: 1 to be replaced\n"} {
			if strings.Contains(got.Err, part) != tt.rolls {
				t.Errorf("%s: is told %q, want %q there: %v", line, got.Err, part, tt.rolls)
			}
		}
		if rolled := got.Took > time.Second+4*150*time.Millisecond; rolled != tt.rolls {
			t.Errorf("%s: waited for %v, rolls: %v", line, got.Took, tt.rolls)
		}
	}
}

func TestUpdateEndsAfterRollbackByAnotherClient(t *testing.T) {
	for _, rollsBack := range []bool{true, false} {
		f, old := rollingWeb()
		old.Template = old.TemplateHash(0)
		replaced := f.TasksAt
		f.TasksAt = func(poll int) ([]api.Task, error) {
			if poll == 3 {
				if rollsBack {
					f.JobList[0] = old
				}
				f.JobList[0].Generation = 3
			}
			return replaced(poll)
		}

		got := clitest.Waited(t, f, "update web --image nginx:2")
		if rollsBack {
			got.Want(t, exit.Refused, "web was rolled back by another client")
		} else {
			got.Want(t, exit.Done)
		}
	}
}

// TestUpdateWatchesNewTasks wants it said why tasks that run do not count yet.
func TestUpdateWatchesNewTasks(t *testing.T) {
	f, _ := rollingWeb()
	replaced := f.TasksAt
	f.TasksAt = func(poll int) ([]api.Task, error) {
		all, err := replaced(poll)
		all[1].Unproven = poll > 6 && poll < 9
		return all, err
	}
	clitest.Waited(t, f, "update web --image nginx:2 --update-monitor 5s").Want(t, exit.Done, "2/2 running, 1 up to date: 1 new, monitoring for 5s\n")
}

func TestUpdateSaysThatANewTaskIsUnhealthy(t *testing.T) {
	f, _ := rollingWeb()
	replaced := f.TasksAt
	f.TasksAt = func(poll int) ([]api.Task, error) {
		all, err := replaced(poll)
		if poll > 6 && poll < 9 {
			all[1].Unproven, all[1].Health, all[1].HealthReport = true, "unhealthy", "exit code 1"
		}
		return all, err
	}
	clitest.Waited(t, f, "update web --image nginx:2").Want(t, exit.Done, "1 new and unhealthy (exit code 1)\n")
}

func TestUpdateSaysThatANewTaskLacksItsPort(t *testing.T) {
	f, _ := rollingWeb()
	replaced := f.TasksAt
	f.TasksAt = func(poll int) ([]api.Task, error) {
		all, err := replaced(poll)
		if poll > 6 && poll < 9 {
			all[1].Unproven = true
			all[1].ReasonCode = api.ReasonLacksPort
			all[1].Reason = "on port 80"
		}
		return all, err
	}
	clitest.Waited(t, f, "update web --image nginx:2").Want(t, exit.Done, "1 not listening (on port 80)\n")
}

// TestUpdateOfContainerOptions changes each option of a job that has them all, and then removes it.
func TestUpdateOfContainerOptions(t *testing.T) {
	all := api.ContainerOptions{
		User: "www", WorkingDir: "/app", Entrypoint: []string{"sh"}, Hostname: "db", ExtraHosts: []string{"db:10.0.0.5"},
		Init: true, ReadOnly: true,
		Tmpfs: []string{"/run"}, Ulimits: map[string]api.Ulimit{"core": {}, "nproc": {Soft: 9, Hard: 9}}, CapDrop: []string{"CHOWN"},
	}
	for _, tt := range []struct {
		flag   string
		change func(*api.Job)
	}{
		{"--user=root", func(j *api.Job) { j.User = "root" }},
		{"--user=", func(j *api.Job) { j.User = "" }},
		{"--workdir=/srv", func(j *api.Job) { j.WorkingDir = "/srv" }},
		{"--workdir=", func(j *api.Job) { j.WorkingDir = "" }},
		{"--entrypoint=bash", func(j *api.Job) { j.Entrypoint = []string{"bash"} }},
		{"--entrypoint=", func(j *api.Job) { j.Entrypoint = []string{""} }},
		{"--entrypoint-rm", func(j *api.Job) { j.Entrypoint = nil }},
		{"--hostname=web", func(j *api.Job) { j.Hostname = "web" }},
		{"--hostname=", func(j *api.Job) { j.Hostname = "" }},
		{"--add-host=a=::2", func(j *api.Job) { j.ExtraHosts = []string{"a:::2"} }},
		{"--add-host=", func(j *api.Job) { j.ExtraHosts = nil }},
		{"--init=false", func(j *api.Job) { j.Init = false }},
		{"--read-only=false", func(j *api.Job) { j.ReadOnly = false }},
		{"--tmpfs=/tmp", func(j *api.Job) { j.Tmpfs = []string{"/tmp"} }},
		{"--tmpfs=", func(j *api.Job) { j.Tmpfs = nil }},
		{"--ulimit=nofile=9", func(j *api.Job) { j.Ulimits = map[string]api.Ulimit{"nofile": {Soft: 9, Hard: 9}} }},
		{"--ulimit=", func(j *api.Job) { j.Ulimits = nil }},
		{"--cap-drop=KILL", func(j *api.Job) { j.CapDrop = []string{"KILL"} }},
		{"--cap-drop=", func(j *api.Job) { j.CapDrop = nil }},
		{"--cap-add=SYS_TIME", func(j *api.Job) { j.CapAdd = []string{"SYS_TIME"} }},
		{"--cap-add=", func(j *api.Job) { j.CapAdd = nil }},
	} {
		f, want := rollingWeb()
		want.ContainerOptions, want.CapAdd = all, []string{"MKNOD"}
		f.JobList[0] = want
		tt.change(&want)
		got := clitest.Orch(f, "update", "-d", "web", tt.flag)
		if diff := want.Differs(f.JobList[0]); got.Code != 0 || len(diff) > 0 || f.JobList[0].Template != want.TemplateHash(0) {
			t.Errorf("%s: got %s, and %v is not as asked: %+v", tt.flag, got.Text(), diff, f.JobList[0])
		}
	}
}

func TestUpdateLetsTasksRunAnywhereAgain(t *testing.T) {
	f, want := rollingWeb()
	f.JobList[0].Constraints, f.JobList[0].SpreadOver, f.JobList[0].MaxPerNode = []string{"node.id!=x"}, "rack", 2
	got := clitest.Waited(t, f, "update web --constraint= --spread-over= --max-per-node 0")
	if diff := want.Differs(f.JobList[0]); got.Code != 0 || len(diff) > 0 {
		t.Errorf("%v is not as asked: %s", diff, got.Text())
	}
}

func TestUpdateOfHealthcheck(t *testing.T) {
	old := api.Healthcheck{Test: []string{"CMD", "true"}, Retries: 5}
	for flags, want := range map[string]api.Healthcheck{
		"--health-retries=2":                    {Test: old.Test, Retries: 2},
		"--health-cmd=":                         {Retries: 5},
		"--health-tcp=:80":                      {TCP: ":80", Retries: 5},
		"--health-cmd=false --health-retries=0": {Test: []string{"CMD-SHELL", "false"}},
		"--no-healthcheck":                      {Disable: true},
		"--no-healthcheck=false":                old,
	} {
		f, job := rollingWeb()
		job.Healthcheck = old
		f.JobList[0] = job
		job.Healthcheck = want
		got := clitest.Orch(f, append([]string{"update", "-d", "web"}, strings.Fields(flags)...)...)
		if diff := job.Differs(f.JobList[0]); got.Code != 0 || len(diff) > 0 {
			t.Errorf("%s: got %s, and the check is %+v, want %+v", flags, got.Text(), f.JobList[0].Healthcheck, want)
		}
	}
}

func TestUpdateBesideAnother(t *testing.T) {
	for what, tt := range map[string]struct {
		theirs func(*api.Job)
		code   int
		calls  string
		say    string
	}{
		"another field": {func(j *api.Job) { j.Replicas = 1 }, 0, "put web if 1-x, put web if 9-y", ""},
		"the same field": {func(j *api.Job) { j.Image = "other" }, exit.Refused, "put web if 1-x",
			"error: cannot update web: another client changed the job's image concurrently (version 9)"},
	} {
		t.Run(what, func(t *testing.T) {
			f, _ := rollingWeb()
			f.BeforePut = func(j *api.Job) {
				tt.theirs(j)
				j.Generation, j.ETag = 9, "9-y"
			}
			clitest.Waited(t, f, "update -d web --image nginx:2").Want(t, tt.code, tt.say).WantCalls(t, tt.calls)
		})
	}
	f, _ := rollingWeb()
	f.BeforePut = func(j *api.Job) { j.ETag += "z" } // somebody else is always faster
	if got := clitest.Orch(f, "update", "-d", "web", "--image", "nginx:2"); got.Code != exit.Refused || len(f.Calls) != 2 {
		t.Errorf("always too late: got %s after %q, want exit %d after two tries", got.Text(), f.Calls, exit.Refused)
	}
}

// A pipe, such as <(sops -d env), can be read only once.
func TestUpdateFromAPipe(t *testing.T) {
	r, w, err := os.Pipe()
	testkit.Must(t, err)
	defer r.Close()
	if _, err := w.WriteString("B=2\n"); err != nil {
		t.Fatal(err)
	}
	w.Close()
	f, _ := rollingWeb()
	got := clitest.Orch(f, "update", "-d", "web", "--env-file", fmt.Sprintf("/dev/fd/%d", r.Fd()))
	if want := map[string]string{"A": "1", "B": "2"}; got.Code != 0 || !maps.Equal(f.JobList[0].Env, want) {
		t.Errorf("got %s and the variables %v, want %v", got.Text(), f.JobList[0].Env, want)
	}
}

func TestUpdateIsRefused(t *testing.T) {
	for line, code := range map[string]int{
		"update":                           exit.Usage,
		"update web":                       exit.Usage,
		"update web -d":                    exit.Usage,
		"update web nginx:2":               exit.Usage,
		"update web --restart sometimes:x": exit.Usage,
		"update web -e =":                  exit.Usage,
		"update web api --image x":         exit.Usage,
		"update nosuch --image x":          exit.NotFound,
	} {
		f, _ := rollingWeb()
		clitest.Orch(f, strings.Fields(line)...).Want(t, code).WantCalls(t, "")
	}
}

// TestAdviceAfterAFailedUpdate has a job that goes back by itself a while after its new task has failed, and one that does
// not. By then, a rollback to the version before the current one would bring the bad one back.
func TestAdviceAfterAFailedUpdate(t *testing.T) {
	for _, goesBack := range []bool{true, false} {
		f, old := rollingWeb()
		before := f.JobList[0].Generation
		f.TasksAt = func(poll int) ([]api.Task, error) {
			if goesBack && poll == 20 {
				f.JobList[0].RolledBack = &api.RolledBack{From: f.JobList[0].Generation, Reason: "web.0: no such image"}
			}
			bad, waits := clitest.Because(clitest.Task(0, api.Failed, "n1"), "no such image"), clitest.Task(1, api.Running, "n1")
			bad.TemplateHash, waits.TemplateHash = f.JobList[0].TemplateHash(0), old.TemplateHash(0)
			if poll == 1 { // before the update
				bad.State = api.Running
			}
			return []api.Task{bad, waits}, nil
		}
		got := clitest.Waited(t, f, "update web --image ngnix")
		want := fmt.Sprintf("orch rollback web %d\n", before)
		if goesBack {
			want = "Rolled back to the previous version: web.0: no such image."
		}
		got.Want(t, exit.Failed, "web.0 failed on n1: no such image", want).WantTook(t, 0, time.Minute)
	}
}

// TestUpdateThatTheRegistryRefuses asks for what was pushed under the same name, and for another name.
func TestUpdateThatTheRegistryRefuses(t *testing.T) {
	const words = "image web:1: unauthorized (if the name is right, orch login docker.io lets all nodes have it)"
	for _, existed := range []bool{true, false} {
		f, _ := rollingWeb()
		f.OnPut = func(job api.Job, _ api.WriteOptions) api.Written {
			return api.Written{Job: job, Disks: 3, Wanted: 3, Existed: existed, Refused: words}
		}
		got := clitest.Orch(f, "update", "-d", "web", "--image", "web:1")
		if (got.Code == exit.Error) != existed || !strings.Contains(got.Err, words) || strings.Contains(got.Err, "no newer image") {
			t.Errorf("nothing changed: %v: got %s, want the words of the registry", existed, got.Text())
		}
	}
}

func TestUpdateThatFitsNowhere(t *testing.T) {
	f, old := rollingWeb()
	f.TasksAt = func(poll int) ([]api.Task, error) {
		stays := clitest.Task(0, api.Running, "n1")
		stays.TemplateHash = old.TemplateHash(0)
		other := stays
		other.ID, other.Index = "web.1", 1
		if poll > 1 {
			stays.Stays, other.Stays = "cannot be replaced: no room", "cannot be replaced: no room"
		}
		return []api.Task{stays, other}, nil
	}
	got := clitest.Waited(t, f, "update web -m 64g")
	got.Want(t, exit.Waiting, "\n  web.0-1 cannot be replaced: no room\nExisting tasks keep running until a suitable node is available.").WantTook(t, 0, time.Minute)
}

func TestRunIfMatch(t *testing.T) {
	f, _ := rollingWeb()
	got := clitest.Waited(t, f, "run --name web --if-match 1-x -n 2 nginx:2")
	if got.Code != 0 || f.JobList[0].Image != "nginx:2" || !slices.Equal(f.Calls, []string{"put web if 1-x"}) {
		t.Errorf("got %s and the calls %q", got.Text(), f.Calls)
	}
	clitest.Orch(f, "run", "-d", "--name", "web", "--if-match", "1-x", "nginx:3").Want(t, exit.Refused)
}

func TestHistoryAndDryRun(t *testing.T) {
	for name, tt := range map[string]struct {
		line string
		code int
	}{
		"history":         {"history web", 0},
		"history-csv":     {"history web -o csv", 0},
		"dry-run":         {"run --dry-run --name web -n 2 nginx", exit.Waiting},
		"dry-run-fits":    {"run --dry-run --name web nginx", 0},
		"dry-run-refused": {"run --dry-run --name web --if-match * nginx", exit.Refused},
	} {
		f := clitest.NewCluster(nil)
		got := clitest.Orch(f, strings.Fields(tt.line)...)
		got.Want(t, tt.code).WantCalls(t, "")
		clitest.CheckGolden(t, name, got.Transcript())
	}
}

func TestRollback(t *testing.T) {
	f, want := rollingWeb()
	got := clitest.Orch(f, "rollback", "-d", "web")
	if got.Code != 0 || !slices.Contains(f.Calls, "put web if "+want.ETag) || f.JobList[0].Image != "nginx:3" {
		t.Errorf("rollback: %s, calls %q, image %s, want that of generation 3", got.Text(), f.Calls, f.JobList[0].Image)
	}
	clitest.Orch(f, "rollback", "web", "3", "4").Want(t, exit.Usage)
}

// The flags about volume replicas need no --copies beside them if the job has replicas already.
func TestUpdateOfAJobWithCopies(t *testing.T) {
	for flag, field := range map[string]func(api.Job) api.Duration{
		"--max-pause":      func(j api.Job) api.Duration { return j.MaxPause },
		"--copy-every":     func(j api.Job) api.Duration { return j.CopyEvery },
		"--failover-after": func(j api.Job) api.Duration { return j.FailoverAfter },
	} {
		f, _ := rollingWeb()
		f.JobList[0].Copies, f.JobList[0].Volumes = 2, []api.Volume{{Type: "volume", Source: "data", Target: "/data"}}
		clitest.Waited(t, f, "update web -d "+flag+" 60s").Want(t, exit.Done)
		if got := f.JobList[0]; field(got) != api.Duration(time.Minute) || got.Copies != 2 {
			t.Errorf("%s: got %s and %d copies, want 1m and 2", flag, field(got), got.Copies)
		}
	}
	f, _ := rollingWeb()
	clitest.Waited(t, f, "update web --max-pause 5s").Want(t, exit.Usage, "requires volume copies: add --copies 1").WantCalls(t, "")
}
