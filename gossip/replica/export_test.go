package replica

import (
	"context"
	"encoding/json"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// Access for tests in other packages.

var (
	EncodeDisk   = encodeDisk
	DecodeDisk   = decodeDisk
	DecodeRecord = decodeRecord
	WriteAside   = writeQuarantine
)

// DecodePushFrame decodes and checks a push, and returns its records.
func DecodePushFrame(b []byte) ([]gossip.Record, error) {
	var r pushRequest
	if err := decodeFrame(b, &r); err != nil {
		return nil, err
	}
	return r.Records, r.check()
}

// ServeLookup responds to the frame of a lookup from a synced peer whose boot is "b".
func (r *Replica) ServeLookup(ctx context.Context, frame []byte) ([]gossip.Record, error) {
	r.markSynced(&syncRun{peer: "other", boot: "b"})
	reply, err := r.handleLookup(ctx, "other", frame)
	return reply.Records, err
}

// EncodePush returns the frame of a push from a boot. A durable one waits for the disk.
func EncodePush(boot string, durable bool, recs ...gossip.Record) []byte {
	b, err := json.Marshal(pushRequest{Min: wire.MinVersion, Max: wire.MaxVersion, Boot: boot, Durable: durable, Records: recs})
	if err != nil {
		panic(err)
	}
	return b
}

// LimitSize limits the size of the file to n bytes, or with 0 not at all. The store may be running.
func (s *Store) LimitSize(n int) {
	tx, err := s.db.Begin(true)
	if err != nil {
		panic(err)
	}
	s.db.MaxSize = n
	_ = tx.Rollback()
}

// LimitDisk limits the size of the replica's file to n bytes.
func (r *Replica) LimitDisk(n int) { r.store.LimitSize(n) }

// Pending reports whether a change is not on disk yet.
func (s *Store) Pending() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pending != nil || s.writing != nil
}

// PutAsync is Put without waiting for the disk.
func (r *Replica) PutAsync(recs ...gossip.Record) error {
	_, err := r.Post(0, recs...)
	return err
}

// Pending reports whether a change of the replica's table is not on disk yet.
func (r *Replica) Pending() bool { return r.store.Pending() }

// AssumeSynced makes the replica behave as after a first sync with that boot of a peer.
func (r *Replica) AssumeSynced(id peer.ID, boot string) {
	r.peersMu.Lock()
	defer r.peersMu.Unlock()
	r.peer(id).synced = boot
}

// Transactions returns how many transactions have been written to the data file.
func (r *Replica) Transactions() int {
	tx, err := r.store.db.Begin(false)
	if err != nil {
		panic(err)
	}
	defer func() { _ = tx.Rollback() }()
	return tx.ID()
}

// TouchDisk tests the disk without a write.
func (r *Replica) TouchDisk() error { return r.store.touch() }

// SkipFsync makes commits return before the disk has them. It must be called before Run.
func (r *Replica) SkipFsync() { r.store.db.NoSync = true }

// Receive calls ReceiveAsync and waits for the disk.
func (r *Replica) Receive(ctx context.Context, from peer.ID, recs ...gossip.Record) (synced bool, err error) {
	if !r.ReceiveAsync(from, recs...) {
		return false, nil
	}
	return true, r.store.Flush(ctx)
}

// SetValue calls QueueValue and waits for the disk.
func (r *Replica) SetValue(ctx context.Context, name string, v []byte) error {
	r.QueueValue(name, v)
	return r.store.Flush(ctx)
}
