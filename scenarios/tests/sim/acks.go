package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// This file has what the oracle knows of the operator's writes: which were acknowledged, and which disks have them.

// ack is a write that was acknowledged, with the hosts whose disks have it.
type ack struct {
	rec       gossip.Record
	on        map[*host]bool
	promised  int // how many disks must be destroyed before it may be lost
	destroyed int
}

func (s *Sim) acknowledged(r gossip.Record, on map[*host]bool, promised int) {
	k := ack{rec: r, on: maps.Clone(on), promised: promised}
	for h := range on {
		k.without(h, h.disk) // the disk may have been destroyed since it took the write
	}
	s.acked = append(s.acked, k)
	version := fmt.Sprintf("version %d of %s", r.Stamp.Minor, r)
	if other := s.ackedBy[version]; s.plan.serialized && s.plan.Nodes <= promised && other != "" {
		s.violate("rivals", "%s was acknowledged to %s and to %s", version, other, r.Stamp.Writer)
	}
	s.ackedBy[version] = r.Stamp.Writer
}

// without counts the disk of h as destroyed for this write, unless d, which takes that disk's place, has the write too.
func (k *ack) without(h *host, d disk) {
	if cur, ok := d.records[k.rec.Key]; k.on[h] && (!ok || cur.Stamp.Compare(k.rec.Stamp) < 0) {
		delete(k.on, h)
		k.destroyed++
	}
}

// lostDisk tells the oracle that the disk of h was replaced by instead. The host no longer counts as holding the writes and attempts
// that instead lacks.
func (s *Sim) lostDisk(h *host, instead disk) {
	delete(s.accepts, h)
	s.destroyed++
	for i := range s.acked {
		s.acked[i].without(h, instead)
	}
	for attempt, hosts := range s.knows {
		key, _, _ := strings.Cut(attempt, "@")
		if r, ok := instead.records[key]; !ok || attemptIn(r) != attempt {
			delete(hosts, h)
		}
	}
}

// dropped notes that a node has expired the tombstones of keys, and which members it knew then.
func (s *Sim) dropped(keys []string, members []gossip.Member) {
	for _, k := range keys {
		if s.counted[k] == nil {
			s.counted[k] = map[api.NodeID]bool{}
		}
		for _, m := range members {
			s.counted[k][api.NodeID(m.ID)] = true
		}
	}
}

// quarantine notes that a node has quarantined a job: its table had the job, but a tombstone may have expired while the node was away.
// That is a violation while no member was removed, since tombstones expire only when all members have them. A node that fell silent
// before any other knew of it is an exception.
func (s *Sim) quarantine(a *agent, r gossip.Record) {
	s.note("aside", r.String())
	s.quarantined[r.Key] = append(s.quarantined[r.Key], r.Stamp)
	if members, ok := s.counted[r.Key]; ok && !members[a.id] {
		return
	}
	if len(s.removed) == 0 && !s.rewound && !slices.ContainsFunc(s.hosts, func(h *host) bool { return h.left }) {
		s.violate("aside", "%s was set aside, although no node was removed", r)
	}
}

// lost names an acknowledged write that t lacks although a disk still has it, or returns "".
func (s *Sim) lost(t *gossip.Table) string {
	for _, k := range s.acked {
		cur, ok := t.Get(k.rec.Key)
		if s.plan.lastWriteWins {
			if s.wrote[k.rec.Key] == k.rec.Stamp && (ok || !k.rec.Removed) && cur.Stamp != k.rec.Stamp {
				return k.rec.String() + ", the last write"
			}
			continue
		}
		if k.destroyed >= k.promised || len(k.on) > 0 && !s.someHealed(k.on) {
			continue
		}
		if ok && s.minorityPrevails(cur, k.rec) {
			return k.rec.String() + ", which a majority wrote, to a minority's change"
		}
		if ok && s.undoesRemoval(cur, k.rec) {
			return k.rec.String() + ", which was acknowledged" // a removal wins
		}
		if ok && cur.Stamp.Compare(k.rec.Stamp) >= 0 {
			continue
		}
		if k.rec.Removed && !ok {
			continue // the removal was forgotten
		}
		if s.supersededBy(k.rec) || slices.ContainsFunc(s.quarantined[k.rec.Key],
			func(st gossip.Stamp) bool { return st.Compare(k.rec.Stamp) >= 0 }) {
			continue
		}
		return k.rec.String() + ", which was acknowledged"
	}
	return ""
}

// undoesRemoval reports whether the current record has wrongly won over an acknowledged removal of its incarnation.
func (s *Sim) undoesRemoval(current, acked gossip.Record) bool {
	return acked.Removed && !current.Removed && current.Stamp.Major == acked.Stamp.Major && !s.majorityMayPrevail(acked)
}

// someHealed reports whether one of the hosts was healed when the chaos ended.
func (s *Sim) someHealed(on map[*host]bool) bool {
	for h := range on {
		if !h.outside {
			return true
		}
	}
	return false
}

// supersededBy reports whether the same job was removed later. The removal may be forgotten by now.
func (s *Sim) supersededBy(r gossip.Record) bool {
	return slices.ContainsFunc(s.removals, func(k gossip.Record) bool { return k.Key == r.Key && k.Stamp.Compare(r.Stamp) > 0 })
}
