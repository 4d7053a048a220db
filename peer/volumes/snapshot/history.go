package snapshot

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/snapshot/sstable"
)

// The history is a chain of undo records, each of which leads from a snapshot back to an earlier one. The name of a record has both
// times, in ns since 1970. So a missing record breaks the chain, and cannot produce a state that the volume never had.
const (
	historyDir = "history"
	archiveDir = historyDir + "/files" // has a directory per snapshot, with the archived files: those deleted after it
	draftFile  = historyDir + "/draft" // the undo record for the prepared delta
	mergedFile = historyDir + "/merged"
)

// undoRecord describes one file of the history, which leads from a snapshot back to an earlier one.
type undoRecord struct {
	name     string
	at, next int64 // the times of the earlier and the later snapshot, in ns since 1970
	size     int64 // the size of its file, in bytes
	legacy   bool  // it has the format of release 585abb0
	damaged  bool
	covered  bool // it was merged into another record, and is about to be removed
	recordMeta
}

func recordName(at, next int64) string { return fmt.Sprintf("%s/%d_%d", historyDir, at, next) }

func archiveDirOf(at int64) string { return path.Join(archiveDir, strconv.FormatInt(at, 10)) }

// markDamaged marks an undo record as damaged by removing its write permission. That needs no disk space, and through a hard link in a
// [Clone] it marks the original too.
func markDamaged(root *os.Root, name string) error { return root.Chmod(name, 0o400) }

// listRecords lists the undo records of a copy by their file names alone, the oldest first.
func listRecords(root *os.Root) ([]undoRecord, error) {
	names, err := listDir(root, historyDir)
	if err != nil {
		return nil, err
	}

	var records []undoRecord
	for _, name := range names {
		if record, ok := parseRecordName(name); ok {
			records = append(records, record)
		}
	}
	records, err = appendLegacyRecords(root, records)
	if err != nil {
		return nil, err
	}

	slices.SortFunc(records, compareRecords)
	markCovered(records)
	return records, nil
}

// parseRecordName parses the name of a file in historyDir. It returns false if the file is not an undo record.
func parseRecordName(name string) (undoRecord, bool) {
	times, legacy := strings.CutSuffix(name, legacySuffix)
	atText, nextText, _ := strings.Cut(times, "_")

	at, err := strconv.ParseInt(atText, 10, 64)
	if err != nil {
		return undoRecord{}, false
	}
	next, err := strconv.ParseInt(nextText, 10, 64)
	if err != nil {
		return undoRecord{}, false
	}
	return undoRecord{name: path.Join(historyDir, name), at: at, next: next, legacy: legacy}, true
}

// compareRecords orders undo records from the oldest to the newest.
func compareRecords(a, b undoRecord) int {
	if a.at != b.at {
		return cmp.Compare(a.at, b.at)
	}
	// A merged record comes before the shorter records that it covers.
	if a.next != b.next {
		return cmp.Compare(b.next, a.next)
	}
	// A converted record comes before its legacy original.
	return cmp.Compare(bit(a.legacy), bit(b.legacy))
}

// markCovered flags the undo records that a merge has made redundant: their time range lies within that of an earlier
// record. The records must be sorted.
func markCovered(records []undoRecord) {
	if len(records) == 0 {
		return
	}

	coveredUntil := records[0].next
	for i := 1; i < len(records); i++ {
		if records[i].next <= coveredUntil {
			records[i].covered = true
		} else {
			coveredUntil = records[i].next
		}
	}
}

// loadRecords lists the undo records of a copy with their sizes, damage marks and metadata, the oldest first. It caches
// the metadata in cache, by file name.
func loadRecords(root *os.Root, cache map[string]recordMeta) ([]undoRecord, error) {
	for {
		records, err := listRecords(root)
		if err != nil {
			return nil, err
		}
		err = loadAllDetails(root, records, cache)
		if errors.Is(err, fs.ErrNotExist) {
			continue // the history was pruned meanwhile, so list it again
		}

		// Reset the cache once most of its records no longer exist.
		if len(cache) > 2*len(records) {
			clear(cache)
		}
		return records, err
	}
}

func loadAllDetails(root *os.Root, records []undoRecord, cache map[string]recordMeta) error {
	for i := range records {
		if err := records[i].loadDetails(root, cache); err != nil {
			return err
		}
	}
	return nil
}

// loadDetails reads the size, the damage mark and the metadata of the record.
func (r *undoRecord) loadDetails(root *os.Root, cache map[string]recordMeta) error {
	info, err := root.Lstat(r.name)
	if err != nil {
		return err
	}
	r.size = info.Size()
	r.damaged = info.Mode()&0o200 == 0 // markDamaged removes the write permission

	if meta, ok := cache[r.name]; ok {
		r.recordMeta = meta
		return nil
	}
	if r.legacy {
		return nil // the legacy format has no metadata
	}

	meta, err := r.readMeta(root)
	if errors.Is(err, ErrDamaged) || !info.Mode().IsRegular() {
		r.damaged = true
		return nil
	}
	if err != nil {
		return err
	}
	r.recordMeta = meta
	cache[r.name] = meta
	return nil
}

// readMeta reads the metadata of the record. The error is ErrDamaged if its times differ from those in the file name.
func (r *undoRecord) readMeta(root *os.Root) (recordMeta, error) {
	var meta recordMeta
	if err := readJSON(root, r.name, &meta); err != nil {
		return recordMeta{}, err
	}
	if meta.At != r.at || meta.Next != r.next {
		return recordMeta{}, ErrDamaged
	}
	return meta, nil
}

// chain returns the unbroken sequence of undo records that ends at the given snapshot time, the oldest first. It includes damaged records.
func chain(records []undoRecord, newest int64) []undoRecord {
	var linked []undoRecord
	reached := newest
	for _, record := range slices.Backward(records) {
		if record.covered {
			continue
		}
		if record.next == reached {
			linked = append(linked, record)
			reached = record.at
		}
	}
	slices.Reverse(linked)
	return linked
}

// usableChain is like chain, but returns only the records that are newer than all damaged ones.
func usableChain(records []undoRecord, newest int64) []undoRecord {
	linked := chain(records, newest)
	for i, record := range slices.Backward(linked) {
		if record.damaged {
			return linked[i+1:]
		}
	}
	return linked
}

// List returns the times of the snapshots that [Store.Rollback] can restore, the oldest first. The last is the current snapshot.
//
// It leaves out snapshots that need a part of the history that is known to be damaged or missing. Damage to the copy's current files
// does not count, since the primary repairs that.
func List(root *os.Root) (times []time.Time, err error) {
	// Repeat until the copy has not changed during the listing.
	for {
		before, err := stateKey(root)
		if err != nil {
			return nil, err
		}
		times, listErr := listOnce(root)

		after, err := stateKey(root)
		if err != nil {
			return times, errors.Join(listErr, err)
		}
		if after == before {
			return times, listErr
		}
	}
}

// stateKey returns a string that changes whenever the copy applies a delta or its set of undo records changes.
func stateKey(root *os.Root) (string, error) {
	version, err := versionOf(root)
	if err != nil {
		return "", err
	}
	records, err := listRecords(root)
	if err != nil {
		return "", err
	}

	var names strings.Builder
	for _, record := range records {
		names.WriteString(record.name)
	}
	return fmt.Sprint(version, names.String()), nil
}

// listOnce is one attempt of [List]: it returns the times of the restorable snapshots, the oldest first. The result is only valid if the
// copy does not change meanwhile.
func listOnce(root *os.Root) ([]time.Time, error) {
	current, err := readTime(root, indexFile)
	if err != nil {
		return nil, err
	}
	if current.IsZero() {
		return nil, nil
	}
	records, err := loadRecords(root, map[string]recordMeta{})
	if err != nil {
		return nil, err
	}

	// Each undo record leads one snapshot further back. A snapshot with lost blocks does not end the search, because an older record may
	// overwrite those blocks with intact data.
	usable := usableChain(records, current.UnixNano())
	restorable := []time.Time{current}
	lostBlocks := damage{}
	for _, record := range slices.Backward(usable) {
		lostBlocks, err = record.unrestorableBlocks(root, lostBlocks)
		if errors.Is(err, ErrDamaged) {
			break // the record itself is corrupt, and all older snapshots depend on it
		}
		if err != nil {
			return nil, err
		}
		if len(lostBlocks) == 0 {
			restorable = append(restorable, time.Unix(0, record.at).UTC())
		}
	}
	slices.Reverse(restorable)
	return restorable, nil
}

// unrestorableBlocks returns the blocks that a rollback to the snapshot of r cannot restore. laterGaps is the result for
// the next newer snapshot.
func (r undoRecord) unrestorableBlocks(root *os.Root, laterGaps damage) (damage, error) {
	// The record's table only matters for later gaps and for archived files. A legacy record has no table.
	metadataSuffices := len(laterGaps) == 0 && r.Renamed == 0
	if r.legacy || metadataSuffices {
		gaps := maps.Clone(laterGaps)
		gaps.join(r.Gaps)
		return gaps, nil
	}

	var table tables
	defer table.close()
	if err := table.open(root, r.name, nil); err != nil {
		return nil, err
	}
	gaps, err := propagateGaps(table.Stack, r.Gaps, laterGaps)
	if err != nil {
		return nil, err
	}
	err = addLostArchivedFiles(root, table.Stack, gaps)
	return gaps, err
}

// addLostArchivedFiles checks the deleted files that the history keeps for an undo record. It adds those that are missing
// or have the wrong size to gaps, the blocks that cannot be restored.
func addLostArchivedFiles(root *os.Root, record sstable.Stack, gaps damage) error {
	return eachUndo(record, func(id uint64, u fileUndo) error {
		if !u.hasIntactArchive() {
			return nil
		}
		actualSize, err := sizeOf(root, u.archivePath(id))
		if err != nil {
			return err
		}
		if actualSize != u.archivedSize {
			gaps.addSpan(id, span{From: 0, To: max(1, u.keptBlocks)}) // the span must not be empty
		}
		return nil
	})
}

// DamagedRecords returns how many undo records of a copy's history are known to be damaged. The primary cannot repair these, since it
// has only the current data.
func DamagedRecords(root *os.Root) (n int, err error) {
	records, err := loadRecords(root, map[string]recordMeta{})
	for _, r := range records {
		if r.damaged {
			n++
		}
	}
	return n, err
}
