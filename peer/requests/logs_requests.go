package requests

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
)

// maxRequestNames is how many bytes the names of jobs and their projects can take in a request to another node.
const maxRequestNames = 2500

// requestLogs is the logCatalog of the requests for some jobs and tasks, or for a project. Each node has a log of its own.
type requestLogs struct {
	state   *state.State
	names   map[string]string // see rpc.RequestLogRequest
	project string
	began   time.Time
}

// RequestLog streams the requests that all nodes have served, see api.RequestLogger.
func (ls *LogServer) RequestLog(ctx context.Context, names []string, o api.LogOptions, each func(api.LogLine) error) error {
	ids, err := parseLogNames(names)
	if err != nil {
		return err
	}
	logs, err := newRequestLogs(ls.state, ids, o.Project)
	if err != nil {
		return err
	}
	return ls.newLogReader(logs, o, each).read(ctx)
}

// newRequestLogs fails if a job or the project does not exist.
func newRequestLogs(s *state.State, ids []api.TaskID, project string) (*requestLogs, error) {
	w := s.View()
	if project != "" && len(jobsOf(w, project)) == 0 {
		return nil, projectNotFound(project)
	}
	l := &requestLogs{state: s, names: map[string]string{}, project: project, began: time.Now()}
	size := 0
	for _, id := range ids {
		j := w.Job(id.Job)
		if j == nil || j.Removed {
			return nil, world.JobNotFound(id.Job)
		}
		name := id.Job
		if id.Index >= 0 {
			name = id.String()
		}
		l.names[name] = j.Spec.Labels[api.LabelProject]
		size += len(name) + len(l.names[name]) + len(`"":"",`)
	}
	if size > maxRequestNames {
		return nil, api.Errorf(api.TooLarge,
			"cannot select the requests of %d jobs and tasks at once: specify fewer, or specify a project", len(ids))
	}
	return l, nil
}

// list returns a source for each member. Each boot is a run of its own, so that a node is asked again after an upgrade.
func (l *requestLogs) list(context.Context, bool) (all []logTask, more bool, _ error) {
	w := l.state.View()
	for _, id := range slices.Sorted(maps.Keys(w.Nodes)) {
		if n := w.Node(id); n.Member && !n.Left {
			run := fmt.Sprint(id, " ", n.Boot)
			all = append(all, logTask{run: run, log: string(id), node: id, name: w.NameOf(id), alive: n.Alive})
		}
	}
	return all, true, nil
}

func (l *requestLogs) revision() string { return l.state.Revisions.Of("") }

func (*requestLogs) follows(logTask) bool { return true }

// newSince is when the caller asked, since the request log of a node is older than its boot.
func (l *requestLogs) newSince() time.Time { return l.began }

func (*requestLogs) tooMany(n int) *api.Error {
	return api.Errorf(api.TooLarge, "the request logs of only %d of %d nodes can be followed at once", maxSources, n)
}

func (l *requestLogs) read(ctx context.Context, t logTask, o api.LogOptions, each func(*api.LogLine) error) error {
	o.Project = l.project
	req := rpc.RequestLogRequest{Names: l.names, Options: o}
	silent := 0 // heartbeats
	err := rpc.RequestLog.Stream(ctx, l.state.RPC, t.node, req, func(resp rpc.LogsResponse) error {
		if resp.Line != nil {
			return each(resp.Line)
		}
		silent++
		if silent == 1 || !o.Follow && silent <= searchHeartbeats {
			return each(nil)
		}
		return nil
	})
	return err
}

// serveRequestLog sends the requests that this node has served.
func (ls *LogServer) serveRequestLog(
	ctx context.Context, req rpc.RequestLogRequest, send func(rpc.LogsResponse) error,
) (rpc.LogsResponse, error) {
	read := func(ctx context.Context, each func(api.LogLine) error) error {
		return ls.network.ReadRequestLog(ctx, req, each)
	}
	return rpc.LogsResponse{}, sendLines(ctx, read, newLineSender(send, false))
}
