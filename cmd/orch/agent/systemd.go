package agent

import (
	"context"

	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/reload"
	"github.com/exitae337/orchestergo/runtime"
)

// tellSystemd tells systemd that the API answers, which a unit of Type=notify waits for, though not at a reload. Such a start also
// shows that the settings work.
func (a *agent) tellSystemd() {
	if !reload.IsSupervised() || a.predecessor != nil {
		return
	}
	if err := reload.ForgetFailure(a.dir.Path); err != nil {
		a.Log.WithError(err).Warn("failed to clear the alert about a failed reload")
	}
	if err := reload.Notify("READY=1"); err != nil {
		a.Log.WithError(err).Warn("failed to notify systemd that the agent has started; systemd may stop the agent")
	}
}

// awaitSuccessor returns a channel that gets the first process which asks for the node, until stop is called. While this agent has not
// taken over itself, that process has to wait.
func (a *agent) awaitSuccessor(ctx context.Context) (_ <-chan *reload.Successor, stop func()) {
	if !reload.IsSupervised() {
		return nil, func() {}
	}
	socket, err := reload.Listen(a.dir.Path)
	if err != nil {
		a.Log.WithError(err).Warn("this agent cannot be reloaded, only restarted")
		return nil, func() {}
	}
	successors := make(chan *reload.Successor, 1)
	predecessor := a.predecessor
	go func() {
		if predecessor != nil {
			select {
			case <-predecessor.Retired():
			case <-ctx.Done():
			}
		}
		if s, err := socket.Accept(); err == nil {
			successors <- s
		}
	}()
	return successors, func() { _ = socket.Close() } // the next agent removes one that stays
}

// lingeringPredecessor returns the predecessor, or nil if there is none or it has retired.
func (a *agent) lingeringPredecessor() *reload.Predecessor {
	if a.predecessor == nil {
		return nil
	}
	select {
	case <-a.predecessor.Retired():
		return nil
	default:
		return a.predecessor
	}
}

// maxEnded is how many ended boots a successor is told of. Gossip has long given up earlier ones.
const maxEnded = 100

// A handover is a reload that this agent has begun.
type handover struct {
	to  *reload.Successor
	old *peer.Old
}

// handOver finishes a.handover, when the node has stopped and the data directory is unlocked. It reports whether the successor is the
// agent now. If not, it makes this agent its own predecessor.
func (a *agent) handOver(ctx context.Context) bool {
	h := a.handover
	a.handover = nil
	defer h.to.Close()
	a.detachDrivers()
	staying, end := reload.Stay(ctx, a.dir, a.node.Boot, a.node.to.secret)
	a.ended = append(a.ended, a.node.Boot)
	node := h.old.Node(a.ended[max(0, len(a.ended)-maxEnded):])
	own := reload.NewPredecessor(node, func() (reload.Listeners, error) { return h.old.Retire(staying), nil })
	a.draining.Go(func() {
		defer end()
		select {
		case <-own.Retired():
		case <-staying.Done():
		}
		h.old.Drain(staying)
		if staying.Err() != nil {
			a.Log.WithField("why", context.Cause(staying)).Warn("the old agent closed its remaining connections")
		}
	})
	a.predecessor = own
	err := h.to.Release(ctx, node)
	if err == nil {
		listeners, _ := own.Retire() // it cannot fail
		defer listeners.Close()
		err = h.to.Appoint(listeners)
	}
	if err != nil {
		a.Log.WithError(err).Error("reload failed; the current agent keeps running with its previous settings")
		return false
	}
	a.Log.WithField("pid", h.to.PID).Info("reload complete; the old agent serves its open connections for up to a day")
	return true
}

// detachDrivers leaves the tasks to the drivers of the next node.
func (a *agent) detachDrivers() {
	a.openedBy = ""
	for name, d := range a.drivers {
		if d, ok := d.(runtime.Detacher); ok {
			if err := d.Detach(); err != nil {
				a.Log.WithError(err).WithField("driver", name).Debug("failed to detach a driver")
			}
		}
	}
}

// stopOldAgents has the agents stop that stay after earlier reloads, and returns a function that waits for them.
func (a *agent) stopOldAgents() (wait func()) {
	wait, err := reload.StopOld(a.dir.Path)
	if err != nil {
		a.Log.WithError(err).Warn("failed to stop old agents; they may keep serving their open connections")
	}
	return wait
}
