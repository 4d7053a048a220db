package network

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/network/mesh"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	forwardWait  = 10 * time.Second       // how long a connection waits for a task that is being replaced, or has just started
	forwardPause = 100 * time.Millisecond // between two tries
)

// A forwardTarget is a running attempt at a task, to which a port can be forwarded.
type forwardTarget struct {
	id       api.TaskID
	life     int64
	node     api.NodeID
	nodeName string
	started  *time.Time
	doubtful bool // it is not healthy, or its node is silent
}

// MayDialTask returns the error that DialTask would return whatever state the tasks are in: the name means nothing, the job is
// stopped, or the caller lacks the rights. It connects to nothing.
func (n *Network) MayDialTask(ctx context.Context, name string) error {
	_, soon, err := n.forwardTargets(ctx, name)
	if soon {
		return nil
	}
	return err
}

// DialTask connects to a TCP port of a task ("db.0"), of an attempt ("db.0@2"), or of the first task of a job ("db") that takes the
// connection. The caller needs the rights of Exec. While tasks are replaced, it tries for up to ten seconds. Client says who connects,
// for the log. The result has the method CloseWrite, and outlives ctx.
func (n *Network) DialTask(ctx context.Context, name string, port uint16, client string) (io.ReadWriteCloser, error) {
	ctx, cancel := context.WithTimeout(ctx, forwardWait)
	defer cancel()
	for {
		targets, again, err := n.forwardTargets(ctx, name)
		for _, t := range targets {
			conn, fault := n.mesh.DialTask(ctx, "orch port-forward "+api.CallerOf(ctx).Name, t.node, t.id.String(), port)
			if fault == nil {
				n.log.WithFields(logrus.Fields{"task": t.id, "port": port, "client": client}).Info("client connected to a task port")
				return conn, nil
			}
			passing, why := t.explain(fault, port, time.Now())
			again, err = again || passing, cmp.Or(err, why)
		}
		if !again {
			return nil, err
		}
		if !timing.Sleep(ctx, forwardPause) {
			return nil, err
		}
	}
}

// forwardTargets returns the running attempts that name means and that the caller may enter, the healthy ones first. If there are
// none, it says why. Soon reports whether another one is on its way.
func (n *Network) forwardTargets(ctx context.Context, name string) (targets []forwardTarget, soon bool, err error) {
	tasks, epoch, err := n.tasksNamed(ctx, name)
	if err != nil {
		return nil, false, err
	}
	for _, t := range tasks {
		targets = append(targets, runningAttempts(t)...)
		wanted := t.Desired != "stopped" && !t.Over && t.State != api.Complete
		if epoch == 0 && wanted && t.State != api.Running {
			soon = true
		}
	}
	targets = slices.DeleteFunc(targets, func(t forwardTarget) bool { return epoch != 0 && t.id.Epoch != epoch })
	switch {
	case len(tasks) == 0:
		return nil, false, api.Errorf(api.NotRunning, "job %s has no running tasks", name).WithHint("to check its tasks, run: orch ps %s", name)
	case len(targets) == 0:
		return nil, soon, state.TaskNotRunning(tasks[0], epoch)
	}
	if who, w := api.CallerOf(ctx), n.state.View(); who.Role != api.AdminRole {
		targets = slices.DeleteFunc(targets, func(t forwardTarget) bool {
			refusal := w.CheckExec(who, record.SlotKey{Job: t.id.Job, Incarnation: t.life, Slot: t.id.Index}, t.id.Epoch)
			err = cmp.Or(err, refusal)
			return refusal != nil
		})
		if len(targets) == 0 {
			return nil, false, err
		}
	}
	var sound, doubtful []forwardTarget
	for _, t := range targets {
		if t.doubtful {
			doubtful = append(doubtful, t)
		} else {
			sound = append(sound, t)
		}
	}
	return append(sound, doubtful...), soon, nil
}

// tasksNamed returns the tasks of a job, or the one task that name means, with the epoch of the attempt if it names one.
func (n *Network) tasksNamed(ctx context.Context, name string) ([]api.Task, uint64, error) {
	if api.ValidJobName(name) {
		tasks, err := n.state.Tasks(ctx, api.TaskFilter{Job: name})
		return tasks, 0, err
	}
	t, epoch, err := n.state.TaskToEnter(ctx, name)
	return []api.Task{t}, epoch, err
}

// runningAttempts returns the attempts at t that run. An earlier one comes first, since it serves until the latest is good.
func runningAttempts(t api.Task) (all []forwardTarget) {
	if s := t.Serving; s != nil {
		if id, err := api.ParseTaskID(s.Attempt); err == nil {
			all = append(all, forwardTarget{id: id, life: t.Life, node: s.Node, nodeName: s.NodeName, started: s.StartedAt})
		}
	}
	if t.State == api.Running {
		all = append(all, forwardTarget{
			id: api.TaskID{Job: t.Job, Index: t.Index, Epoch: t.Epoch}, life: t.Life, node: t.Node, nodeName: t.NodeName,
			started: t.StartedAt, doubtful: t.Unknown != "" || t.Health != "" && t.Health != "healthy",
		})
	}
	return all
}

// explain words the fault of a connection to a port of t for users, and reports whether it may pass within seconds.
func (t forwardTarget) explain(fault error, port uint16, now time.Time) (passing bool, err error) {
	switch {
	case errors.Is(fault, mesh.ErrClosed):
		return t.started != nil && now.Sub(*t.started).Abs() < forwardWait,
			api.Errorf(api.NotRunning, "task %s does not listen on port %d", t.id.Slot(), port).
				WithHint("ports that a container binds only to 127.0.0.1 are unreachable; to list reachable ports, run: orch services")
	case errors.Is(fault, tunnel.NoTask): // its node does not say which of the two
		return true, api.Errorf(api.NotRunning, "task %s has just exited, or has no port %d", t.id.Slot(), port).
			WithHint("a task on the host network has only the ports that its job publishes, and a sidecar has no ports of its own")
	case errors.Is(fault, tunnel.Busy):
		return false, api.Errorf(api.TooMany, "%v", fault)
	}
	return true, api.Errorf(api.NodeUnreachable, "task %s on node %s cannot be reached: %v", t.id.Slot(), t.nodeName, fault)
}
