package requests

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/logs/logcopy"
	"github.com/exitae337/orchestergo/peer/network"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
)

// Timing and limits of logs.
const (
	sourceWait   = rpc.Timeout            // how long a line waits for lines of other sources
	followLag    = 250 * time.Millisecond // the same while following, once a source has answered
	newRuns      = 500 * time.Millisecond // how often to check for new attempts
	newRunsMost  = 10                     // checks without a change before it looks anyway
	startNoted   = 500 * time.Millisecond // a program can write lines so long before an engine notes its start
	untilGrace   = 500 * time.Millisecond // for lines written just before following ends
	firstWait    = 3 * rpc.Timeout        // how long the first line waits without Follow, so that faults come before it
	maxSources   = 256                    // read at once
	maxLogFaults = 8                      // named in one error
)

// A LogServer serves the logs of tasks and of requests at domains. It merges those of all nodes for a user, and reads this node's for
// the others.
type LogServer struct {
	state   *state.State
	network *network.Network // has the request log
	copies  *logcopy.Keeper  // has the copies of batch tasks' output
}

// NewLogServer returns the LogServer of a node, and registers its RPC handlers.
func NewLogServer(s *state.State, n *network.Network, copies *logcopy.Keeper) *LogServer {
	ls := &LogServer{state: s, network: n, copies: copies}
	rpc.Logs.HandleStream(s.RPC, ls.serveLogs)
	rpc.GrepLogs.HandleStream(s.RPC, ls.serveLogs)
	rpc.RequestLog.HandleStream(s.RPC, ls.serveRequestLog)
	return ls
}

// Logs streams what tasks wrote, see api.Service.
func (ls *LogServer) Logs(ctx context.Context, names []string, o api.LogOptions, each func(api.LogLine) error) error {
	ids, err := parseLogNames(names)
	if err != nil {
		return err
	}
	return ls.newLogReader(&taskLogs{server: ls, project: o.Project, names: ids, options: o}, o, each).read(ctx)
}

// parseLogNames parses the names of jobs and tasks. A job gets the index -1.
func parseLogNames(names []string) (ids []api.TaskID, _ error) {
	for _, name := range names {
		id, err := api.ParseTaskID(name)
		if api.ValidJobName(name) {
			id, err = api.TaskID{Job: name, Index: -1}, nil
		}
		if err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	return ids, nil
}
