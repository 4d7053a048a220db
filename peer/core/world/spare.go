package world

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A silent node may have lost power, or may only be stalled. Its slots stay served, so that leases, failover, alerts and the queue never
// see the difference. But a task that can safely run twice gets a spare: its slot is moved to another node. If the silent node returns, it
// reclaims the slot, and the spare stops.

// IsSilent reports whether the node's host has stopped responding, although gossip still considers the node alive.
func (n *Node) IsSilent() bool { return !n.SilentSince.IsZero() }

// Avoids reports whether new connections should bypass the slot's task on the given node. They should if the node has stopped responding
// and the task is stateless.
func (w *World) Avoids(j *record.Job, k record.SlotKey, node api.NodeID) bool {
	return w.Node(node).IsSilent() && w.isStateless(j, k)
}

// NeedsSpare reports whether a second instance of a task, a spare, should start elsewhere because the task's node has stopped responding.
// The assignment may be nil.
func (w *World) NeedsSpare(j *record.Job, a *record.Assignment) bool {
	if a == nil {
		return false
	}
	owner := w.Node(a.Owner())

	// Start no spare if the owner is too old to take its slot back, or has announced a restart.
	if !owner.IsSilent() || !owner.KnowsSpares || owner.Contact.GoodbyeBoot == owner.Boot {
		return false
	}

	// A record that changed after the silence began is a sign of life. Without this rule, a slot that its owner has just taken back would
	// immediately get another spare.
	if w.Changed(a.Key).After(owner.SilentSince) {
		return false
	}

	// A reclaim resets the count of restarts, which would keep a failing task on its node for longer.
	if a.Restarts > 0 && w.Now.Sub(a.StartedAt) < time.Minute {
		return false
	}

	// Only a good task can be reclaimed, and only then are the VOLUMEs of its image known.
	isSettled := a.Good() && a.IsCurrent(j) && a.Earlier == nil
	j = j.ForSlot(a.Key.Slot)
	return isSettled && w.mayRunTwice(j) && (w.isStateless(j, a.Key) || w.Bug == planted.SparesAnyTask) // only the simulator plants bugs
}

// mayRunTwice reports whether the job is a service that tolerates an extra instance, because it has several tasks or serves clients. A
// single worker may rely on being the only one. Jobs that share a network with another job are excluded.
func (w *World) mayRunTwice(j *record.Job) bool {
	s := &j.Spec
	hasClients := slices.ContainsFunc(s.Domains, api.Domain.ReachesTasks) || slices.ContainsFunc(s.Ports, api.Port.Ingress)
	sharesNetwork := s.NetworkOf() != "" || len(w.Index.Sidecars[s.Name]) > 0
	return s.Type == api.ServiceJob && !sharesNetwork && (s.Replicas > 1 || hasClients)
}

// isStateless reports whether the slot has no data of any kind, and its job is not configured to wait for an old instance to stop.
func (w *World) isStateless(j *record.Job, k record.SlotKey) bool {
	s := &j.Spec
	if s.StopFirst() || s.Frozen() || s.FailoverAfter > 0 {
		return false
	}

	a := w.Slots(k)
	hasAnonymous := a != nil && a.AnonymousVolumes != "" // the table may have no other record of them yet
	readsCopy := slices.ContainsFunc(s.Volumes, func(v api.Volume) bool { return v.Type == "copy" })
	return !hasAnonymous && !readsCopy && len(w.Storage(j, k)) == 0
}
