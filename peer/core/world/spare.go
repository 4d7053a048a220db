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

// IsSilent reports whether the machine of a live node does not answer.
func (n *Node) IsSilent() bool { return !n.SilentSince.IsZero() }

// Avoids reports whether new connections should go to other tasks than the instance of slot k of j on that node.
func (w *World) Avoids(j *record.Job, k record.SlotKey, node api.NodeID) bool {
	return w.Node(node).IsSilent() && w.isStateless(j, k)
}

// NeedsSpare reports whether the task of the attempt a, which may be nil, should also start on another node because its own is silent.
func (w *World) NeedsSpare(j *record.Job, a *record.Assignment) bool {
	if a == nil {
		return false
	}
	owner := w.Node(a.Owner())
	if !owner.IsSilent() || !owner.KnowsSpares || owner.Contact.GoodbyeBoot == owner.Boot {
		return false
	}

	// A later record is a sign of life. Without this rule, a slot that its owner has just reclaimed would get the next spare.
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
	return isSettled && w.mayRunTwice(j) && (w.isStateless(j, a.Key) || w.Bug == planted.SparesAnyTask)
}

// mayRunTwice reports whether j is a service that expects several instances. A lone worker may rely on being the only one.
func (w *World) mayRunTwice(j *record.Job) bool {
	s := &j.Spec
	hasClients := slices.ContainsFunc(s.Domains, api.Domain.ReachesTasks) || slices.ContainsFunc(s.Ports, api.Port.Ingress)
	sharesNetwork := s.NetworkOf() != "" || len(w.Index.Sidecars[s.Name]) > 0
	return s.Type == api.ServiceJob && !sharesNetwork && (s.Replicas > 1 || hasClients)
}

// isStateless reports whether slot k of j has no data of any kind, and its user has not asked orch to wait for an old instance.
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
