package gossip

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/gossip/wire"
)

// ErrProtocol is wrapped by errors about a peer that violates the protocol or speaks no version of
// it that this node speaks.
var ErrProtocol = errors.New("sync protocol error")

// errSyncInvalidated says that the table has changed during the sync in a way that makes its result wrong:
// another sync has learned of removals, or a tombstone that was offered has been dropped.
var errSyncInvalidated = errors.New("the cluster state changed during the sync; another sync is required")

// Limits of the keys that this node remembers for one sync. The peer may list all that it has.
const (
	maxSyncKeys     = 1 << 19 // keys
	maxSyncKeyBytes = 64 << 20
)

// SyncArgs are the inputs of a sync beside the table.
type SyncArgs struct {
	Peer      string   // node ID of the other side, authenticated by the caller
	Boot      string   // of this side
	Members   []Member // all members but this node
	SendHeard bool     // send Meta.Heard to the other side
}

// Session is one side of a sync (an anti-entropy exchange between two nodes) as a state machine: each step takes a
// message and returns the messages to send. If nothing else changes during the sync, both tables are equal
// afterwards.
//
//	initiator                         responder
//	hello with digest            →
//	                             ←    hello; the sync ends if the digests are equal,
//	                                  else the hashes of all buckets
//	heads of differing buckets   →
//	                             ←    heads that were missing, wants, newer records
//	wants, newer and             →
//	requested records            ←    requested records; done
//	done                         →
//
// A head is the key and the stamp of a record, and a want is a request for a record. Each side
// considers the sync complete only when the other has said that everything is merged and on its
// disk.
type Session struct {
	t          *Table
	args       SyncArgs
	state      syncState
	theirHello Hello
	began      int64  // Unix ms
	baseRev    uint64 // after the sync, the other side has our records up to this revision
	floor      int64  // Meta.Floor as sent in our hello; both sides must judge an absence by the same values
	synced     int64  // Table.Synced as sent in our hello
	listedRev  uint64 // the other side was told of our records up to this revision
	generation uint64 // Table.generation when the sync began; the sync is invalid if that changes

	differing    []byte              // bitmap of the buckets that differ
	theirKeys    map[string]struct{} // keys that the other side has mentioned
	ourWants     []Want              // records to request
	toSend       map[string]struct{} // keys of the records to send
	theirWants   []Want              // records that the other side has requested
	maybeRemoved []string            // those of theirWants that may have been removed while this node was away
	refused      []string            // keys of tombstones that were not merged
	keysReceived int                 // number of keys that the other side has listed
	keyBytes     int                 // total size of those keys
}

type syncState int

const (
	expectHello syncState = iota
	expectReply
	expectHeads
	expectAnswer
	expectRecords
	expectLastRecords
	expectDone
	syncOver
)

// SyncOutput is what the caller has to do after a step.
type SyncOutput struct {
	Merged      Merged   // what the step changed in the table
	Quarantined []Record // records taken out of the table after Merged; write them to a file
	Before      Meta     // the table's Meta before the quarantine; if writing the file fails, restore it and the records
	// BothMissed reports that there were records to quarantine, but that each side missed removals of the other.
	// So everything was kept.
	BothMissed bool
	// Durable says that everything merged must be on disk before Send goes out.
	Durable bool
	Send    []SyncMessage
	// Complete says that each side has all records that the other had when the sync began. It holds
	// once Send is out, and no more messages follow.
	Complete bool
}

// StartSync begins a sync and returns the first message. Everything in the table must be on disk
// before the message is sent, because it tells the peer that this node holds these records.
func (t *Table) StartSync(now time.Time, a SyncArgs) (*Session, SyncMessage) {
	s := t.AnswerSync(now, a)
	s.state = expectReply
	return s, SyncMessage{Hello: s.hello(), Last: true}
}

// AnswerSync returns the session of the node that receives the first message.
func (t *Table) AnswerSync(now time.Time, a SyncArgs) *Session {
	return &Session{
		t: t, args: a, began: now.UnixMilli(),
		floor:      t.meta.Floor,
		synced:     t.Synced(a.Members),
		generation: t.generation,
		differing:  make([]byte, bucketCount/8),
		theirKeys:  make(map[string]struct{}),
		toSend:     make(map[string]struct{}),
	}
}

// hello returns our first message, and notes the state of the table that it describes.
func (s *Session) hello() *Hello {
	s.t.HideExpired(time.UnixMilli(s.began))
	s.baseRev, s.listedRev = s.t.rev, s.t.rev
	h := &Hello{
		Min: wire.MinVersion, Max: wire.MaxVersion,
		Boot:   s.args.Boot,
		Digest: s.t.Digest(),
		Offers: len(s.t.unconfirmed(s.args.Peer)) > 0,
		Now:    s.began,
		Floor:  s.floor,
		Synced: s.synced,
	}
	if s.args.SendHeard {
		h.Heard = make(map[string]int64, len(s.args.Members))
		for _, p := range s.args.Members {
			if ms, ok := s.t.meta.Heard[p.ID]; ok {
				h.Heard[p.ID] = ms
			}
		}
	}
	return h
}

// Step processes the next message of the other side. After an error the session is over; what was
// merged stays merged.
func (s *Session) Step(now time.Time, m SyncMessage) (SyncOutput, error) {
	out, err := s.step(now, m)
	if err != nil {
		s.state = syncOver
	}
	return out, err
}

func (s *Session) step(now time.Time, m SyncMessage) (SyncOutput, error) {
	var out SyncOutput
	if m.Error != "" {
		return out, fmt.Errorf("%w: the peer aborted: %.200s", ErrProtocol, m.Error)
	}
	switch s.state {
	case expectHello:
		return s.handleHello(now, m)
	case expectReply:
		return s.handleReply(now, m)
	case syncOver:
		return out, fmt.Errorf("%w: unexpected message after the sync finished", ErrProtocol)
	}
	if s.generation != s.t.generation {
		return out, errSyncInvalidated
	}
	if err := s.receive(now, m, &out); err != nil || !m.Last {
		return out, err
	}
	err := s.endTurn(now, m.Done, &out)
	return out, err
}

// endTurn responds once the other side has sent the last frame of its turn; done is that frame's Done flag.
func (s *Session) endTurn(now time.Time, done bool, out *SyncOutput) error {
	if !done && (s.state == expectLastRecords || s.state == expectDone) {
		return fmt.Errorf("%w: the last message is not marked as done", ErrProtocol)
	}
	var turn SyncMessage
	switch s.state {
	case expectHeads:
		missing := s.headsOf(func(e *entry) bool { _, ok := s.theirKeys[e.rec.Key]; return !ok })
		turn = SyncMessage{Heads: missing, Offers: s.t.unconfirmed(s.args.Peer), Wants: s.ourWants, Records: s.recordsToSend()}
		s.state = expectRecords
	case expectAnswer:
		s.answerWants()
		turn = SyncMessage{Wants: s.ourWants, Records: s.recordsToSend()}
		s.state = expectLastRecords
	case expectRecords:
		s.answerWants()
		if err := s.quarantine(now, out); err != nil {
			return err
		}
		turn = SyncMessage{Records: s.recordsToSend(), Refused: s.refused, Done: true}
		s.state = expectDone
	case expectLastRecords:
		if err := s.quarantine(now, out); err != nil {
			return err
		}
		turn = SyncMessage{Refused: s.refused, Done: true}
		if err := s.complete(now, out); err != nil {
			return err
		}
	case expectDone:
		return s.complete(now, out)
	}
	s.ourWants = nil
	out.Send, out.Durable = turn.split(), turn.Done
	return nil
}

// checkHello checks the other side's hello and stores it.
func (s *Session) checkHello(m SyncMessage) error {
	h := m.Hello
	switch {
	case h == nil || !m.Last || h.Boot == "" || len(h.Boot) > MaxKey:
		return fmt.Errorf("%w: missing or invalid hello message", ErrProtocol)
	case !wire.SupportedVersions().Overlaps(wire.Versions{Min: h.Min, Max: h.Max}):
		return fmt.Errorf("%w: the peer supports versions %d to %d, but this node supports %v: "+
			"nodes must run the same or consecutive versions of orch",
			ErrProtocol, h.Min, h.Max, wire.SupportedVersions())
	case s.clocksDisagree(h.Now, h.Floor), s.clocksDisagree(h.Now, s.floor):
		return fmt.Errorf("%w: the time is %s on this node and %s on the peer; to resume syncing, correct the clocks (chrony, "+
			"systemd-timesyncd)",
			ErrClocksDiffer, time.UnixMilli(s.began).UTC().Format(time.DateTime), time.UnixMilli(h.Now).UTC().Format(time.DateTime))
	}
	s.theirHello = *m.Hello
	for _, floor := range []*int64{&s.theirHello.Floor, &s.floor} {
		if *floor > s.began { // left by a clock that was ahead
			*floor = 0
		}
	}
	s.t.notePeerBoot(s.args.Peer, s.theirHello.Boot)
	return nil
}

func (s *Session) handleHello(now time.Time, m SyncMessage) (out SyncOutput, err error) {
	if err := s.checkHello(m); err != nil {
		return out, err
	}
	reply := SyncMessage{Hello: s.hello(), Last: true}
	if reply.Hello.Digest == s.theirHello.Digest && !reply.Hello.Offers && !s.theirHello.Offers {
		reply.Equal = true
		out.Durable = true
		if err := s.complete(now, &out); err != nil {
			return out, err
		}
	} else {
		reply.Sums = s.t.bucketSums()
		s.state = expectHeads
	}
	out.Send = []SyncMessage{reply}
	return out, nil
}

func (s *Session) handleReply(now time.Time, m SyncMessage) (out SyncOutput, err error) {
	if err := s.checkHello(m); err != nil {
		return out, err
	}
	if m.Equal {
		err = s.complete(now, &out)
		return out, err
	}
	if len(m.Sums) != bucketCount*8 {
		return out, fmt.Errorf("%w: %d bytes of digests, expected %d", ErrProtocol, len(m.Sums), bucketCount*8)
	}
	s.t.HideExpired(now)
	for i, ours := range s.t.bucketHashes {
		if binary.BigEndian.Uint64(m.Sums[i*8:]) != ours {
			s.differing[i/8] |= 1 << (i % 8)
		}
	}
	turn := SyncMessage{Picked: bytes.Clone(s.differing), Offers: s.t.unconfirmed(s.args.Peer)}
	turn.Heads = s.headsOf(func(*entry) bool { return true })
	s.listedRev = s.t.rev
	s.state = expectAnswer
	out.Send = turn.split()
	return out, nil
}

// receive merges the records of one message and notes everything else that it lists.
func (s *Session) receive(now time.Time, m SyncMessage, out *SyncOutput) error {
	if err := s.countKeys(m); err != nil {
		return err
	}
	if s.state == expectHeads && m.Picked != nil {
		if len(m.Picked) != len(s.differing) {
			return fmt.Errorf("%w: %d bytes of bucket bits, expected %d", ErrProtocol, len(m.Picked), len(s.differing))
		}
		s.differing = m.Picked
	}
	s.t.HideExpired(now)
	out.Merged = s.t.mergeFrom(now, m.Records, sourceSync)
	s.noteRefusedTombstones(m.Records, out.Merged.Refused)
	for _, r := range m.Records {
		s.theirKeys[r.Key] = struct{}{}
	}
	for _, h := range slices.Concat(m.Heads, m.Offers) {
		s.compare(h)
	}
	s.theirWants = append(s.theirWants, m.Wants...)
	for _, k := range m.Refused {
		s.t.markUnconfirmed(k)
	}
	return nil
}

// noteRefusedTombstones notes the tombstones that were not merged, so that the other side learns
// that this node does not hold them.
func (s *Session) noteRefusedTombstones(recs []Record, refused []Refused) {
	if len(refused) == 0 {
		return
	}
	no := make(map[string]bool, len(refused))
	for _, r := range refused {
		no[r.Key] = true
	}
	for _, r := range recs {
		if r.Removed && no[r.Key] && r.Check() == nil {
			s.refused = append(s.refused, r.Key)
		}
	}
}

// compare decides whether to request or to send a record, given the version that the other side
// has.
func (s *Session) compare(h Head) {
	s.theirKeys[h.Key] = struct{}{}
	e, ok := s.t.entry(h.Key)
	if !ok {
		if _, done := s.t.dropped[versionHash(h.Key, h.Stamp)]; !done {
			s.ourWants = append(s.ourWants, Want{Key: h.Key, Unknown: true})
		}
		return
	}
	c := h.Stamp.Compare(e.rec.Stamp)
	switch {
	case c > 0:
		s.ourWants = append(s.ourWants, Want{Key: h.Key})
	case c < 0:
		s.toSend[h.Key] = struct{}{}
	}
}

// complete updates what is known of the peer and of the cluster after a successful sync.
func (s *Session) complete(now time.Time, out *SyncOutput) error {
	if err := s.adoptFloor(now); err != nil {
		return err
	}
	s.state = syncOver
	out.Complete = true
	t := s.t
	if h := t.confirmed[s.args.Peer]; h.boot == s.theirHello.Boot && h.rev < s.baseRev {
		t.confirmed[s.args.Peer] = confirmation{boot: h.boot, rev: s.baseRev}
	}
	t.noteHeard(now, s.args.Members, s.theirHello.Heard)
	t.noteHeard(now, s.args.Members, map[string]int64{s.args.Peer: s.began})
	t.meta.LastSync = min(max(t.meta.LastSync, s.began), now.UnixMilli())
	return nil
}
