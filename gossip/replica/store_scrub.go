package replica

import (
	"fmt"
	"time"

	bolt "go.etcd.io/bbolt"
)

// Bolt never changes a page of its file. It writes a new one, and uses the old one again at some time. So
// what was removed from the table, such as the password in a job's environment, could be read in the file
// for long. The store overwrites such pages.

// scrubDelay is how long removed data may stay in the free pages of the data file before they are zeroed.
const scrubDelay = 5 * time.Second

// scrub zeroes the free pages of the data file. The file has two meta pages, and after a power cut bolt falls back
// to the older one if the newer one is torn. So a page is zeroed only if it is free both now and before the last
// transaction.
func (s *Store) scrub() error {
	before := map[int]bool{}
	err := s.db.Update(func(tx *bolt.Tx) error { return eachFreePage(tx, func(id int) error { before[id] = true; return nil }) })
	if err != nil {
		return err
	}
	tx, err := s.db.Begin(true) // so that nothing writes meanwhile
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }() // it changes nothing
	size, written := s.db.Info().PageSize, false
	page, zeros := make([]byte, size), make([]byte, size)
	err = eachFreePage(tx, func(id int) error {
		at := int64(id) * int64(size)
		if !before[id] {
			return nil
		}
		if _, err := s.file.ReadAt(page, at); err != nil || string(page) == string(zeros) {
			return err
		}
		written = true
		_, err := s.file.WriteAt(zeros, at)
		return err
	})
	if err != nil || !written {
		return err
	}
	return s.file.Sync()
}

// eachFreePage calls f for the number of each page that the table does not need as tx sees it.
func eachFreePage(tx *bolt.Tx, f func(id int) error) error {
	for id := 0; ; id++ {
		p, err := tx.Page(id)
		if err != nil || p == nil {
			return err
		}
		if p.Type != "free" {
			continue
		}
		if err := f(id); err != nil {
			return fmt.Errorf("page %d: %w", id, err)
		}
	}
}

// tryScrub zeroes the free pages of the data file, and only logs a failure: the next write will show whether the
// disk works.
func (s *Store) tryScrub() {
	if err := s.access(s.scrub); err != nil {
		s.log.WithError(err).WithField("file", s.path).Warn("failed to erase deleted records; " +
			"they can still be read from the cluster state file")
	}
}
