package clitest

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

// Base is the time in tests that do not wait.
var Base = time.Date(2026, 1, 2, 18, 40, 6, 0, time.UTC)

// A Fake is a cluster whose answers a test sets. Calls without an answer panic, since the
// embedded Service is nil.
type Fake struct {
	VolumeList   []api.VolumeCopy
	Created      []api.VolumeCreation
	TaskMoves    []api.TaskMove
	Verified     []api.Verification
	SecretValues map[string]string // their values
	ServiceList  []api.NamedService
	Differs      string // a job that asks for a volume which exists with other options
	Forbidden    string // a job that the token, which is not that of an admin then, may not change
	Moves        string // what MoveTask says of the data
	Unmoved      bool   // MoveTask leaves the tasks as they are
	api.Service
	outer api.Service // the Cluster of the last Call, which may embed this one

	OwnView   api.View
	Seen      bool // the view is known
	NodeList  []api.Node
	TokenList []api.Token
	Alarms    []api.Alarm
	// AgentFile has ORCH_ALLOW= with what nodes allow, if it is not "".
	AgentFile string

	sheets map[string]api.Sheet
	past   map[string][]api.Attempt

	refusals []api.RefusalGroup
	OnLogs   func(context.Context, []string, api.LogOptions, func(api.LogLine) error) error
	// TasksAt returns the tasks at each poll; poll counts from 1.
	TasksAt   func(poll int) ([]api.Task, error)
	Err       error          // of every call
	Drains    api.NodeStatus // of a node after DrainNode; "" is drained at once
	Keeps     bool           // Leave does not come to its end
	After     func(*Fake)    // called after each write
	EventList []api.Event
	// Silent has Node and RestartTask hang until their context ends.
	Silent bool
	// Digests of tables, and containers without a task, by the name of the node. The
	// engine of the node Mute does not answer.
	Digests map[string]string
	Strays  map[string][]api.Container
	Mute    string
	Compose map[string][]api.ComposeContainer // by the name of the node; nodes that it lacks do not support the request
	// Asides are the quarantined jobs, by the name of the node.
	Asides map[string][]api.Aside
	// Joined and Refused are what JoinCluster returns.
	Joined  api.Joined
	Refused error
	// BeforePut is called before a Put, to change the job as somebody else would.
	BeforePut func(*api.Job)
	// OnPut answers Put in place of the fake, if it is not nil.
	OnPut func(api.Job, api.WriteOptions) api.Written

	Mu      sync.Mutex // guards what follows
	JobList []api.Job
	Polls   int
	Calls   []string // the writes
	Disks   int
	Token   string
	// Endpoints are those of the last client.
	Endpoints []string
}

func (f *Fake) fake() *Fake { return f }

func (f *Fake) did(format string, args ...any) {
	f.Mu.Lock()
	f.Calls = append(f.Calls, fmt.Sprintf(format, args...))
	f.Mu.Unlock()
	if f.After != nil {
		f.After(f)
	}
}

func (f *Fake) Find(name string) (int, error) {
	for i, j := range f.JobList {
		if j.Name == name {
			return i, nil
		}
	}
	return 0, api.Errorf(api.JobNotFound, "there is no job %s", name)
}

func (f *Fake) Submit(_ context.Context, job api.Job, _ api.WriteOptions) (api.Written, error) {
	if f.Err != nil {
		return api.Written{}, f.Err
	}
	f.Mu.Lock()
	if i, err := f.Find(job.Name); err == nil {
		defer f.Mu.Unlock()
		return api.Written{}, &api.Error{Code: api.JobExists, Detail: "a job of that name is there", Current: &f.JobList[i]}
	}
	job.Generation, job.Status = 1, waiting(job)
	f.JobList = append(f.JobList, job)
	f.Mu.Unlock()
	f.did("submit %s", job.Name)
	return api.Written{Job: job, Disks: f.Disks, Wanted: 3}, nil
}

// checkMatch checks If-Match for the job with that index, after somebody else may have changed it.
func (f *Fake) checkMatch(i int, o api.WriteOptions) error {
	if f.BeforePut != nil {
		f.BeforePut(&f.JobList[i])
	}
	if current := f.JobList[i]; !o.Meets(current.ETag) {
		return &api.Error{Code: api.Stale, Detail: "it is another", Current: &current}
	}
	return nil
}

// Put replaces a job. The ETag of generation 2 is "2-x".
func (f *Fake) Put(_ context.Context, job api.Job, o api.WriteOptions) (api.Written, error) {
	if f.OnPut != nil {
		return f.OnPut(job, o), nil
	}
	f.Mu.Lock()
	defer f.Mu.Unlock()
	i, err := f.Find(job.Name)
	if err != nil {
		return api.Written{}, err
	}
	f.Calls = append(f.Calls, fmt.Sprintf("put %s if %s", job.Name, o.IfMatch))
	if err := f.checkMatch(i, o); err != nil {
		return api.Written{}, err
	}
	job.Generation = f.JobList[i].Generation + 1
	job.ETag = fmt.Sprintf("%d-x", job.Generation)
	job.Template = job.TemplateHash(0)
	job.Status = f.JobList[i].Status
	f.JobList[i] = job
	return api.Written{Job: job, Disks: f.Disks, Wanted: 3}, nil
}

// Plan finds a node for the first task only.
func (f *Fake) Plan(_ context.Context, job api.Job, create bool, o api.WriteOptions) (api.Job, error) {
	if _, err := f.Find(job.Name); err == nil && create {
		return job, api.Errorf(api.JobExists, "a job of that name is there")
	} else if err != nil && o.IfMatch != "" {
		return job, api.Errorf(api.Stale, "it is not there")
	} else if job.Name == f.Differs {
		return job, api.Errorf(api.VolumeDiffers, "volume shop_data exists, and cannot be changed").WithHint("keep what it has")
	} else if job.Name == f.Forbidden {
		return job, api.Errorf(api.Forbidden, "the token cannot change job %s", job.Name)
	}
	job.Status = waiting(job)
	job.Plan = &api.Plan{Action: "create", Data: []api.PlanData{}, Slots: []api.PlanSlot{
		{Task: "web.0", Action: "create", Node: "12D3KooWhome", NodeName: "home", Score: 0.87125},
		{Task: "web.1", Action: "create", Reason: "home: no room"},
	}[:job.Replicas]}
	return job, nil
}

// waiting returns the status of a new job, which has one only if it waits for its first run.
func waiting(job api.Job) *api.Status {
	if job.Schedule == "" {
		return nil
	}
	return &api.Status{State: api.JobScheduled, NextRun: new(Base.Add(7*time.Hour + 20*time.Minute))}
}

func (f *Fake) History(context.Context, string) ([]api.Generation, error) {
	return []api.Generation{
		{Generation: 4, ETag: "4-9f3ac1d2", ID: "web-7", State: "current", Writer: "12D3KooWhome",
			WriterName: "home", Time: Base.Add(-time.Hour), Image: "nginx:2", Digest: "sha256:" + strings.Repeat("9f", 32),
			Replicas: 3, Changed: []string{"env", "image"}},
		{Generation: 4, ETag: "4-00000001", ID: "web-7", State: "void", Writer: "12D3KooWvps1",
			WriterName: "vps1", Time: Base.Add(-time.Hour), Image: "nginx:1", Replicas: 9, Changed: []string{"replicas"}},
		{Generation: 3, ETag: "3-abcdabcd", ID: "web-7", State: "replaced", Time: Base.Add(-2 * time.Hour),
			Image: "nginx:1", Replicas: 3, Changed: []string{}},
	}, f.Err
}

func (f *Fake) Services(context.Context) ([]api.NamedService, error) { return f.ServiceList, f.Err }

func (f *Fake) NamedService(_ context.Context, name string) (api.NamedService, error) {
	return api.FindService(f.ServiceList, name)
}

func (f *Fake) Volumes(context.Context) ([]api.VolumeCopy, error) { return f.VolumeList, f.Err }

func (f *Fake) Volume(_ context.Context, name string) ([]api.VolumeCopy, error) {
	return slices.DeleteFunc(slices.Clone(f.VolumeList), func(v api.VolumeCopy) bool { return v.Name != name }), f.Err
}

func (f *Fake) CreateVolume(_ context.Context, v api.VolumeCreation) ([]api.VolumeCopy, error) {
	f.Created = append(f.Created, v)
	f.VolumeList = append(f.VolumeList, api.VolumeCopy{Name: v.Name, Node: api.NodeID(v.Node), NodeName: v.Node, Used: true, Shows: v.At})
	return f.VolumeList, f.Err
}

func (f *Fake) RemoveVolume(_ context.Context, name, _ string) ([]api.VolumeCopy, error) {
	f.VolumeList = slices.DeleteFunc(slices.Clone(f.VolumeList), func(v api.VolumeCopy) bool { return v.Name == name })
	return f.VolumeList, f.Err
}

func (f *Fake) Generation(ctx context.Context, name, which string) (api.Job, error) {
	job, err := f.Job(ctx, name)
	job.Image = "nginx:" + which
	return job, err
}

func (f *Fake) Jobs(context.Context) ([]api.Job, error) {
	if f.Err != nil {
		return nil, f.Err
	}
	return f.JobList, nil
}

func (f *Fake) Job(_ context.Context, name string) (api.Job, error) {
	if f.Err != nil {
		return api.Job{}, f.Err
	}
	f.Mu.Lock()
	defer f.Mu.Unlock()
	i, err := f.Find(name)
	if err != nil {
		return api.Job{}, err
	}
	return f.JobList[i], nil
}

// write changes a job and records the call.
func (f *Fake) write(name, what string, change func(*api.Job)) (api.Written, error) {
	if f.Err != nil {
		return api.Written{}, f.Err
	}
	f.Mu.Lock()
	i, err := f.Find(name)
	if err != nil {
		f.Mu.Unlock()
		return api.Written{}, err
	}
	change(&f.JobList[i])
	w := api.Written{Job: f.JobList[i], Disks: f.Disks, Wanted: 3}
	f.Mu.Unlock()
	f.did("%s %s", what, name)
	return w, nil
}

func (f *Fake) Remove(_ context.Context, name string, _ api.WriteOptions) (api.Written, error) {
	w, err := f.write(name, "remove", func(*api.Job) {})
	f.Mu.Lock()
	defer f.Mu.Unlock()
	if i, missing := f.Find(name); err == nil && missing == nil {
		f.JobList = append(f.JobList[:i:i], f.JobList[i+1:]...)
	}
	return w, err
}

func (f *Fake) Scale(_ context.Context, name string, n int, o api.WriteOptions) (api.Written, error) {
	if i, err := f.Find(name); err == nil {
		if err := f.checkMatch(i, o); err != nil {
			return api.Written{}, err
		}
	}
	return f.write(name, fmt.Sprintf("scale to %d", n), func(j *api.Job) { j.Replicas = n })
}

func (f *Fake) Stop(_ context.Context, name string, _ api.WriteOptions) (api.Written, error) {
	return f.write(name, "stop", func(j *api.Job) { j.Status = &api.Status{State: api.JobStopped} })
}

func (f *Fake) Restart(_ context.Context, name string, _ api.WriteOptions) (api.Written, error) {
	return f.write(name, "restart", func(j *api.Job) { j.Status = nil })
}

// Tasks filters the tasks of the test.
func (f *Fake) Tasks(_ context.Context, filter api.TaskFilter) ([]api.Task, error) {
	if f.Err != nil || f.TasksAt == nil {
		return nil, f.Err
	}
	f.Mu.Lock()
	f.Polls++
	poll := f.Polls
	f.Mu.Unlock()
	all, err := f.TasksAt(poll)
	var some []api.Task
	for _, t := range all {
		ofJob := filter.Job == "" || t.Job == filter.Job
		inState := filter.State == "" || t.State == filter.State
		onNode := filter.Node == "" || string(t.Node) == filter.Node
		if ofJob && inState && onNode {
			some = append(some, t)
		}
	}
	return some, err
}

func (f *Fake) Task(_ context.Context, id string) (api.Task, error) {
	if f.Err != nil {
		return api.Task{}, f.Err
	}
	all, err := f.TasksAt(1)
	for _, t := range all {
		if t.ID == id || t.Attempt == id {
			return t, err
		}
	}
	return api.Task{}, api.Errorf(api.TaskNotFound, "there is no task %s", id)
}

// Explain returns the tasks of a job, or one task, with the awards in f.sheets.
func (f *Fake) Explain(ctx context.Context, name string) (e api.Explanation, err error) {
	id, _ := api.ParseTaskID(name)
	e.Job, err = f.Job(ctx, cmp.Or(id.Job, name))
	if err != nil {
		return e, err
	}
	all, err := f.Tasks(ctx, api.TaskFilter{Job: e.Job.Name})
	e.Tasks = []api.TaskStory{}
	for _, t := range all {
		if id.Job != "" && t.ID != name {
			continue
		}
		s := api.TaskStory{Task: t, History: f.past[t.ID]}
		sheet := f.sheets[t.ID]
		s.Because = sheet.Reason
		if len(sheet.Awards) > 0 {
			s.Task.Reason, s.Award = "", &sheet.Awards[0]
		}
		e.Tasks = append(e.Tasks, s)
	}
	slices.SortFunc(e.Tasks, func(a, b api.TaskStory) int { return a.Task.Index - b.Task.Index })
	e.Refusals = append([]api.RefusalGroup{}, f.refusals...)
	if s, err := api.FindService(f.ServiceList, e.Job.Name); err == nil {
		e.Service = &s
	}
	return e, err
}

func (f *Fake) Auction(_ context.Context, id string, back int) (api.Sheet, error) {
	if s, ok := f.sheets[id]; ok && back == 0 {
		return s, nil
	}
	return api.Sheet{}, api.Errorf(api.AuctionExpired, "the sheet of %s is not kept any more", id)
}

// RestartTask lets the task run again at the third poll.
func (f *Fake) RestartTask(ctx context.Context, id string) (api.Task, error) {
	if f.Silent {
		<-ctx.Done()
		return api.Task{}, ctx.Err()
	}
	t, err := f.Task(ctx, id)
	if err != nil {
		return t, err
	}
	if t.State != api.Running {
		return t, api.Errorf(api.NotRunning, "task %s is %s", id, t.State)
	}
	f.did("restart task %s", id)
	t.State, t.Restarts = api.Starting, t.Restarts+1
	polls := 0
	f.TasksAt = func(int) ([]api.Task, error) {
		polls++
		if polls > 2 {
			t.State = api.Running
		}
		return []api.Task{t}, nil
	}
	return t, nil
}

// MoveTask lets the task run on its new node at the next poll.
func (f *Fake) MoveTask(ctx context.Context, id string, m api.Moving) (api.Task, error) {
	t, err := f.Task(ctx, id)
	if err != nil {
		return t, err
	}
	how := ""
	if m.WithoutData {
		how = " without data"
	}
	f.did("move task %s to %q%s", id, m.Node, how)
	t.Home, t.Moves = api.NodeID(m.Node), f.Moves
	if f.Unmoved {
		return t, nil
	}
	next := t
	if m.Node != "" {
		next.Node = t.Home
	}
	f.TasksAt = Steps([]api.Task{next})
	return t, nil
}

func (f *Fake) Logs(ctx context.Context, names []string, o api.LogOptions, each func(api.LogLine) error) error {
	if f.OnLogs == nil {
		return nil
	}
	return f.OnLogs(ctx, names, o, each)
}

func (f *Fake) Events(_ context.Context, filter api.EventFilter, each func(api.Event) error) error {
	f.did("events %+v", filter)
	for _, e := range f.EventList {
		if err := each(e); err != nil {
			return err
		}
	}
	return f.Err
}

func (f *Fake) WaitJob(ctx context.Context, name string, goal api.Goal) (api.Job, bool, error) {
	i, err := f.Find(name)
	if err != nil {
		return api.Job{}, false, err
	}
	if j := f.JobList[i]; j.Status != nil && string(j.Status.State) == string(goal) {
		return j, true, nil
	}
	<-ctx.Done()
	return f.JobList[i], false, nil
}

func (f *Fake) Nodes(context.Context) ([]api.Node, error) { return f.NodeList, f.Err }

func (f *Fake) RemoveNode(_ context.Context, id string) (api.Node, error) {
	for _, n := range f.NodeList {
		if n.Name == id && n.Status == api.NodeReady {
			return n, api.Errorf(api.NodeAlive, "node %s is alive", id)
		} else if n.Name == id {
			return n, nil
		}
	}
	return api.Node{}, api.Errorf(api.NodeNotFound, "there is no node %s", id)
}

func (f *Fake) DrainNode(ctx context.Context, id string, _ api.Draining) (api.Node, error) {
	if n, err := f.Node(ctx, id); err != nil {
		return n, err
	}
	for i := range f.NodeList {
		if f.NodeList[i].Name == id {
			f.NodeList[i].Status = cmp.Or(f.Drains, api.NodeDrained)
		}
	}
	return f.Node(ctx, id)
}

func (f *Fake) CordonNode(ctx context.Context, id string) (api.Node, error) {
	n, err := f.Node(ctx, id)
	n.Cordoned = true
	return n, err
}

// LabelNode returns a node that was started with the label zone=eu.
func (f *Fake) LabelNode(ctx context.Context, id string, change api.LabelChange) (api.Node, error) {
	n, err := f.Node(ctx, id)
	n.Labels = map[string]string{"zone": "eu"}
	for key, value := range change {
		if value != nil {
			n.Labels[key] = *value
		}
	}
	return n, err
}

func (f *Fake) ResumeNode(ctx context.Context, id string) (api.Node, error) { return f.Node(ctx, id) }

func (f *Fake) Node(ctx context.Context, id string) (api.Node, error) {
	if f.Silent {
		<-ctx.Done()
		return api.Node{}, ctx.Err()
	}
	for _, n := range f.NodeList {
		if n.Name == id || string(n.ID) == id || id == "self" && n.Self {
			for line := range strings.Lines(ReadAll(f.AgentFile)) {
				if allow, ok := strings.CutPrefix(strings.TrimSpace(line), "ORCH_ALLOW="); ok {
					n.Allow = strings.Split(allow, ",")
				}
			}
			return n, f.Err
		}
	}
	return api.Node{}, api.Errorf(api.NodeNotFound, "there is no node %s", id)
}

// ReadAll returns what a file has, or "".
func ReadAll(file string) string {
	content, _ := os.ReadFile(file)
	return string(content)
}

func (f *Fake) JoinCluster(_ context.Context, j api.Joining) (api.Joined, error) {
	f.did("join %s %v %s", j.Token, j.Peers, j.Timeout)
	return f.Joined, f.Refused
}

// Cluster describes a cluster whose nodes are all ready.
func (f *Fake) Cluster(context.Context) (api.Cluster, error) {
	return api.Cluster{Ready: true, Alarms: f.Alarms, Nodes: api.NodeCount{Known: len(f.NodeList), Alive: len(f.NodeList)}}, f.Err
}

// Tokens lists f.TokenList.
func (f *Fake) Tokens(context.Context) ([]api.Token, error) {
	if f.Forbidden != "" {
		return nil, api.Errorf(api.Forbidden, "token ci has the role deploy")
	}
	return f.TokenList, f.Err
}

// Rotate puts nodes out by their names.
func (f *Fake) Rotate(_ context.Context, r api.Rotation) (api.Rotated, error) {
	f.did("rotate without %v, revoke %v, keep %v", r.Without, r.Revoke, r.Keep)
	return api.Rotated{Stay: r.Stay, Out: []api.NodeID{}}, f.Refused
}

// Leave makes the agent unreachable, unless f.Keeps is set.
func (f *Fake) Leave(context.Context, bool) error {
	if !f.Keeps {
		f.TasksAt = func(int) ([]api.Task, error) { return nil, rest.ErrUnreachable }
	}
	return f.Err
}

func (f *Fake) NodeCompose(ctx context.Context, id string) ([]api.ComposeContainer, error) {
	n, err := f.Node(ctx, id)
	all, ok := f.Compose[n.Name]
	if err == nil && !ok && f.Compose != nil {
		err = api.Errorf(api.NotSupported, "node %s runs an older orch", n.Name)
	}
	return all, err
}

// NodeDigest returns f.Digests, or the same digest for all nodes.
func (f *Fake) NodeDigest(ctx context.Context, id string) (api.Digest, error) {
	n, err := f.Node(ctx, id)
	f.Mu.Lock()
	defer f.Mu.Unlock()
	return api.Digest{Node: n.ID, Name: n.Name, Digest: cmp.Or(f.Digests[n.Name], "1a58423fd58c036a"), Records: 9}, err
}

func (f *Fake) NodeView(ctx context.Context, _ string) ([]api.Node, error) { return f.Nodes(ctx) }

// answering is Node for a request that the node itself has to answer.
func (f *Fake) answering(ctx context.Context, id string) (api.Node, error) {
	n, err := f.Node(ctx, id)
	if f.Mute == n.Name {
		return api.Node{}, api.Errorf(api.NodeUnreachable, "node %s cannot be reached: stream reset", n.Name)
	}
	return n, err
}

func (f *Fake) NodeAsides(ctx context.Context, id string) ([]api.Aside, error) {
	n, err := f.answering(ctx, id)
	return f.Asides[n.Name], err
}

// Restore submits a job of f.Asides.
func (f *Fake) Restore(ctx context.Context, node string, r api.Restoring, o api.WriteOptions) (api.Written, error) {
	n, _ := f.Node(ctx, node)
	for _, a := range f.Asides[n.Name] {
		if a.Job == r.Job && a.File == r.File {
			f.did("restore %s of %s from %s", r.Job, r.File, n.Name)
			return f.Submit(ctx, *a.Spec, o)
		}
	}
	return api.Written{}, api.Errorf(api.JobNotFound, "node %s has set aside no job %s", n.Name, r.Job)
}

// NodeContainers returns a container for each running task, and f.Strays.
func (f *Fake) NodeContainers(ctx context.Context, id string) ([]api.Container, error) {
	n, err := f.answering(ctx, id)
	if err != nil {
		return nil, err
	}
	tasks, _ := f.TasksAt(f.Polls)
	var held []api.Container
	for _, t := range tasks {
		if t.Node == n.ID && t.State == api.Running {
			held = append(held, api.Container{ID: "c-" + t.Attempt, Driver: t.Driver, Node: n.ID,
				Attempt: t.Attempt, Job: t.Job, Life: t.Life, Index: t.Index,
				Epoch: t.Epoch, Hash: t.TemplateHash, State: "running", Resources: t.Resources})
		}
	}
	f.Mu.Lock()
	defer f.Mu.Unlock()
	return append(held, f.Strays[n.Name]...), nil
}

func (f *Fake) Version(context.Context) (api.Version, error) {
	return api.Version{Version: "9.9.9", Wire: [2]int{1, 2}, Go: "go1", OS: "plan9", Arch: "mips", Commit: "abc"}, f.Err
}

func (f *Fake) View() (api.View, bool) { return f.OwnView, f.Seen }

// server serves f as a node does. With a token, it demands that.
func (f *Fake) server(token string) *rest.Server {
	return rest.NewServer(rest.Config{
		Service: cmp.Or[api.Service](f.outer, f), View: func() api.View { return f.OwnView }, Token: token, Log: testkit.Quiet(),
	})
}

// Raw returns what a server with this Service answers.
func (f *Fake) Raw(_ context.Context, path string) ([]byte, error) {
	if f.Err != nil {
		return nil, f.Err
	}
	w := httptest.NewRecorder()
	f.server("").ServeHTTP(w, httptest.NewRequest("GET", "http://localhost"+path, nil))
	if w.Code != 200 {
		var e api.Error
		if err := json.Unmarshal(w.Body.Bytes(), &e); err != nil {
			return nil, fmt.Errorf("GET %s: %d %s", path, w.Code, w.Body)
		}
		return nil, &e
	}
	return w.Body.Bytes(), nil
}
