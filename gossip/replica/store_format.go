package replica

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// errFormat says that another release wrote the file in a format that this one cannot read. The
// file is not damaged.
var errFormat = errors.New("data file has an unsupported format")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// encodeDisk returns a checksum of four bytes, followed by v as JSON.
func encodeDisk(v any) ([]byte, error) {
	b, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	return append(binary.BigEndian.AppendUint32(nil, crc32.Checksum(b, castagnoli)), b...), nil
}

func decodeDisk(b []byte, v any) error {
	if len(b) < 4 {
		return fmt.Errorf("too short (%d bytes)", len(b))
	}
	if sum := crc32.Checksum(b[4:], castagnoli); sum != binary.BigEndian.Uint32(b) {
		return fmt.Errorf("checksum %08x, expected %08x", sum, binary.BigEndian.Uint32(b))
	}
	return wire.Unmarshal(b[4:], v)
}

// decodeRecord decodes the record that is stored under key.
func decodeRecord(key, b []byte) (gossip.Record, error) {
	var r gossip.Record
	if err := decodeDisk(b, &r); err != nil {
		return gossip.Record{}, err
	}
	if r.Key != string(key) {
		return gossip.Record{}, fmt.Errorf("unexpected key %.100q in the record", r.Key)
	}
	return r, r.Check()
}

// load reads the whole data file, and creates the buckets of a new one. A file that has its buckets can be loaded
// on a full disk too.
func (s *Store) load() (recs []gossip.Record, meta gossip.Meta, err error) {
	bad, used := make(map[string][]byte), false
	err = s.db.Update(func(tx *bolt.Tx) error {
		used = tx.Bucket(bucketDamaged) != nil
		for _, b := range [][]byte{bucketMeta, bucketRecords, bucketValues, bucketDamaged} {
			if _, err := tx.CreateBucketIfNotExists(b); err != nil {
				return err
			}
		}
		if err := s.checkFormat(tx.Bucket(bucketMeta)); err != nil {
			return err
		}
		if b := tx.Bucket(bucketMeta).Get(keyMeta); b != nil {
			if err := decodeDisk(b, &meta); err != nil {
				return fmt.Errorf("cannot read stored information about other nodes: %w", err)
			}
		}
		err := tx.Bucket(bucketRecords).ForEach(func(k, v []byte) error {
			r, err := decodeRecord(k, v)
			if err != nil {
				s.log.WithFields(map[string]any{"key": string(k), "file": s.path}).WithError(err).
					Error("a record on disk is damaged: it is missing until another node sends it; the damaged copy is kept in the file until the next start")
				bad[string(k)] = slices.Clone(v)
				return nil
			}
			recs = append(recs, r)
			return nil
		})
		if err != nil {
			return err
		}
		s.damaged = len(bad)
		return s.loadRest(tx, bad)
	})
	if used && isDiskFull(err) { // all was read before the commit, which only tidies up
		err = nil
	}
	return recs, meta, err
}

func (s *Store) checkFormat(meta *bolt.Bucket) error {
	f := meta.Get(keyFormat)
	switch {
	case f == nil:
		return meta.Put(keyFormat, []byte(storeFormat))
	case string(f) != storeFormat:
		return fmt.Errorf("%w: %s is %.40q, but this version of orch reads %q: use the version that wrote the file, or another --data-dir",
			errFormat, s.path, f, storeFormat)
	}
	return nil
}

// loadRest reads the values, and moves the damaged records to their own bucket, in place of earlier ones.
func (s *Store) loadRest(tx *bolt.Tx, bad map[string][]byte) error {
	if k, _ := tx.Bucket(bucketDamaged).Cursor().First(); k != nil {
		if err := tx.DeleteBucket(bucketDamaged); err != nil {
			return err
		}
		if _, err := tx.CreateBucket(bucketDamaged); err != nil {
			return err
		}
	}
	for k, v := range bad {
		if err := tx.Bucket(bucketDamaged).Put([]byte(k), v); err != nil {
			return err
		}
		if err := tx.Bucket(bucketRecords).Delete([]byte(k)); err != nil {
			return err
		}
	}
	return tx.Bucket(bucketValues).ForEach(func(k, v []byte) error {
		s.values[string(k)] = slices.Clone(v)
		return nil
	})
}

// write writes b in one transaction.
func (s *Store) write(b *storeBatch) error {
	return s.db.Update(func(tx *bolt.Tx) error {
		recs := tx.Bucket(bucketRecords)
		for k, r := range b.records {
			if err := errors.Join(putOrDelete(recs, k, r), tx.Bucket(bucketDamaged).Delete([]byte(k))); err != nil {
				return fmt.Errorf("record %s: %w", k, err)
			}
		}
		if b.meta != nil {
			v, err := encodeDisk(b.meta)
			if err != nil {
				return err
			}
			if err := tx.Bucket(bucketMeta).Put(keyMeta, v); err != nil {
				return err
			}
		}
		for k, v := range b.values {
			if v == nil {
				if err := tx.Bucket(bucketValues).Delete([]byte(k)); err != nil {
					return err
				}
			} else if err := tx.Bucket(bucketValues).Put([]byte(k), v); err != nil {
				return err
			}
		}
		return nil
	})
}

func putOrDelete(recs *bolt.Bucket, key string, r *gossip.Record) error {
	if r == nil {
		return recs.Delete([]byte(key))
	}
	v, err := encodeDisk(r)
	if err != nil {
		return err
	}
	return recs.Put([]byte(key), v)
}
