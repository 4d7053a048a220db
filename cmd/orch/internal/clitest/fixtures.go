package clitest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

// Task makes a task of web.
func Task(index int, state api.TaskState, node string) api.Task {
	t := api.Task{
		ID: fmt.Sprintf("web.%d", index), Attempt: fmt.Sprintf("web.%d@1", index), Job: "web", Life: 7, Index: index, Epoch: 1,
		TemplateHash: "aaaa", State: state, Desired: "running", Driver: "docker", Image: "nginx:1.27",
		Resources: api.Resources{CPUs: 250, Memory: 64 << 20}, Ports: []api.Port{},
		CreatedAt: Base.Add(-2 * time.Hour),
	}
	if node != "" {
		t.Node, t.NodeName = api.NodeID("12D3KooW"+node+strings.Repeat("x", 8)), node
		t.StartedAt = new(Base.Add(-time.Hour))
	} else {
		t.Attempt, t.Epoch = t.ID, 0
	}
	return t
}

// Because returns t with that reason.
func Because(t api.Task, reason string) api.Task {
	t.Reason = reason
	return t
}

// WithJobs is a cluster with jobs. Tasks returns their tasks at each poll.
func WithJobs(tasks func(poll int) ([]api.Task, error), names ...string) *Fake {
	f := NewCluster(tasks)
	for _, name := range names {
		j := api.NewJob()
		j.Name, j.Image = name, "nginx"
		f.JobList = append(f.JobList, j)
	}
	return f
}

// CheckedFake is a cluster in which all is well: three nodes, a service of three tasks,
// and a batch job that is complete.
func CheckedFake() *Fake {
	f := &Fake{OwnView: api.View{Node: "n1xxxxxx", Name: "n1", Alive: 3, Known: 3, Synced: true}, Seen: true}
	for _, name := range []string{"n1", "n2", "n3"} {
		f.NodeList = append(f.NodeList, api.Node{ID: CheckedID(name), ShortID: CheckedID(name).Short(), Name: name,
			Status: api.NodeReady, Self: name == "n1", SeenAt: Base,
			Capacity: api.Resources{CPUs: 1000, Memory: 1 << 30}})
	}
	web := api.Job{Name: "web", Type: api.ServiceJob, Replicas: 3, Template: "t1", Generation: 1, CreatedAt: time.UnixMilli(7).UTC()}
	calc := api.Job{Name: "calc", Type: api.BatchJob, Replicas: 1, Template: "c1", Generation: 1, CreatedAt: time.UnixMilli(8).UTC()}
	f.JobList = []api.Job{calc, web}
	checkedTask := func(j api.Job, index int, epoch uint64, state api.TaskState, desired string) api.Task {
		id, n := api.TaskID{Job: j.Name, Index: index, Epoch: epoch}, f.NodeList[index]
		return api.Task{ID: id.Slot(), Attempt: id.String(), Job: j.Name, Life: j.CreatedAt.UnixMilli(),
			Index: index, Epoch: epoch, TemplateHash: j.Template,
			State: state, Desired: desired, Node: n.ID, NodeName: n.Name, Resources: api.Resources{CPUs: 400, Memory: 100 << 20}}
	}
	tasks := []api.Task{checkedTask(web, 0, 2, api.Running, "running"), checkedTask(web, 1, 2, api.Running, "running"),
		checkedTask(web, 2, 2, api.Running, "running"),
		checkedTask(calc, 0, 1, api.Complete, "complete")}
	f.TasksAt = Steps(tasks)
	return f
}

// CheckedID returns the id of a node of [CheckedFake].
func CheckedID(name string) api.NodeID { return api.NodeID("12D3KooW" + name + "xxxxxxxx") }

// Shop creates a directory named shop with the given Compose file, and makes it the working directory.
func Shop(t *testing.T, content string) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "shop")
	testkit.Must(t, os.Mkdir(dir, 0o755))
	t.Chdir(dir)
	testkit.Write(t, "compose.yaml", content)
}

// ObedientCluster returns a fake cluster in which the tasks of each job run at once, except those of the job named failing.
func ObedientCluster(failing string) *Fake {
	f := &Fake{Disks: 3, NodeList: ExampleCluster().NodeList}
	f.OnPut = func(job api.Job, _ api.WriteOptions) api.Written {
		f.Mu.Lock()
		defer f.Mu.Unlock()
		i, err := f.Find(job.Name)
		if err != nil {
			i = len(f.JobList)
			f.JobList = append(f.JobList, api.Job{Name: job.Name})
		}
		old := f.JobList[i]
		if err == nil && len(old.Differs(job)) == 0 {
			return api.Written{Job: old, Disks: 3, Wanted: 3, Existed: true}
		}
		f.Calls = append(f.Calls, "put "+job.Name)
		job.Generation = old.Generation + 1
		job.ETag, job.Template = fmt.Sprintf("%d-x", job.Generation), job.TemplateHash(0)
		job.Status = &api.Status{State: api.JobRunning, Wanted: job.Replicas, Running: job.Replicas}
		f.JobList[i] = job
		return api.Written{Job: job, Disks: 3, Wanted: 3}
	}
	f.TasksAt = func(int) ([]api.Task, error) {
		f.Mu.Lock()
		defer f.Mu.Unlock()
		var all []api.Task
		for _, job := range f.JobList {
			task := api.Task{ID: job.Name + ".0", Job: job.Name, State: api.Running, Health: "healthy",
				Desired: "running", NodeName: "home", TemplateHash: job.Template}
			if strings.HasSuffix(job.Name, "migrate") {
				task.State = api.Complete
			}
			if job.Name == failing {
				task.State = api.Failed
				task.Reason = "exited with code 3"
				task.ExitCode = new(3)
				if job.Restart.Policy == "always" {
					task.Reason, task.ExitCode = "exited with code 0", new(0)
				}
			}
			all = append(all, task)
		}
		return all, nil
	}
	return f
}

// ClusterFor returns a cluster in which a command line can change the job web, or the service web of a Compose file.
// At each poll the job has the one task that at returns.
func ClusterFor(t *testing.T, line string, at func(f *Fake, poll int) api.Task) *Fake {
	t.Helper()
	f := WithJobs(nil, "web")
	if strings.HasPrefix(line, "run ") {
		f = NewCluster(nil)
	} else if strings.HasPrefix(line, "deploy") {
		Shop(t, "services:\n  web: {image: nginx}\n")
		f = ObedientCluster("")
	}
	f.OnLogs = talkative
	f.TasksAt = func(poll int) ([]api.Task, error) {
		one := at(f, poll)
		one.Job = f.JobList[0].Name
		return []api.Task{one}, nil
	}
	return f
}

// AttemptAt returns that attempt at web.0, in a new version of the job.
func AttemptAt(epoch uint64, state api.TaskState) api.Task {
	one := Task(0, state, "n1")
	one.Epoch = epoch
	one.Attempt = fmt.Sprint("web.0@", epoch)
	one.TemplateHash = "new"
	return one
}

// OverTheWire serves f over HTTP, and returns the address.
func OverTheWire(t *testing.T, f *Fake, token string) string {
	t.Helper()
	s := httptest.NewServer(f.server(token))
	t.Cleanup(s.Close)
	return strings.TrimPrefix(s.URL, "http://")
}

// ExampleCluster is the cluster of the golden files. It has four nodes, of which one is dead
// and one drains; a service without one of its tasks; and a complete batch job.
func ExampleCluster() *Fake {
	id := func(short string) api.NodeID { return api.NodeID("12D3KooW" + short + "rest") }
	node := func(short, name string, status api.NodeStatus, cpus, free api.CPUs) api.Node {
		return api.Node{
			ID: id(short), ShortID: short, Name: name, Status: status, Address: "203.0.113.7", Version: "0.1.0",
			Labels: map[string]string{}, Drivers: []string{"docker"}, Capacity: api.Resources{CPUs: cpus, Memory: 8 << 30},
			Free: api.Resources{CPUs: free, Memory: 5 << 30}, Arch: "amd64", OS: "linux", SeenAt: Base,
		}
	}
	nodes := []api.Node{
		node("8Qm3vT4k", "vps1", api.NodeReady, 4000, 2500),
		node("Jk29dQwE", "vps2", api.NodeFailed, 2000, 1000),
		node("Zx7TbRn1", "home", api.NodeRestarting, 8000, 6000),
		node("Hc81LmPq", "old", api.NodeDraining, 2000, 500),
	}
	nodes[0].Self = true
	nodes[0].Tasks = 6
	nodes[0].Labels = map[string]string{"zone": "eu", "disk": "ssd"}
	nodes[1].SeenAt, nodes[1].Reason = Base.Add(-70*time.Second), "connection refused"
	nodes[2].Restarting, nodes[2].SeenAt = api.Duration(41*time.Second), Base.Add(-19*time.Second)
	nodes[3].Tasks, nodes[3].Drivers = 2, []string{"docker", "process"}

	web := api.NewJob()
	web.Name = "web"
	web.Image = "nginx:1.27"
	web.Replicas = 3
	web.Generation = 4
	web.UpdatedAt, web.Labels = Base.Add(-2*time.Minute), map[string]string{"tier": "front"}
	web.Status = &api.Status{State: api.JobDegraded, Wanted: 3, Running: 2, Pending: 1, Reason: "no room for 1"}
	nightly := api.NewJob()
	nightly.Name = "nightly"
	nightly.Type = api.BatchJob
	nightly.Driver = "process"
	nightly.Command = []string{"/usr/bin/backup", "-v"}
	nightly.Replicas = 5
	nightly.Generation = 1
	nightly.UpdatedAt = Base.Add(-6 * time.Hour)
	nightly.Status = &api.Status{State: api.JobComplete, Wanted: 5}

	first := Task(0, api.Running, "vps1")
	second := Task(1, api.Running, "home")
	third := Task(2, api.Pending, "")
	first.Node = nodes[0].ID
	first.Ports = []api.Port{{Target: 80, Published: 80, Protocol: "tcp", Mode: "host"}}
	first.Auction = "6e01"
	first.ContainerID = "0123456789abcdef0123456789abcdef"
	second.Node = nodes[2].ID
	second.Ports = first.Ports
	second.Auction = "7f3a"
	second.Attempt = "web.1@2"
	second.Epoch = 2
	second.StartedAt = new(Base.Add(-4 * time.Second))
	second.Restarts = 1
	second.Reason = "moved from vps2: node failed"
	second.PID = 4711
	second.ExitCode = new(0)
	third.CreatedAt = Base.Add(-time.Minute)
	third.Reason = "port 80 taken on vps1, home; old draining; vps2 failed"
	third.Auction = "9b10"

	return &Fake{
		OwnView: api.View{Node: "8Qm3vT4k", Name: "vps1", Alive: 3, Known: 4, Synced: true}, Seen: true,
		NodeList: nodes, JobList: []api.Job{nightly, web}, Disks: 3,
		TasksAt: Steps([]api.Task{third, second, first}),
		sheets:  map[string]api.Sheet{"web.1": wonSheet(nodes), "web.2": refusedSheet(nodes)},
		past: map[string][]api.Attempt{"web.1": {
			{Attempt: "web.1@1", Epoch: 1, NodeName: "vps2", From: Base.Add(-148 * time.Minute),
				Until: new(Base.Add(-8 * time.Second)), Ended: "lost"},
			{Attempt: "web.1@2", Epoch: 2, NodeName: "home", From: Base.Add(-5 * time.Second)},
		}},
		refusals: []api.RefusalGroup{
			{Slots: []int{2}, Asked: true, Code: "port_taken", Reason: "port 80 is taken", Retry: "capacity",
				Nodes: []string{"vps1", "home"}},
			{Slots: []int{2}, Reason: "failed", Nodes: []string{"vps2"}}, {Slots: []int{2}, Reason: "draining", Nodes: []string{"old"}},
		},
	}
}

// Fetch returns the status and the body of the response to a GET request.
func Fetch(t *testing.T, url string) (int, string) {
	t.Helper()
	res, err := http.Get(url)
	testkit.Must(t, err)
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	testkit.Must(t, err)
	return res.StatusCode, string(b)
}

// MoveOf returns the move of a task from n1 to n3, or that it stays on n1.
func MoveOf(task string, state api.MoveState, why string) api.TaskMove {
	job, _, _ := strings.Cut(task, ".")
	m := api.TaskMove{Task: task, Job: job, State: state, FromName: "n1", Reason: why}
	if state != api.MoveStays {
		m.FromScore = 0.7421
		m.To = "id3"
		m.ToName = "n3"
		m.ToScore = 0.98
	}
	return m
}

// Recoverable is a cluster in which three nodes have set jobs aside: two of them the same
// job, in two versions, and one a file that cannot be read.
func Recoverable() *Fake {
	f := CheckedFake()
	aside := func(node, file, job string, generation uint64) api.Aside {
		j := api.NewJob()
		j.Name = job
		j.Image = "nginx:1.27"
		j.Replicas = 3
		j.Generation = generation
		j.Driver = "docker"
		return api.Aside{Job: job, Life: 7, Node: CheckedID(node), NodeName: node, Time: Base.Add(-time.Hour),
			Reason: "node n1 did not know it", Spec: &j,
			File: file, Path: "/var/lib/orch/aside/" + file}
	}
	nightly := aside("n3", "aside-2.json", "nightly", 1)
	nightly.Spec.Type, nightly.Complete = api.BatchJob, 2
	f.JobList, f.Disks = nil, 3
	f.TasksAt = Steps([]api.Task{Task(0, api.Running, "n1"), Task(1, api.Running, "n2"), Task(2, api.Running, "n2")})
	f.Asides = map[string][]api.Aside{
		"n2": {aside("n2", "aside-1.json", "web", 3)},
		"n3": {aside("n3", "aside-2.json", "web", 4), nightly,
			{Node: CheckedID("n3"), NodeName: "n3", Time: Base.Add(-25 * time.Hour), File: "aside-9.json",
				Path: "/var/lib/orch/aside/aside-9.json", Reason: "read what was set aside in aside-9.json: unexpected end of JSON input"}},
	}
	return f
}

// Unreachable returns the error of a client that no node answers.
func Unreachable() error {
	return &rest.UnreachableError{Attempts: []rest.FailedRequest{{Address: "127.0.0.1:7070", Err: errors.New("connection refused")}}}
}

// NewCluster is an empty cluster. Tasks returns its tasks at each poll.
func NewCluster(tasks func(poll int) ([]api.Task, error)) *Fake {
	return &Fake{Disks: 3, TasksAt: tasks, OwnView: api.View{Name: "n1", Alive: 3, Known: 3, Synced: true}, Seen: true}
}

// Steps returns other tasks at each poll, and those of the last step from then on.
func Steps(polls ...[]api.Task) func(int) ([]api.Task, error) {
	return func(n int) ([]api.Task, error) { return polls[min(n, len(polls))-1], nil }
}

// Save writes a file, and returns its name.
func Save(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "saved")
	testkit.Write(t, file, text)
	return file
}

// WithTokens returns a cluster of one node with two tokens for the API.
func WithTokens() *Fake {
	f := WithJobs(Steps([]api.Task{Task(0, api.Running, "n1")}), "web")
	f.NodeList = []api.Node{{ID: "a", Name: "n1", Status: api.NodeReady}}
	until := time.Date(2000, 1, 31, 12, 0, 0, 0, time.UTC) // virtual time begins 30 days before
	f.TokenList = []api.Token{
		{Name: "ci", Role: api.DeployRole, Projects: []string{"shop", "blog"}, Allow: []string{"process"}, ExpiresAt: &until},
		{Name: "grafana", Role: api.ReadRole}, {Name: "old", Role: api.ReadRole, Expired: true},
	}
	return f
}

// PowerShell encodes s as PowerShell writes it to a file.
func PowerShell(s string) string {
	b := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(s)) {
		b = append(b, byte(unit), byte(unit>>8))
	}
	return string(b)
}

// talkative has each attempt write more lines than a command prints. The last one has a control character.
func talkative(_ context.Context, names []string, _ api.LogOptions, each func(api.LogLine) error) error {
	for i := range 30 {
		_ = each(api.LogLine{Line: fmt.Sprint("line ", i)})
	}
	return each(api.LogLine{Line: "panic of " + names[0] + "\x1b[2J"})
}

func wonSheet(nodes []api.Node) api.Sheet {
	home, vps1 := terms(.91, .98, 1, 1, 0, 1, 1), terms(.62, .91, .5, 0, 1, 1, 1)
	home[4].Note, vps1[2].Note = "pulls 68MiB", "runs web.0"
	return api.Sheet{
		ID: "7f3a", Job: "web", Slots: []int{1}, Reason: "vps2 failed (connection refused at 18:39:58.101)",
		AuctioneerName: "vps1", StartedAt: Base, Known: 4,
		Bids: []api.SheetBid{
			{Node: nodes[2].ID, NodeName: "home", Scores: []float64{.871, .6}, Terms: home},
			{Node: nodes[0].ID, NodeName: "vps1", Scores: []float64{.693}, Terms: vps1, HasImage: true},
		},
		NotAsked: []api.NotAsked{{NodeName: "vps2", Reason: "failed"}, {NodeName: "old", Reason: "draining"}},
		Awards: []api.SheetRow{{Slot: 1, Epoch: 2, Node: nodes[2].ID, NodeName: "home", Score: .871,
			RunnerUp: nodes[0].ID, RunnerUpName: "vps1", RunnerUpScore: .693, Outcome: "accepted", TookMS: 1.2}},
		CallMS: 1.9, AwardMS: 1.2, TotalMS: 3.1,
	}
}

func refusedSheet(nodes []api.Node) api.Sheet {
	taken := &api.Refusal{Code: "port_taken", Reason: "port 80 is taken", Retry: "capacity"}
	return api.Sheet{
		ID: "9b10", Job: "web", Slots: []int{2}, Reason: "it has none", AuctioneerName: "vps1", Known: 4,
		Bids: []api.SheetBid{
			{Node: nodes[0].ID, NodeName: "vps1", Refusal: taken},
			{Node: nodes[2].ID, NodeName: "home", Refusal: taken},
		},
		NotAsked: []api.NotAsked{{NodeName: "vps2", Reason: "failed"}, {NodeName: "old", Reason: "draining"}},
		CallMS:   12.4, TotalMS: 12.4,
	}
}

// terms returns the terms of a bid, with these values.
func terms(v ...float64) []api.Term {
	names := []string{"fit", "balance", "siblings", "zone", "image", "start", "failures"}
	weights := []float64{2, 1, 2, 1, 1, 1, 1}
	var all []api.Term
	for i, value := range v {
		all = append(all, api.Term{Name: names[i], Value: value, Weight: weights[i]})
	}
	return all
}
