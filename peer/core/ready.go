package core

import (
	"cmp"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// whyNotReady returns why this node must not act yet, or nil.
func (ms *Membership) whyNotReady(now time.Time) *reason.Reason {
	why := cmp.Or(ms.cloneCheck.whyCloneMustWait(), ms.cloneCheck.whyTwinned(), ms.outdated(now), ms.engineCheck.whyUncompared(now))
	if why != nil {
		return why
	}

	versionConflict := ms.versionConflict()
	switch {
	case ms.cfg.Probation && !ms.joined:
		return reason.New(reason.Unreachable)
	case ms.cfg.Fresh || ms.cfg.Cluster.EverSynced():
		return nil
	case versionConflict != nil: // alone it would take nodes for dead that only speak another version
		return versionConflict
	case len(ms.index.Members) == 0 && ms.table.loss != nil:
		return reason.New(reason.TableAwaited, ms.table.loss.Dir)
	case len(ms.index.Members) == 0:
		return reason.New(reason.ReachedNobody)
	case len(ms.peers.Alive()) > 0:
		return reason.New(reason.NotCompared)
	case now.Sub(ms.cfg.Started) < ms.cfg.Settle:
		return reason.New(reason.Settling)
	}
	return nil
}

// outdated returns the reason that a member runs version 0.1.0 and has to be upgraded before this node can act, or nil. That holds
// even if this node has compared tables with others, since nodes of version 0.2.0 still work with that member. An outdated node
// holds nobody up if it is no member, or if nodes of this release act already.
func (ms *Membership) outdated(now time.Time) *reason.Reason {
	for _, a := range ms.cfg.Cluster.Apart() {
		m := ms.index.Members[api.NodeID(a.Node.ID)]
		member := m != nil && !m.Removed || len(ms.index.Members) == 0 // without a table, this node is about to join
		if !a.Outdated() || !member {
			continue
		}
		for id, n := range ms.peers.nodes(now) {
			if id != ms.cfg.ID && n.Coordinates() && n.CanRead(api.FormatThree) {
				return nil
			}
		}
		return reason.FromText(a.String())
	}
	return nil
}

// versionConflict returns the reason that this node cannot talk to another one, since their releases are too far apart, or nil.
func (ms *Membership) versionConflict() *reason.Reason {
	for _, a := range ms.cfg.Cluster.Apart() {
		if a.Involves(string(ms.cfg.ID)) && !a.Outdated() {
			return reason.FromText(a.String())
		}
	}
	return nil
}

// WaitForNobody lets the node become ready without having seen other nodes, as the first of a new cluster does.
func (ms *Membership) WaitForNobody() { ms.cfg.Fresh = true }

// NoteJoined notes that other nodes can reach this one. With Config.Probation, the node does not act before that.
func (ms *Membership) NoteJoined() { ms.joined = true }
