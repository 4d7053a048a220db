package gossip

import (
	"cmp"
	"fmt"
	"slices"
)

// SyncMessage is one frame of a sync. The sides take turns. A turn is one or more frames, of which
// the last has Last set; the items of a turn can be spread over its frames in any way.
type SyncMessage struct {
	Hello   *Hello   `json:"hello,omitempty"`
	Equal   bool     `json:"equal,omitempty"`   // the tables are equal, and the sync is over
	Sums    []byte   `json:"sums,omitempty"`    // the hashes of all buckets, 8 bytes each
	Picked  []byte   `json:"picked,omitempty"`  // one bit for each bucket, set if it differs
	Heads   []Head   `json:"heads,omitempty"`   // the sender's records in these buckets
	Offers  []Head   `json:"offers,omitempty"`  // expired tombstones and their children that the receiver was not yet seen to hold
	Wants   []Want   `json:"wants,omitempty"`   // records that the sender requests
	Records []Record `json:"records,omitempty"` // parents before children
	Done    bool     `json:"done,omitempty"`    // everything received so far is merged and on the sender's disk
	Refused []string `json:"refused,omitempty"` // keys of tombstones that the sender did not merge
	Last    bool     `json:"last,omitempty"`
	Error   string   `json:"error,omitempty"` // why the sender gives up
}

// Hello is the first message of each side. All times are in Unix ms by the sender's clock.
type Hello struct {
	Min    int    `json:"min"` // protocol versions that the sender speaks
	Max    int    `json:"max"`
	Boot   string `json:"boot"`
	Digest string `json:"digest"`
	Offers bool   `json:"offers,omitempty"` // there are records to offer, so the sync goes on even if the digests are equal
	Now    int64  `json:"now,omitempty"`
	Floor  int64  `json:"floor,omitempty"`  // time of the newest dropped tombstone, see Meta
	Synced int64  `json:"synced,omitempty"` // up to when the sender knows all removals, see Table.Synced
	// Heard is [Meta.Heard]: when any node last synced with each member. It is sent only now and then, since it
	// changes slowly and can be large.
	Heard map[string]int64 `json:"heard,omitempty"`
}

// Head is the key and the stamp of a record.
type Head struct {
	Key   string `json:"k"`
	Stamp Stamp  `json:"s"`
}

// Want requests a record. Unknown says that the sender has nothing under that key, not even a
// tombstone.
type Want struct {
	Key     string `json:"k"`
	Unknown bool   `json:"u,omitempty"`
}

// countKeys returns an error if the other side has listed too many keys, in all frames together.
func (s *Session) countKeys(m SyncMessage) error {
	listed := slices.Concat(m.Heads, m.Offers)
	for _, w := range m.Wants {
		listed = append(listed, Head{Key: w.Key})
	}
	for _, k := range m.Refused {
		listed = append(listed, Head{Key: k})
	}
	for _, r := range m.Records {
		if r.Removed && r.Check() == nil { // it may have to be listed as refused
			listed = append(listed, Head{Key: r.Key})
		}
	}
	for _, h := range listed {
		s.keysReceived++
		s.keyBytes += len(h.Key)
		if len(h.Key) > MaxKey || len(h.Stamp.Mid) > MaxKey || len(h.Stamp.Writer) > MaxKey {
			return fmt.Errorf("%w: the peer lists a key or stamp over %d bytes", ErrProtocol, MaxKey)
		}
	}
	if s.keysReceived > maxSyncKeys || s.keyBytes > maxSyncKeyBytes {
		return fmt.Errorf("%w: the peer lists more than %d keys, or %d bytes of them", ErrProtocol, maxSyncKeys, maxSyncKeyBytes)
	}
	return nil
}

// headsOf returns the keys and stamps of our records in the differing buckets for which want returns true. It
// leaves out expired tombstones and their children.
func (s *Session) headsOf(want func(*entry) bool) []Head {
	var out []Head
	s.t.tree.Ascend(func(e *entry) bool {
		b := bucketOf(e.rec.Key)
		if !e.hidden && s.differing[b/8]&(1<<(b%8)) != 0 && want(e) {
			out = append(out, Head{e.rec.Key, e.rec.Stamp})
		}
		return true
	})
	return out
}

// recordsToSend returns the current versions of the records to send.
func (s *Session) recordsToSend() []Record {
	out := make([]Record, 0, len(s.toSend))
	for k := range s.toSend {
		if e, ok := s.t.entry(k); ok {
			out = append(out, e.rec)
		}
	}
	clear(s.toSend)
	parentsFirst(s.t.rules, out)
	return out
}

// frameTarget is the size at which a new frame is begun, in bytes. A single record can be larger;
// the limit of a frame has room for the largest one.
const frameTarget = 256 << 10

// split distributes the items of a turn over frames.
func (turn SyncMessage) split() []SyncMessage {
	frames := make([]SyncMessage, 1)
	size := 0
	reserve := func(n int) *SyncMessage { // returns a frame that has room for n more bytes
		if size > 0 && size+n > frameTarget {
			frames, size = append(frames, SyncMessage{}), 0
		}
		size += n
		return &frames[len(frames)-1]
	}
	reserve(len(turn.Picked)).Picked = turn.Picked
	for _, h := range turn.Heads {
		m := reserve(headSize(h.Key, h.Stamp))
		m.Heads = append(m.Heads, h)
	}
	for _, h := range turn.Offers {
		m := reserve(headSize(h.Key, h.Stamp))
		m.Offers = append(m.Offers, h)
	}
	for _, w := range turn.Wants {
		m := reserve(headSize(w.Key, Stamp{}))
		m.Wants = append(m.Wants, w)
	}
	for _, r := range turn.Records {
		m := reserve(recordSize(r))
		m.Records = append(m.Records, r)
	}
	for _, k := range turn.Refused {
		m := reserve(headSize(k, Stamp{}))
		m.Refused = append(m.Refused, k)
	}
	last := &frames[len(frames)-1]
	last.Done, last.Last = turn.Done, true
	return frames
}

// Split returns recs in parts that each fit into a frame, parents first. Unlike the other methods, it
// can be called while the table is written.
func (t *Table) Split(recs []Record) [][]Record {
	recs = slices.Clone(recs)
	parentsFirst(t.rules, recs)
	var out [][]Record
	for _, frame := range (SyncMessage{Records: recs}).split() {
		if len(frame.Records) > 0 {
			out = append(out, frame.Records)
		}
	}
	return out
}

// headSize returns an upper limit for the size of a head in JSON, where one byte of a string can
// become six.
func headSize(key string, s Stamp) int {
	return 6*(len(key)+len(s.Mid)+len(s.Writer)) + 100
}

func recordSize(r Record) int {
	return headSize(r.Key, r.Stamp) + len(r.Value)*4/3 + 60
}

// parentsFirst sorts records so that a receiver that merges frame by frame gets parents before
// their children.
func parentsFirst(rules Rules, rs []Record) {
	var parents, children []Record
	for _, r := range rs { // Parent is called once for each: inside a comparison it would cost more than the sorting
		if rules.Parent(r.Key) == "" {
			parents = append(parents, r)
		} else {
			children = append(children, r)
		}
	}
	for _, part := range [][]Record{parents, children} {
		slices.SortFunc(part, func(a, b Record) int { return cmp.Compare(a.Key, b.Key) })
	}
	copy(rs, append(parents, children...))
}
