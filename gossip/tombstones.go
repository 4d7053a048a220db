package gossip

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/gossip/wire"
)

// Member is a node of the cluster, as the owner of the table sees it.
type Member struct {
	ID     string
	Joined int64 // when it became a member, Unix ms
}

// Meta is what a node remembers of dropped tombstones and of syncs, its own and those of others. It
// is stored on disk with the records. All times are in Unix ms.
type Meta struct {
	// Floor is the time of the newest tombstone that any node is known to have dropped. A node that
	// was away when this happened may still have the record that was removed.
	Floor int64 `json:"floor"`
	// Heard is when any node last synced with a member, by node ID.
	Heard map[string]int64 `json:"heard"`
	// LastSync is when this node began the last sync that completed.
	LastSync int64 `json:"last_sync"`
}

// confirmation says that a peer, in this boot, has every record that was merged here up to rev.
type confirmation struct {
	boot string
	rev  uint64
}

// maxDropped limits how many dropped tombstones are remembered. If one is forgotten, the nodes pass
// it around once more, and nothing worse happens.
const maxDropped = 1 << 16

// maxNonMembers limits the entries of Meta.Heard for nodes that are not members.
const maxNonMembers = 1024

// Meta returns a copy of what belongs on disk beside the records.
func (t *Table) Meta() Meta {
	m := t.meta
	m.Heard = maps.Clone(m.Heard)
	return m
}

// SetMeta restores what Meta returned.
func (t *Table) SetMeta(m Meta) {
	t.meta = m
	t.meta.Heard = make(map[string]int64, len(m.Heard))
	maps.Copy(t.meta.Heard, m.Heard)
}

// Synced returns the time (Unix ms) up to which this node certainly knows every removal. That is
// the earliest of its own last sync and, for each member, the last sync of anyone with that member;
// a member counts as synced when it joined. So a sync between two nodes that were both away proves
// no more than what these two already knew.
//
// A member that nobody has synced with since the floor does not count: the tombstone would still be
// waiting for it if the others had not given it up. This node may have started too late to know
// that.
func (t *Table) Synced(members []Member) int64 {
	least := t.meta.LastSync
	for _, p := range members {
		ms, heard := t.meta.Heard[p.ID]
		ms = max(ms, p.Joined)
		if heard && ms < t.meta.Floor && t.meta.Floor <= t.meta.LastSync {
			continue
		}
		least = min(least, ms)
	}
	return least
}

// mayHaveMissed reports whether a node that knows all removals up to the time synced may have missed one whose
// tombstone was dropped; floor is the time of the newest dropped tombstone. The two times can come from different
// clocks, so it allows for a small skew.
func (t *Table) mayHaveMissed(floor, synced int64) bool {
	slack := min(time.Minute, t.Retention/20)
	return floor > 0 && floor+slack.Milliseconds() > synced
}

// expired reports whether r is a tombstone older than the retention.
func (t *Table) expired(now time.Time, r Record) bool {
	return r.Removed && now.UnixMilli()-r.Time >= t.Retention.Milliseconds()
}

// HideExpired takes expired tombstones and their children out of the digests. If the clock was set back, it puts
// those back in that are not expired any more.
func (t *Table) HideExpired(now time.Time) {
	for _, e := range t.tombstones {
		b := t.expired(now, e.rec)
		if b == e.expired {
			continue
		}
		e.expired = b
		p := t.parentOf(e.rec.Key)
		t.setHidden(e, b || (p != nil && p.expired))
		t.updateChildrenHidden(e)
	}
}

// Expire drops the tombstones that are older than the retention and that every one of members
// (without this node) was seen to hold. Their children go with them, and the floor rises. It
// returns the keys in the order in which they were dropped. Call it regularly, and before comparing
// digests, since it also takes expired tombstones out of them.
func (t *Table) Expire(now time.Time, members []Member) (dropped []string) {
	t.HideExpired(now)
	t.forgetNonMembers(members)
	var due []*entry
	for _, e := range t.tombstones {
		lacksIt := func(p Member) bool { return t.confirmed[p.ID].rev < e.rev }
		if e.expired && !slices.ContainsFunc(members, lacksIt) {
			due = append(due, e)
		}
	}
	slices.SortFunc(due, compareKeys)
	for _, e := range due {
		if cur, ok := t.entry(e.rec.Key); !ok || cur != e {
			continue // dropped with its parent
		}
		for _, r := range t.removeWithChildren(e) {
			dropped = append(dropped, r.Key)
			if r.Removed {
				t.rememberDropped(versionHash(r.Key, r.Stamp))
			}
		}
		t.meta.Floor = max(t.floor(now), e.rec.Time)
	}
	if len(dropped) > 0 {
		t.generation++ // a sync in progress may have offered a tombstone that is gone now
	}
	return dropped
}

// rememberDropped notes that a tombstone was dropped, so that this node does not ask for it when a
// peer still offers it. Otherwise nodes that drop it at different times would teach it to each
// other for ever.
func (t *Table) rememberDropped(hash uint64) {
	if _, ok := t.dropped[hash]; ok {
		return
	}
	t.dropped[hash] = struct{}{}
	t.droppedOrder = append(t.droppedOrder, hash)
	if len(t.droppedOrder) > maxDropped {
		delete(t.dropped, t.droppedOrder[0])
		t.droppedOrder = t.droppedOrder[1:]
	}
}

// notePeerBoot resets what is known of a peer if it has restarted: it may run on an old copy of its
// disk, so what it held in its previous boot proves nothing.
func (t *Table) notePeerBoot(peer, boot string) {
	if t.confirmed[peer].boot != boot {
		t.confirmed[peer] = confirmation{boot: boot}
	}
}

// unconfirmed returns the expired tombstones and their children that peer was not yet seen to hold.
// No digest covers them, so they have to be offered by key. The children matter because one absent
// member can keep them in the table for days, and nodes keep acting on them.
func (t *Table) unconfirmed(peer string) []Head {
	var out []Head
	confirmedRev := t.confirmed[peer].rev
	for key, tombstone := range t.tombstones {
		if !tombstone.expired {
			continue
		}
		if tombstone.rev > confirmedRev {
			out = append(out, Head{key, tombstone.rec.Stamp})
		}

		for _, child := range t.children[key] {
			// The outer loop lists a child that is an expired tombstone itself.
			if !child.expired && child.rev > confirmedRev {
				out = append(out, Head{child.rec.Key, child.rec.Stamp})
			}
		}
	}

	slices.SortFunc(out, func(a, b Head) int { return strings.Compare(a.Key, b.Key) })
	return out
}

// markUnconfirmed makes key count as held by no peer.
func (t *Table) markUnconfirmed(key string) {
	if e, ok := t.entry(key); ok {
		t.rev++
		e.rev = t.rev
	}
}

// floor returns the time of the newest dropped tombstone, or 0 if it is in the future: then it comes from a clock
// that was ahead.
func (t *Table) floor(now time.Time) int64 {
	if t.meta.Floor > now.UnixMilli() {
		return 0
	}
	return t.meta.Floor
}

// noteFloor raises [Meta.Floor] to that of a peer. It ignores a floor in the future, which would make nodes
// quarantine everything they have.
func (t *Table) noteFloor(now time.Time, floor int64) {
	if floor > 0 && floor <= now.UnixMilli() {
		t.meta.Floor = max(t.floor(now), floor)
	}
}

// noteHeard merges what a peer knows of syncs with others. A time in the future comes from a clock
// that was ahead, and counts as now. Some nodes that are not members are noted as well: their
// member record may arrive later.
func (t *Table) noteHeard(now time.Time, members []Member, heard map[string]int64) {
	for id, ms := range heard {
		_, known := t.meta.Heard[id]
		known = known || slices.ContainsFunc(members, func(p Member) bool { return p.ID == id })
		if !known && (len(t.meta.Heard) >= len(members)+maxNonMembers || !wire.ValidID(id)) {
			continue
		}
		t.meta.Heard[id] = min(max(t.meta.Heard[id], ms), now.UnixMilli())
	}
}

// forgetNonMembers deletes the entries of [Meta.Heard] for nodes that are not members, if there are many.
func (t *Table) forgetNonMembers(members []Member) {
	if len(members) == 0 || len(t.meta.Heard) < len(members)+maxNonMembers/2 {
		return
	}
	known := make(map[string]bool, len(members))
	for _, p := range members {
		known[p.ID] = true
	}
	maps.DeleteFunc(t.meta.Heard, func(id string, _ int64) bool { return !known[id] })
}

// removeKeys deletes the records under keys, with their children, and returns them.
func (t *Table) removeKeys(keys []string) []Record {
	var out []Record
	t.generation++
	for _, k := range keys {
		if e, ok := t.entry(k); ok {
			out = append(out, t.removeWithChildren(e)...)
		}
	}
	return out
}
