package rest_test

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

const nodeA, nodeB = api.NodeID("12D3KooWAAAAaaaa0001"), api.NodeID("12D3KooWBBBBbbbb0002")

var noon = time.Date(2026, 1, 2, 12, 0, 0, 123456789, time.UTC)

// fake is a Service that keeps jobs in a map.
type fake struct {
	api.Service // nil; a test that needs another method adds it

	inVain atomic.Bool // WaitJob waits until ctx ends and does not reach its goal

	mu       sync.Mutex // guards the following fields
	stored   map[string]api.Job
	err      error // the error of every call
	disks    int   // how many of 3 nodes have a write on disk
	calls    []string
	opts     api.WriteOptions // of the last write
	logOpts  api.LogOptions
	lines    []api.LogLine
	follow   chan api.LogLine // followed lines, after lines; closed when the task ends
	logErr   error            // the error after lines
	logEnded chan error       // gets the error of each call of Logs
	events   []api.Event      // the kept events
	happens  chan api.Event   // followed events, after events; closed when the stream ends
	wanted   []api.EventFilter
}

func newFake() *fake {
	return &fake{stored: map[string]api.Job{}, disks: 3, logEnded: make(chan error, 10)}
}

// call records a call and returns the error that it must fail with.
func (f *fake) call(name string, args ...any) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	call := fmt.Sprint(append([]any{name}, args...)...)
	f.calls = append(f.calls, call)
	return cmp.Or(f.err, refused[call])
}

func (f *fake) called() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.calls)
}

func (f *fake) get(name string) (api.Job, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	job, ok := f.stored[name]
	if !ok {
		return job, api.Errorf(api.JobNotFound, "there is no job %q", name).WithHint("orch jobs lists them")
	}
	return job, nil
}

func (f *fake) put(job api.Job) api.Written {
	f.mu.Lock()
	defer f.mu.Unlock()
	generation := job.Generation + 1
	job = job.Spec()
	job.Generation = generation
	job.ID, job.ETag, job.CreatedAt, job.UpdatedAt = job.Name+"-1", fmt.Sprintf("%d-abcd", job.Generation), noon, noon
	job.Coordinator = nodeA
	job.Status = &api.Status{State: api.JobPending, Wanted: job.Replicas, Pending: job.Replicas}
	f.stored[job.Name] = job
	return api.Written{Job: job, Disks: f.disks, Wanted: 3}
}

// Exec writes the words of the command to stdout and the name of the task to stderr, and then copies
// the input to stdout. The exit code is the number of words.
func (f *fake) Exec(ctx context.Context, name string, e api.Exec, c api.ExecClient) (api.ExecEnd, error) {
	if err := f.call("exec ", name, e); err != nil {
		return api.ExecEnd{}, err
	}
	_, _ = io.WriteString(c.Stderr, name)
	_, _ = io.WriteString(c.Stdout, strings.Join(e.Command, " "))
	if e.Stdin {
		if _, err := io.Copy(c.Stdout, c.Stdin); err != nil {
			return api.ExecEnd{}, err
		}
	}
	switch e.Command[0] {
	case "signal":
		select {
		case s := <-c.Control:
			return api.ExecEnd{Reason: fmt.Sprint(s)}, nil
		case <-ctx.Done():
			f.logEnded <- ctx.Err()
			return api.ExecEnd{}, ctx.Err()
		}
	case "fail":
		return api.ExecEnd{}, api.Errorf(api.NotRunning, "the task has ended")
	}
	return api.ExecEnd{ExitCode: len(e.Command)}, nil
}

// write records a write and its options. It returns the job that is there, or nil, unless the write fails.
func (f *fake) write(name string, o api.WriteOptions, call string, args ...any) (there *api.Job, err error) {
	if err := f.call(call, args...); err != nil {
		return nil, err
	}
	job, missing := f.get(name)
	if missing == nil {
		there = &job
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.opts = o
	if !o.Meets(job.ETag) {
		return nil, &api.Error{Code: api.Stale, Detail: "the job " + name + " is another", Current: there}
	}
	return there, nil
}

func (f *fake) Submit(_ context.Context, job api.Job, o api.WriteOptions) (api.Written, error) {
	there, err := f.write(job.Name, o, "submit ", job.Name)
	if err == nil {
		err = job.Validate()
	}
	if err == nil && there != nil {
		err = &api.Error{Code: api.JobExists, Detail: "the job " + job.Name + " exists", Current: there}
	}
	if err != nil {
		return api.Written{}, err
	}
	wr := f.put(job)
	wr.Created = true
	return wr, nil
}

func (f *fake) Put(_ context.Context, job api.Job, o api.WriteOptions) (api.Written, error) {
	there, err := f.write(job.Name, o, "put ", job.Name)
	switch {
	case err != nil:
		return api.Written{}, err
	case there == nil:
		wr := f.put(job)
		wr.Created = true
		return wr, nil
	case reflect.DeepEqual(there.Spec(), job.Spec()):
		return api.Written{Job: *there, Disks: f.disks, Wanted: 3, Existed: true}, nil
	}
	job.Generation = there.Generation
	return f.put(job), nil
}

func (f *fake) Plan(_ context.Context, job api.Job, create bool, o api.WriteOptions) (api.Job, error) {
	there, err := f.write(job.Name, o, "plan ", job.Name, create)
	if err == nil && there != nil && create {
		err = api.Errorf(api.JobExists, "the job %s exists", job.Name)
	}
	if err != nil {
		return api.Job{}, err
	}
	job = job.Spec()
	if there != nil {
		job.ETag = there.ETag
	}
	job.Plan = &api.Plan{Action: "create", Slots: []api.PlanSlot{
		{Task: "web.0", Action: "create", Node: nodeA, NodeName: "n1", Score: 0.5},
		{Task: "web.1", Action: "create", Reason: "n2: no room"}}}
	return job, nil
}

func (f *fake) Generation(_ context.Context, name, which string) (api.Job, error) {
	if err := f.call("generation ", name, " ", which); err != nil {
		return api.Job{}, err
	}
	there, err := f.get(name)
	if err == nil && which != there.ETag {
		return api.Job{}, api.Errorf(api.JobNotFound, "generation %s is not known", which)
	}
	return there, err
}

func (f *fake) Jobs(context.Context) ([]api.Job, error) {
	if err := f.call("jobs"); err != nil {
		return nil, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	list := []api.Job{}
	for _, name := range slices.Sorted(maps.Keys(f.stored)) {
		list = append(list, f.stored[name])
	}
	return list, nil
}

func (f *fake) Job(_ context.Context, name string) (api.Job, error) {
	if err := f.call("job ", name); err != nil {
		return api.Job{}, err
	}
	return f.get(name)
}

// refusedWords are what a registry says in the fake.
const refusedWords = "denied: 100% zu\r\n"

// change changes an existing job with do, unless do returns false.
func (f *fake) change(what, name string, o api.WriteOptions, do func(*api.Job) bool) (api.Written, error) {
	job, err := f.write(name, o, what, " ", name)
	if err == nil && job == nil {
		_, err = f.get(name)
	}
	if err != nil {
		return api.Written{}, err
	}
	if !do(job) {
		return api.Written{Job: *job, Disks: f.disks, Wanted: 3, Existed: true, Refused: refusedWords}, nil
	}
	return f.put(*job), nil
}

func (f *fake) Remove(_ context.Context, name string, o api.WriteOptions) (api.Written, error) {
	wr, err := f.change("remove", name, o, func(*api.Job) bool { return true })
	if err == nil {
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.stored, name)
		wr.Job.Status.State = api.JobRemoving
	}
	return wr, err
}

func (f *fake) Scale(_ context.Context, name string, n int, o api.WriteOptions) (api.Written, error) {
	return f.change("scale", name, o, func(j *api.Job) bool {
		same := j.Replicas == n
		j.Replicas = n
		return !same
	})
}

func (f *fake) Stop(_ context.Context, name string, o api.WriteOptions) (api.Written, error) {
	return f.change("stop", name, o, func(*api.Job) bool { return true })
}

func (f *fake) Restart(_ context.Context, name string, o api.WriteOptions) (api.Written, error) {
	return f.change("restart", name, o, func(*api.Job) bool { return true })
}

func (f *fake) Restore(ctx context.Context, node string, r api.Restoring, o api.WriteOptions) (api.Written, error) {
	if err := f.call("restore ", node, " ", r.File); err != nil {
		return api.Written{}, err
	}
	job := webJob()
	job.Name = r.Job
	return f.Submit(ctx, job, o)
}

func testView() api.View {
	return api.View{Node: nodeA, Name: "n1", Alive: 2, Known: 3, Synced: true}
}

// revision counts the changes that a test makes.
type revision struct {
	mu   sync.Mutex // guards what follows
	n    int
	next chan struct{} // closed by the next change; nil if nobody waits
}

func (r *revision) bump() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.n++
	if r.next != nil {
		close(r.next)
	}
	r.next = nil
}

func (r *revision) get(ctx context.Context, _, known string) string {
	for {
		r.mu.Lock()
		if r.next == nil {
			r.next = make(chan struct{})
		}
		now, next := fmt.Sprintf("boot-%d", r.n), r.next
		r.mu.Unlock()
		if now != known {
			return now
		}
		select {
		case <-ctx.Done():
			return now
		case <-next:
		}
	}
}

func silent() logrus.FieldLogger {
	l := testkit.Quiet()
	l.SetLevel(logrus.DebugLevel)
	return l
}

// newServer returns a server for svc that does not listen, and has no revisions.
func newServer(svc api.Service) *rest.Server {
	rollBack := func(context.Context, rest.Rollback) int { return 0 }
	return rest.NewServer(rest.Config{Service: svc, View: testView, RollBack: rollBack, Log: silent()})
}

// serve starts a server for svc. change can change its configuration, or be nil.
func serve(t *testing.T, svc api.Service, change func(*rest.Config)) *httptest.Server {
	t.Helper()
	cfg := rest.Config{Service: svc, View: testView, Revision: (&revision{}).get, Log: silent()}
	if change != nil {
		change(&cfg)
	}
	return startServer(t, rest.NewServer(cfg).HTTP())
}

// startServer starts h on a free port.
func startServer(t *testing.T, h *http.Server) *httptest.Server {
	t.Helper()
	s := httptest.NewUnstartedServer(nil)
	s.Config = h
	s.Start()
	t.Cleanup(s.Close)
	return s
}

func dial(t *testing.T, token string, addresses ...string) *rest.Client {
	t.Helper()
	c, err := rest.NewClient(addresses, token)
	if err != nil {
		t.Fatalf("NewClient(%v): %v", addresses, err)
	}
	t.Cleanup(c.Close)
	return c
}

func equal(t *testing.T, what string, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

// open sends a request, and returns the answer before its body is read.
func open(t *testing.T, req *http.Request) *http.Response {
	t.Helper()
	res, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		t.Fatalf("%s %s: %v", req.Method, req.URL, err)
	}
	t.Cleanup(func() { res.Body.Close() })
	return res
}

// ask sends a request, and returns the answer and its body.
func ask(t *testing.T, req *http.Request) (*http.Response, string) {
	t.Helper()
	res := open(t, req)
	body, err := io.ReadAll(res.Body)
	testkit.Must(t, err)
	fromServer, forBrowser := res.Header.Get("Cache-Control") == "no-store", req.Header.Get("Accept") == browser && req.URL.Path == "/"
	if fromServer && !forBrowser { // the description of the API has no pages
		checkAnswer(t, req, res, string(body))
	}
	return res, string(body)
}

// receive returns what comes from c. It ends the test if nothing does.
func receive[T any](t *testing.T, what string, c <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(patience):
		t.Fatalf("not within %s: %s", patience, what)
	}
	return v
}
