package replica

import (
	"bytes"
	"encoding/json"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// Access for tests in other packages.

// DecodePushFrame decodes and checks a push, and returns its records.
func DecodePushFrame(b []byte) ([]gossip.Record, error) {
	var r pushRequest
	if err := decodeFrame(b, &r); err != nil {
		return nil, err
	}
	return r.Records, r.check()
}

// EncodePush returns the frame of a push from a boot.
func EncodePush(boot string, recs ...gossip.Record) []byte {
	b, err := json.Marshal(pushRequest{Min: wire.MinVersion, Max: wire.MaxVersion, Boot: boot, Durable: true, Records: recs})
	if err != nil {
		panic(err)
	}
	return b
}

// EncodeLazyPush returns the frame of a push that does not wait for the disk.
func EncodeLazyPush(boot string, recs ...gossip.Record) []byte {
	return bytes.Replace(EncodePush(boot, recs...), []byte(`"durable":true`), []byte(`"durable":false`), 1)
}

// DecodePushReply reports whether a push was refused because no sync had completed.
func DecodePushReply(b []byte) (unsynced bool, err error) {
	var r pushReply
	return r.Unsynced, decodeFrame(b, &r)
}

// EncodeRecord returns a record as it is stored on disk.
func EncodeRecord(r gossip.Record) ([]byte, error) { return encodeDisk(r) }

// DecodeRecord decodes the record that is stored under key.
func DecodeRecord(key, b []byte) (gossip.Record, error) { return decodeRecord(key, b) }

// EncodeMeta returns a Meta as it is stored on disk.
func EncodeMeta(m gossip.Meta) ([]byte, error) { return encodeDisk(m) }

// DecodeMeta decodes what EncodeMeta returned.
func DecodeMeta(b []byte) (m gossip.Meta, err error) { return m, decodeDisk(b, &m) }

// LimitSize limits the size of the file to n bytes.
func (s *Store) LimitSize(n int) { s.db.MaxSize = n }

// LimitDisk limits the size of the replica's file to n bytes.
func (r *Replica) LimitDisk(n int) { r.store.LimitSize(n) }

// WriteAside writes a file of records set aside.
func WriteAside(dir string, a Aside) (string, error) { return writeAside(dir, a) }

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
