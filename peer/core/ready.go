package core

import (
	"cmp"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// whyNotReady returns why this node must not start scheduling and running tasks yet, or nil if it may. After its identity checks, a
// node normally waits for its first sync. If no other member is alive, it proceeds alone after Config.Settle.
func (ms *Membership) whyNotReady(now time.Time) *reason.Reason {
	why := cmp.Or(ms.cloneCheck.whyCloneMustWait(), ms.cloneCheck.whyDuplicateKey(), ms.outdated(now), ms.engineCheck.whyEngineUnchecked(now))
	if why != nil {
		return why
	}

	versionConflict := ms.versionConflict()
	switch {
	case ms.cfg.Probation && !ms.joined:
		return reason.New(reason.ReachabilityUnconfirmed)
	case ms.cfg.Fresh || ms.cfg.Cluster.EverSynced():
		return nil
	case versionConflict != nil:
		// Proceeding alone would treat nodes as dead that merely use another protocol version.
		return versionConflict
	case len(ms.index.Members) == 0 && ms.table.loss != nil:
		return reason.New(reason.TableAwaited, ms.table.loss.Dir)
	case len(ms.index.Members) == 0:
		return reason.New(reason.ReachedNobody)
	case len(ms.peers.Alive()) > 0:
		return reason.New(reason.NotSyncedYet)
	case now.Sub(ms.cfg.Started) < ms.cfg.Settle:
		return reason.New(reason.AwaitsOtherNodes)
	}
	return nil
}

// outdated returns a reason to wait if a member runs release 0.1.0 and must be upgraded first, and nil otherwise. This applies even
// after a sync with other nodes, because nodes on 0.2.0 still work with that member. The outdated node is ignored if it is not a
// member, or if nodes on this release are already active.
func (ms *Membership) outdated(now time.Time) *reason.Reason {
	for _, conflict := range ms.cfg.Cluster.Apart() {
		m := ms.index.Members[api.NodeID(conflict.Node.ID)]
		member := m != nil && !m.Removed || len(ms.index.Members) == 0 // without a table, this node is about to join
		if !conflict.Outdated() || !member {
			continue
		}
		for id, n := range ms.peers.nodes(now) {
			if id != ms.cfg.ID && n.Coordinates() && n.CanRead(api.FormatThree) {
				return nil
			}
		}
		return reason.FromText(conflict.String())
	}
	return nil
}

// versionConflict returns a reason if this node cannot communicate with another node because their releases are too far apart, and nil
// otherwise.
func (ms *Membership) versionConflict() *reason.Reason {
	for _, conflict := range ms.cfg.Cluster.Apart() {
		if conflict.Involves(string(ms.cfg.ID)) && !conflict.Outdated() {
			return reason.FromText(conflict.String())
		}
	}
	return nil
}

// SkipPeerWait lets the node become ready without having seen other nodes, as the first of a new cluster does.
func (ms *Membership) SkipPeerWait() { ms.cfg.Fresh = true }

// NoteJoined notes that other nodes can reach this one. With Config.Probation, the node does not act before that.
func (ms *Membership) NoteJoined() { ms.joined = true }
