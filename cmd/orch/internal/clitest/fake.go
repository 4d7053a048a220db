package clitest

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"os"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// Base is the time in tests that do not wait.
var Base = time.Date(2026, 1, 2, 18, 40, 6, 0, time.UTC)

// A Fake is a cluster whose answers a test sets. Calls without an answer panic, since the
// embedded Client is nil.
type Fake struct {
	VolumeList   []api.VolumeCopy
	Finds        []api.PlanData // what a search of the nodes finds
	Created      []api.VolumeCreation
	TaskMoves    []api.TaskMove
	Verified     []api.Verification
	SecretValues map[string]string // their values
	ServiceList  []api.NamedService
	Differs      string // a job that asks for a volume which exists with other options
	Forbidden    string // a job that the token, which is not that of an admin then, may not change
	Moves        string // what MoveTask says of the data
	Unmoved      bool   // MoveTask leaves the tasks as they are
	console.Client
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

	releases            []api.ProjectRelease // newest first
	writesBeforeRelease int                  // len(Calls) when the newest release began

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
	Compose map[string][]api.ComposeContainer // by the name of the node; the request fails for nodes that it lacks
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

// A Fake has no connection, so these methods of a client have nothing to do or to report.

func (f *Fake) Address() string            { return "" }
func (f *Fake) PlainWarning() string       { return "" }
func (f *Fake) Durability() api.Durability { return api.Durability{} }
func (f *Fake) ReadLocally()               {}
func (f *Fake) OnWrite(func())             {}
func (f *Fake) Close()                     {}

func (f *Fake) did(format string, args ...any) {
	f.Mu.Lock()
	f.Calls = append(f.Calls, fmt.Sprintf(format, args...))
	f.Mu.Unlock()
	if f.After != nil {
		f.After(f)
	}
}

// ReadAll returns what a file has, or "".
func ReadAll(file string) string {
	content, _ := os.ReadFile(file)
	return string(content)
}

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
