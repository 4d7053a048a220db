package main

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

// base is the time in tests that do not wait.
var base = time.Date(2026, 1, 2, 18, 40, 6, 0, time.UTC)

// A fake is a cluster whose answers a test sets. Calls without an answer panic, since the
// embedded Service is nil.
type fake struct {
	volumes   []api.VolumeCopy
	created   []api.VolumeCreation
	taskMoves []api.TaskMove
	verified  []api.Verification
	secrets   map[string]string // their values
	services  []api.NamedService
	differs   string // a job that asks for a volume which exists with other options
	forbidden string // a job that the token, which is not that of an admin then, may not change
	moves     string // what MoveTask says of the data
	unmoved   bool   // MoveTask leaves the tasks as they are
	api.Service
	view   api.View
	seen   bool // the view is known
	nodes  []api.Node
	tokens []api.Token
	alarms []api.Alarm
	// agentFile has ORCH_ALLOW= with what nodes allow, if it is not "".
	agentFile string

	sheets map[string]api.Sheet
	past   map[string][]api.Attempt

	refusals []api.RefusalGroup
	logs     func(context.Context, []string, api.LogOptions, func(api.LogLine) error) error
	// tasks returns the tasks at each poll; poll counts from 1.
	tasks  func(poll int) ([]api.Task, error)
	err    error          // of every call
	drains api.NodeStatus // of a node after DrainNode; "" is drained at once
	keeps  bool           // Leave does not come to its end
	after  func(*fake)    // called after each write
	events []api.Event
	// silent has Node and RestartTask hang until their context ends.
	silent bool
	// digests of tables, and containers without a task, by the name of the node. The
	// engine of the node mute does not answer.
	digests map[string]string
	strays  map[string][]api.Container
	mute    string
	compose map[string][]api.ComposeContainer // by the name of the node; nodes that it lacks do not support the request
	// asides are the quarantined jobs, by the name of the node.
	asides map[string][]api.Aside
	// joined and refused are what JoinCluster returns.
	joined  api.Joined
	refused error
	// beforePut is called before a Put, to change the job as somebody else would.
	beforePut func(*api.Job)
	// put answers Put in place of the fake, if it is not nil.
	put func(api.Job, api.WriteOptions) api.Written

	mu    sync.Mutex // guards what follows
	jobs  []api.Job
	polls int
	calls []string // the writes
	disks int
	token string
	// endpoints are those of the last client.
	endpoints []string
}

func (f *fake) did(format string, args ...any) {
	f.mu.Lock()
	f.calls = append(f.calls, fmt.Sprintf(format, args...))
	f.mu.Unlock()
	if f.after != nil {
		f.after(f)
	}
}

func (f *fake) find(name string) (int, error) {
	for i, j := range f.jobs {
		if j.Name == name {
			return i, nil
		}
	}
	return 0, api.Errorf(api.JobNotFound, "there is no job %s", name)
}

func (f *fake) Submit(_ context.Context, job api.Job, _ api.WriteOptions) (api.Written, error) {
	if f.err != nil {
		return api.Written{}, f.err
	}
	f.mu.Lock()
	if i, err := f.find(job.Name); err == nil {
		defer f.mu.Unlock()
		return api.Written{}, &api.Error{Code: api.JobExists, Detail: "a job of that name is there", Current: &f.jobs[i]}
	}
	job.Generation, job.Status = 1, waiting(job)
	f.jobs = append(f.jobs, job)
	f.mu.Unlock()
	f.did("submit %s", job.Name)
	return api.Written{Job: job, Disks: f.disks, Wanted: 3}, nil
}

// checkMatch checks If-Match for the job with that index, after somebody else may have changed it.
func (f *fake) checkMatch(i int, o api.WriteOptions) error {
	if f.beforePut != nil {
		f.beforePut(&f.jobs[i])
	}
	if current := f.jobs[i]; !o.Meets(current.ETag) {
		return &api.Error{Code: api.Stale, Detail: "it is another", Current: &current}
	}
	return nil
}

// Put replaces a job. The ETag of generation 2 is "2-x".
func (f *fake) Put(_ context.Context, job api.Job, o api.WriteOptions) (api.Written, error) {
	if f.put != nil {
		return f.put(job, o), nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	i, err := f.find(job.Name)
	if err != nil {
		return api.Written{}, err
	}
	f.calls = append(f.calls, fmt.Sprintf("put %s if %s", job.Name, o.IfMatch))
	if err := f.checkMatch(i, o); err != nil {
		return api.Written{}, err
	}
	job.Generation = f.jobs[i].Generation + 1
	job.ETag, job.Template, job.Status = fmt.Sprintf("%d-x", job.Generation), job.TemplateHash(0), f.jobs[i].Status
	f.jobs[i] = job
	return api.Written{Job: job, Disks: f.disks, Wanted: 3}, nil
}

// Plan finds a node for the first task only.
func (f *fake) Plan(_ context.Context, job api.Job, create bool, o api.WriteOptions) (api.Job, error) {
	if _, err := f.find(job.Name); err == nil && create {
		return job, api.Errorf(api.JobExists, "a job of that name is there")
	} else if err != nil && o.IfMatch != "" {
		return job, api.Errorf(api.Stale, "it is not there")
	} else if job.Name == f.differs {
		return job, api.Errorf(api.VolumeDiffers, "volume shop_data exists, and cannot be changed").WithHint("keep what it has")
	} else if job.Name == f.forbidden {
		return job, api.Errorf(api.Forbidden, "the token cannot change job %s", job.Name)
	}
	job.Status = waiting(job)
	job.Plan = &api.Plan{Action: "create", Slots: []api.PlanSlot{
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
	return &api.Status{State: api.JobScheduled, NextRun: new(base.Add(7*time.Hour + 20*time.Minute))}
}

func (f *fake) History(context.Context, string) ([]api.Generation, error) {
	return []api.Generation{
		{Generation: 4, ETag: "4-9f3ac1d2", ID: "web-7", State: "current", Writer: "12D3KooWhome",
			WriterName: "home", Time: base.Add(-time.Hour), Image: "nginx:2", Digest: "sha256:" + strings.Repeat("9f", 32),
			Replicas: 3, Changed: []string{"env", "image"}},
		{Generation: 4, ETag: "4-00000001", ID: "web-7", State: "void", Writer: "12D3KooWvps1",
			WriterName: "vps1", Time: base.Add(-time.Hour), Image: "nginx:1", Replicas: 9, Changed: []string{"replicas"}},
		{Generation: 3, ETag: "3-abcdabcd", ID: "web-7", State: "replaced", Time: base.Add(-2 * time.Hour),
			Image: "nginx:1", Replicas: 3, Changed: []string{}},
	}, f.err
}

func (f *fake) Services(context.Context) ([]api.NamedService, error) { return f.services, f.err }

func (f *fake) NamedService(_ context.Context, name string) (api.NamedService, error) {
	return api.FindService(f.services, name)
}

func (f *fake) Volumes(context.Context) ([]api.VolumeCopy, error) { return f.volumes, f.err }

func (f *fake) Volume(_ context.Context, name string) ([]api.VolumeCopy, error) {
	return slices.DeleteFunc(slices.Clone(f.volumes), func(v api.VolumeCopy) bool { return v.Name != name }), f.err
}

func (f *fake) CreateVolume(_ context.Context, v api.VolumeCreation) ([]api.VolumeCopy, error) {
	f.created = append(f.created, v)
	f.volumes = append(f.volumes, api.VolumeCopy{Name: v.Name, Node: api.NodeID(v.Node), NodeName: v.Node, Used: true, Shows: v.At})
	return f.volumes, f.err
}

func (f *fake) RemoveVolume(_ context.Context, name, _ string) ([]api.VolumeCopy, error) {
	f.volumes = slices.DeleteFunc(slices.Clone(f.volumes), func(v api.VolumeCopy) bool { return v.Name == name })
	return f.volumes, f.err
}

func (f *fake) Generation(ctx context.Context, name, which string) (api.Job, error) {
	job, err := f.Job(ctx, name)
	job.Image = "nginx:" + which
	return job, err
}

func (f *fake) Jobs(context.Context) ([]api.Job, error) {
	if f.err != nil {
		return nil, f.err
	}
	return f.jobs, nil
}

func (f *fake) Job(_ context.Context, name string) (api.Job, error) {
	if f.err != nil {
		return api.Job{}, f.err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	i, err := f.find(name)
	if err != nil {
		return api.Job{}, err
	}
	return f.jobs[i], nil
}

// write changes a job and records the call.
func (f *fake) write(name, what string, change func(*api.Job)) (api.Written, error) {
	if f.err != nil {
		return api.Written{}, f.err
	}
	f.mu.Lock()
	i, err := f.find(name)
	if err != nil {
		f.mu.Unlock()
		return api.Written{}, err
	}
	change(&f.jobs[i])
	w := api.Written{Job: f.jobs[i], Disks: f.disks, Wanted: 3}
	f.mu.Unlock()
	f.did("%s %s", what, name)
	return w, nil
}

func (f *fake) Remove(_ context.Context, name string, _ api.WriteOptions) (api.Written, error) {
	w, err := f.write(name, "remove", func(*api.Job) {})
	f.mu.Lock()
	defer f.mu.Unlock()
	if i, missing := f.find(name); err == nil && missing == nil {
		f.jobs = append(f.jobs[:i:i], f.jobs[i+1:]...)
	}
	return w, err
}

func (f *fake) Scale(_ context.Context, name string, n int, o api.WriteOptions) (api.Written, error) {
	if i, err := f.find(name); err == nil {
		if err := f.checkMatch(i, o); err != nil {
			return api.Written{}, err
		}
	}
	return f.write(name, fmt.Sprintf("scale to %d", n), func(j *api.Job) { j.Replicas = n })
}

func (f *fake) Stop(_ context.Context, name string, _ api.WriteOptions) (api.Written, error) {
	return f.write(name, "stop", func(j *api.Job) { j.Status = &api.Status{State: api.JobStopped} })
}

func (f *fake) Restart(_ context.Context, name string, _ api.WriteOptions) (api.Written, error) {
	return f.write(name, "restart", func(j *api.Job) { j.Status = nil })
}

// Tasks filters the tasks of the test.
func (f *fake) Tasks(_ context.Context, filter api.TaskFilter) ([]api.Task, error) {
	if f.err != nil || f.tasks == nil {
		return nil, f.err
	}
	f.mu.Lock()
	f.polls++
	poll := f.polls
	f.mu.Unlock()
	all, err := f.tasks(poll)
	var some []api.Task
	for _, t := range all {
		if (filter.Job == "" || t.Job == filter.Job) && (filter.State == "" || t.State == filter.State) &&
			(filter.Node == "" || string(t.Node) == filter.Node) {
			some = append(some, t)
		}
	}
	return some, err
}

func (f *fake) Task(_ context.Context, id string) (api.Task, error) {
	if f.err != nil {
		return api.Task{}, f.err
	}
	all, err := f.tasks(1)
	for _, t := range all {
		if t.ID == id || t.Attempt == id {
			return t, err
		}
	}
	return api.Task{}, api.Errorf(api.TaskNotFound, "there is no task %s", id)
}

// Explain returns the tasks of a job, or one task, with the awards in f.sheets.
func (f *fake) Explain(ctx context.Context, name string) (e api.Explanation, err error) {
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
	if s, err := api.FindService(f.services, e.Job.Name); err == nil {
		e.Service = &s
	}
	return e, err
}

func (f *fake) Auction(_ context.Context, id string, back int) (api.Sheet, error) {
	if s, ok := f.sheets[id]; ok && back == 0 {
		return s, nil
	}
	return api.Sheet{}, api.Errorf(api.AuctionExpired, "the sheet of %s is not kept any more", id)
}

// RestartTask lets the task run again at the third poll.
func (f *fake) RestartTask(ctx context.Context, id string) (api.Task, error) {
	if f.silent {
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
	f.tasks = func(int) ([]api.Task, error) {
		polls++
		if polls > 2 {
			t.State = api.Running
		}
		return []api.Task{t}, nil
	}
	return t, nil
}

// MoveTask lets the task run on its new node at the next poll.
func (f *fake) MoveTask(ctx context.Context, id string, m api.Moving) (api.Task, error) {
	t, err := f.Task(ctx, id)
	if err != nil {
		return t, err
	}
	f.did("move task %s to %q%s", id, m.Node, map[bool]string{true: " without data"}[m.WithoutData])
	t.Home, t.Moves = api.NodeID(m.Node), f.moves
	if f.unmoved {
		return t, nil
	}
	next := t
	if m.Node != "" {
		next.Node = t.Home
	}
	f.tasks = steps([]api.Task{next})
	return t, nil
}

func (f *fake) Logs(ctx context.Context, names []string, o api.LogOptions, each func(api.LogLine) error) error {
	if f.logs == nil {
		return nil
	}
	return f.logs(ctx, names, o, each)
}

func (f *fake) Events(_ context.Context, filter api.EventFilter, each func(api.Event) error) error {
	f.did("events %+v", filter)
	for _, e := range f.events {
		if err := each(e); err != nil {
			return err
		}
	}
	return f.err
}

func (f *fake) WaitJob(ctx context.Context, name string, goal api.Goal) (api.Job, bool, error) {
	i, err := f.find(name)
	if err != nil {
		return api.Job{}, false, err
	}
	if j := f.jobs[i]; j.Status != nil && string(j.Status.State) == string(goal) {
		return j, true, nil
	}
	<-ctx.Done()
	return f.jobs[i], false, nil
}

func (f *fake) Nodes(context.Context) ([]api.Node, error) { return f.nodes, f.err }

func (f *fake) RemoveNode(_ context.Context, id string) (api.Node, error) {
	for _, n := range f.nodes {
		if n.Name == id && n.Status == api.NodeReady {
			return n, api.Errorf(api.NodeAlive, "node %s is alive", id)
		} else if n.Name == id {
			return n, nil
		}
	}
	return api.Node{}, api.Errorf(api.NodeNotFound, "there is no node %s", id)
}

func (f *fake) DrainNode(ctx context.Context, id string, _ api.Draining) (api.Node, error) {
	if n, err := f.Node(ctx, id); err != nil {
		return n, err
	}
	for i := range f.nodes {
		if f.nodes[i].Name == id {
			f.nodes[i].Status = cmp.Or(f.drains, api.NodeDrained)
		}
	}
	return f.Node(ctx, id)
}

func (f *fake) CordonNode(ctx context.Context, id string) (api.Node, error) {
	n, err := f.Node(ctx, id)
	n.Cordoned = true
	return n, err
}

// LabelNode returns a node that was started with the label zone=eu.
func (f *fake) LabelNode(ctx context.Context, id string, change api.LabelChange) (api.Node, error) {
	n, err := f.Node(ctx, id)
	n.Labels = map[string]string{"zone": "eu"}
	for key, value := range change {
		if value != nil {
			n.Labels[key] = *value
		}
	}
	return n, err
}

func (f *fake) ResumeNode(ctx context.Context, id string) (api.Node, error) { return f.Node(ctx, id) }

func (f *fake) Node(ctx context.Context, id string) (api.Node, error) {
	if f.silent {
		<-ctx.Done()
		return api.Node{}, ctx.Err()
	}
	for _, n := range f.nodes {
		if n.Name == id || string(n.ID) == id || id == "self" && n.Self {
			for line := range strings.Lines(readAll(f.agentFile)) {
				if allow, ok := strings.CutPrefix(strings.TrimSpace(line), "ORCH_ALLOW="); ok {
					n.Allow = strings.Split(allow, ",")
				}
			}
			return n, f.err
		}
	}
	return api.Node{}, api.Errorf(api.NodeNotFound, "there is no node %s", id)
}

// readAll returns what a file has, or "".
func readAll(file string) string {
	content, _ := os.ReadFile(file)
	return string(content)
}

func (f *fake) JoinCluster(_ context.Context, j api.Joining) (api.Joined, error) {
	f.did("join %s %v %s", j.Token, j.Peers, j.Timeout)
	return f.joined, f.refused
}

// Cluster describes a cluster whose nodes are all ready.
func (f *fake) Cluster(context.Context) (api.Cluster, error) {
	return api.Cluster{Ready: true, Alarms: f.alarms, Nodes: api.NodeCount{Known: len(f.nodes), Alive: len(f.nodes)}}, f.err
}

// Tokens lists f.tokens.
func (f *fake) Tokens(context.Context) ([]api.Token, error) {
	if f.forbidden != "" {
		return nil, api.Errorf(api.Forbidden, "token ci has the role deploy")
	}
	return f.tokens, f.err
}

// Rotate puts nodes out by their names.
func (f *fake) Rotate(_ context.Context, r api.Rotation) (api.Rotated, error) {
	f.did("rotate without %v, revoke %v, keep %v", r.Without, r.Revoke, r.Keep)
	return api.Rotated{Stay: r.Stay, Out: []api.NodeID{}}, f.refused
}

// Leave makes the agent unreachable, unless f.keeps is set.
func (f *fake) Leave(context.Context, bool) error {
	if !f.keeps {
		f.tasks = func(int) ([]api.Task, error) { return nil, rest.ErrUnreachable }
	}
	return f.err
}

func (f *fake) NodeCompose(ctx context.Context, id string) ([]api.ComposeContainer, error) {
	n, err := f.Node(ctx, id)
	all, ok := f.compose[n.Name]
	if err == nil && !ok && f.compose != nil {
		err = api.Errorf(api.NotSupported, "node %s runs an older orch", n.Name)
	}
	return all, err
}

// NodeDigest returns f.digests, or the same digest for all nodes.
func (f *fake) NodeDigest(ctx context.Context, id string) (api.Digest, error) {
	n, err := f.Node(ctx, id)
	f.mu.Lock()
	defer f.mu.Unlock()
	return api.Digest{Node: n.ID, Name: n.Name, Digest: cmp.Or(f.digests[n.Name], "1a58423fd58c036a"), Records: 9}, err
}

func (f *fake) NodeView(ctx context.Context, _ string) ([]api.Node, error) { return f.Nodes(ctx) }

// answering is Node for a request that the node itself has to answer.
func (f *fake) answering(ctx context.Context, id string) (api.Node, error) {
	n, err := f.Node(ctx, id)
	if f.mute == n.Name {
		return api.Node{}, api.Errorf(api.NodeUnreachable, "node %s cannot be reached: stream reset", n.Name)
	}
	return n, err
}

func (f *fake) NodeAsides(ctx context.Context, id string) ([]api.Aside, error) {
	n, err := f.answering(ctx, id)
	return f.asides[n.Name], err
}

// Restore submits a job of f.asides.
func (f *fake) Restore(ctx context.Context, node string, r api.Restoring, o api.WriteOptions) (api.Written, error) {
	n, _ := f.Node(ctx, node)
	for _, a := range f.asides[n.Name] {
		if a.Job == r.Job && a.File == r.File {
			f.did("restore %s of %s from %s", r.Job, r.File, n.Name)
			return f.Submit(ctx, *a.Spec, o)
		}
	}
	return api.Written{}, api.Errorf(api.JobNotFound, "node %s has set aside no job %s", n.Name, r.Job)
}

// NodeContainers returns a container for each running task, and f.strays.
func (f *fake) NodeContainers(ctx context.Context, id string) ([]api.Container, error) {
	n, err := f.answering(ctx, id)
	if err != nil {
		return nil, err
	}
	tasks, _ := f.tasks(f.polls)
	var held []api.Container
	for _, t := range tasks {
		if t.Node == n.ID && t.State == api.Running {
			held = append(held, api.Container{ID: "c-" + t.Attempt, Driver: t.Driver, Node: n.ID,
				Attempt: t.Attempt, Job: t.Job, Life: t.Life, Index: t.Index,
				Epoch: t.Epoch, Hash: t.TemplateHash, State: "running", Resources: t.Resources})
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return append(held, f.strays[n.Name]...), nil
}

func (f *fake) Version(context.Context) (api.Version, error) {
	return api.Version{Version: "9.9.9", Wire: [2]int{1, 2}, Go: "go1", OS: "plan9", Arch: "mips", Commit: "abc"}, f.err
}

func (f *fake) View() (api.View, bool) { return f.view, f.seen }

// server serves f as a node does. With a token, it demands that.
func (f *fake) server(token string) *rest.Server {
	return rest.NewServer(rest.Config{Service: f, View: func() api.View { return f.view }, Token: token, Log: testkit.Quiet()})
}

// Raw returns what a server with this Service answers.
func (f *fake) Raw(_ context.Context, path string) ([]byte, error) {
	if f.err != nil {
		return nil, f.err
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

// task makes a task of web.
func task(index int, state api.TaskState, node string) api.Task {
	t := api.Task{
		ID: fmt.Sprintf("web.%d", index), Attempt: fmt.Sprintf("web.%d@1", index), Job: "web", Life: 7, Index: index, Epoch: 1,
		TemplateHash: "aaaa", State: state, Desired: "running", Driver: "docker", Image: "nginx:1.27",
		Resources: api.Resources{CPUs: 250, Memory: 64 << 20}, Ports: []api.Port{},
		CreatedAt: base.Add(-2 * time.Hour),
	}
	if node != "" {
		t.Node, t.NodeName = api.NodeID("12D3KooW"+node+strings.Repeat("x", 8)), node
		t.StartedAt = new(base.Add(-time.Hour))
	} else {
		t.Attempt, t.Epoch = t.ID, 0
	}
	return t
}

func because(t api.Task, reason string) api.Task {
	t.Reason = reason
	return t
}
