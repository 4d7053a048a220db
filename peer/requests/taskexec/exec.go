// Package taskexec runs the commands of orch exec in tasks, on this node or through a stream to another one.
package taskexec

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/attach"
	"github.com/exitae337/orchestergo/api/sanitize"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	execWait   = 5 * time.Second // for a node to take a command; a dead one is known sooner
	loggedPath = 300             // characters of a path in the log
)

// execLimits are those of an execRequest. In JSON, a character can take six bytes.
var execLimits = wire.Limits{Bytes: wire.MaxFrame, Elements: api.MaxExec + 64}

// errSilent is the cause of a context if a node does not take a command in time.
var errSilent = errors.New("no response")

// execRequest asks a node to run a command in one of its tasks. It begins a stream of [rpc.ExecProtocol], and package attach describes
// the rest.
type execRequest struct {
	Job    string   `json:"job"`
	Life   int64    `json:"life"`
	Slot   int      `json:"slot"`
	Epoch  uint64   `json:"epoch"`
	Client string   `json:"client"` // who runs it, for the log
	Exec   api.Exec `json:"exec"`
}

func (q execRequest) task() api.TaskID {
	return api.TaskID{Job: q.Job, Index: q.Slot, Epoch: q.Epoch}
}

// An Executor runs commands for the users of this node and of others.
type Executor struct {
	state    *state.State
	commands *p2p.StreamLimit // limits the commands in tasks of this node
}

// New returns the Executor of a node, and begins to serve other nodes.
func New(s *state.State) *Executor {
	x := &Executor{state: s, commands: p2p.NewStreamLimit(rpc.MaxCommands, rpc.MaxCommands)}
	x.serveExec()
	return x
}

// Exec runs a command in a task, see api.Service.
func (x *Executor) Exec(ctx context.Context, name string, e api.Exec, c api.ExecClient) (api.ExecEnd, error) {
	if err := e.Validate(); err != nil {
		return api.ExecEnd{}, err
	}
	t, epoch, err := x.state.TaskToEnter(ctx, name)
	if err != nil {
		return api.ExecEnd{}, err
	}
	q := execRequest{Job: t.Job, Life: t.Life, Slot: t.Index, Epoch: t.Epoch, Client: c.Name, Exec: e}
	node := t.Node
	serves := t.Serving
	switch {
	case t.State == api.Running && (epoch == 0 || epoch == t.Epoch):
	case serves != nil && (epoch == 0 || serves.Attempt == api.TaskID{Job: t.Job, Index: t.Index, Epoch: epoch}.String()):
		id, err := api.ParseTaskID(serves.Attempt)
		if err != nil {
			return api.ExecEnd{}, err
		}
		node, q.Epoch = serves.Node, id.Epoch
	default:
		return api.ExecEnd{}, state.TaskNotRunning(t, epoch)
	}
	if who := api.CallerOf(ctx); who.Role != api.AdminRole {
		if err := x.state.View().CheckExec(who, record.SlotKey{Job: q.Job, Incarnation: q.Life, Slot: q.Slot}, q.Epoch); err != nil {
			return api.ExecEnd{}, err
		}
	}
	if node != x.state.ID {
		return x.execThere(ctx, node, q, c)
	}
	if !x.commands.Acquire(x.state.RPC.Host.ID()) {
		return api.ExecEnd{}, tooManyCommands(x.state.Config.Name)
	}
	defer x.commands.Release(x.state.RPC.Host.ID())
	return x.execHere(ctx, q, c)
}

// execHere runs a command in a task of this node.
func (x *Executor) execHere(ctx context.Context, q execRequest, c api.ExecClient) (api.ExecEnd, error) {
	k := record.SlotKey{Job: q.Job, Incarnation: q.Life, Slot: q.Slot}
	driver, container := x.state.Container(k, q.Epoch)
	gone := api.Errorf(api.NotRunning, "task %s is no longer running on node %s", q.task(), x.state.Config.Name).
		WithHint("to check the task, run: orch ps %s", q.Job)
	if x.state.Drivers[driver] == nil {
		return api.ExecEnd{}, gone
	}
	log := x.state.Log.WithFields(logrus.Fields{"task": q.task(), "client": q.Client, "command": sanitize.Program(q.Exec.Command)})
	if q.Exec.User != "" || q.Exec.Privileged {
		log = log.WithFields(logrus.Fields{"user": q.Exec.User, "privileged": q.Exec.Privileged})
	}
	run := x.state.Drivers[driver].Exec
	switch a := q.Exec.Archive; {
	case q.Exec.Signal != "":
		log.WithField("signal", q.Exec.Signal).Info("client is sending a signal to a task")
	case a == nil:
		log.Info("client is running a command in a task")
	case a.Action != api.ArchiveStat:
		run = x.spooled(run)
		log = log.WithFields(logrus.Fields{"action": a.Action, "path": fmt.Sprintf("%.*q", loggedPath, a.Path)})
		log.Info("client is copying files to or from a task")
	}
	if q.Exec.Main {
		x.noteProgram(k, false)
	}
	end, err := run(ctx, container, q.Exec, c)
	if errors.Is(err, runtime.ErrLeftRunning) {
		log.WithError(err).Warn("the command keeps running without its client")
	}
	switch {
	case err == nil && q.Exec.Main && end.ExitCode == 0:
		x.noteProgram(k, true)
	case err != nil && x.state.Ctx.Err() != nil: // the driver's error would blame the engine
		return end, api.Errorf(api.NodeUnreachable, "the agent of node %s was stopped or reloaded while the command ran", x.state.Config.Name)
	case errors.Is(err, runtime.ErrNotFound):
		return end, gone
	}
	return end, err
}

// noteProgram tells the core that the program of the attended task in slot k begins, or has succeeded. It may fill a volume.
func (x *Executor) noteProgram(k record.SlotKey, succeeded bool) {
	x.state.Update(func(c *core.Core) { c.Volumes.NoteRestoreProgress(k, succeeded, time.Now()) })
}

// execThere has another node run a command.
func (x *Executor) execThere(ctx context.Context, node api.NodeID, q execRequest, c api.ExecClient) (api.ExecEnd, error) {
	unreachable := func(err error) error {
		return api.Errorf(api.NodeUnreachable, "node %s, which runs task %s, cannot be reached: %v",
			x.state.NameOf(node), q.task().Slot(), err)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	late := time.AfterFunc(execWait, func() { cancel(errSilent) })
	s, err := x.state.RPC.Open(ctx, node, execLimits, rpc.ExecProtocol)
	if err != nil {
		return api.ExecEnd{}, unreachable(err)
	}
	defer func() { _ = s.Reset() }()
	defer context.AfterFunc(ctx, func() { _ = s.Reset() })()
	if err := s.Send(q); err != nil {
		return api.ExecEnd{}, unreachable(err)
	}
	end, err := attach.Run(ctx, execConn{s, late}, q.Exec, c)
	switch {
	case errors.Is(context.Cause(ctx), errSilent), errors.Is(err, attach.ErrBroken) && late.Stop():
		return end, unreachable(errSilent)
	case errors.Is(err, attach.ErrBroken):
		return end, api.Errorf(api.NodeUnreachable, "lost the connection to node %s while the command was running", x.state.NameOf(node))
	}
	return end, err
}

// serveExec runs commands that other nodes ask for.
func (x *Executor) serveExec() {
	x.state.RPC.HandleProtocol(rpc.ExecProtocol, p2p.Handler{
		Streams: x.commands, Limits: execLimits,
		Serve: func(ctx context.Context, s *p2p.Stream) error {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			defer context.AfterFunc(x.state.Ctx, cancel)()
			var q execRequest
			late := time.AfterFunc(execWait, func() { _ = s.Reset() })
			err := s.Receive(&q)
			late.Stop()
			if err != nil {
				return fmt.Errorf("cannot read a command: %w", err)
			}
			q.Client += " through node " + x.state.NameOf(x.state.RPC.Caller(s))
			return attach.Serve(ctx, execConn{s, late}, func(ctx context.Context, c api.ExecClient) (api.ExecEnd, error) {
				if err := q.Exec.Validate(); err != nil {
					return api.ExecEnd{}, err
				}
				return x.execHere(ctx, q, c)
			})
		},
		Refusal: attach.Note{Error: tooManyCommands(x.state.Config.Name)}, RefusalStreams: p2p.NewStreamLimit(rpc.MaxCommands, rpc.MaxCommands),
	})
}

func tooManyCommands(node string) *api.Error {
	return api.Errorf(api.TooMany, "node %s has reached its limit of %d concurrent commands in tasks", node, rpc.MaxCommands).
		WithHint("stop some of the commands, and try again")
}

// execConn is a stream between nodes that carries the messages of package attach. Its calls fail when
// the stream is closed or reset.
type execConn struct {
	stream *p2p.Stream
	late   *time.Timer // stopped by the first message; until then the command has not begun
}

// Read implements attach.Conn.
func (c execConn) Read(context.Context) ([]byte, error) {
	b, err := c.stream.BorrowBytes()
	if err == nil {
		c.late.Stop()
	}
	return b, err
}

// Write implements attach.Conn.
func (c execConn) Write(_ context.Context, message []byte) error { return c.stream.SendBytes(message) }
