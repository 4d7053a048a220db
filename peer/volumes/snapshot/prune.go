package snapshot

import (
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"os"
	"reflect"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot/retain"
)

const ledgerFile = "ledger"

// idlePruneInterval is how often the history of a volume that does not change is pruned.
const idlePruneInterval = time.Minute

// clockSaveInterval is how often a ledger is stored if only its clock has changed. A restart of the agent prolongs the life of snapshots
// by at most this.
const clockSaveInterval = time.Hour

// processToken identifies this run of the agent, which began at processStart. The ledger's clock advances only by the monotonic time
// within one process, since no clock can be trusted for the time between two processes.
var (
	processToken = rand.Text()
	processStart = time.Now()
)

// ledger is a [retain.Ledger] with what is needed to advance its clock. It is stored as JSON, so its fields must keep their names.
type ledger struct {
	retain.Ledger
	Process string        // identifies the process that wrote the ledger
	Uptime  time.Duration // how long that process had been running then
	// Undated is the Clock that is assumed for the undo records of release 585abb0, which have none.
	Undated *time.Duration `json:",omitempty"`
	Broken  string         `json:",omitempty"` // the newest unusable undo record that Store.Notify was told about
}

// loadLedger reads the stored state of the retention policy, and advances its clock. That clock measures the age of
// snapshots, and runs only while an agent does.
func (s *Store) loadLedger() (*ledger, error) {
	ledger, err := readLedger(s.root)
	if err != nil {
		return nil, err
	}

	uptime := time.Since(processStart)
	switch ledger.Process {
	case processToken: // only the time within this process counts
		ledger.Clock += max(0, uptime-ledger.Uptime)
	case "": // a new ledger begins at the clock of the newest undo record
		records, err := loadRecords(s.root, map[string]recordMeta{})
		if err != nil {
			return nil, err
		}
		for _, record := range records {
			ledger.Clock = max(ledger.Clock, record.Clock)
		}
	}

	ledger.Process = processToken
	ledger.Uptime = uptime
	return ledger, nil
}

// readLedger reads the ledger of a copy. It returns a new one if the file is missing or damaged.
func readLedger(root *os.Root) (*ledger, error) {
	stored := &ledger{}
	err := readJSON(root, ledgerFile, stored)
	if errors.Is(err, ErrDamaged) || errors.Is(err, os.ErrNotExist) {
		return &ledger{}, nil
	}
	if err != nil {
		return nil, err
	}
	return stored, nil
}

// history is the ledger and the undo records of a copy, as pruning needs them.
type history struct {
	*ledger
	usable []undoRecord // the chain that leads back from the current snapshot, the oldest first
	broken []undoRecord // the records that are damaged or cut off from that chain, the oldest first
}

// loadHistory reads the undo records, and divides them into usable and broken ones. It also cleans up after an interrupted
// merge, and passes new records to ledger, the state of the retention policy.
func (s *Store) loadHistory(ledger *ledger) (*history, error) {
	if s.metaCache == nil {
		s.metaCache = map[string]recordMeta{}
	}
	records, err := loadRecords(s.root, s.metaCache)
	if err != nil {
		return nil, err
	}

	if err := s.dropCovered(records); err != nil {
		return nil, err
	}
	records = slices.DeleteFunc(records, func(record undoRecord) bool { return record.covered })
	ledger.observeRecords(records)
	ledger.assignClocks(records)

	current, err := readTimeOrZero(s.root, indexFile)
	if err != nil {
		return nil, err
	}
	newest := newestSnapshot(records, current.UnixNano())
	usable := usableChain(records, newest)
	return &history{ledger: ledger, usable: usable, broken: recordsExcept(records, usable)}, nil
}

// newestSnapshot returns the snapshot time from which the records lead back, given that of the current index.
func newestSnapshot(records []undoRecord, current int64) int64 {
	if len(records) == 0 {
		return current
	}
	last := records[len(records)-1]
	if last.at == current { // the delta of that record is being applied
		return last.next
	}
	return current
}

// recordsExcept returns the records that are not in excluded. Both lists must be in the same order.
func recordsExcept(records, excluded []undoRecord) []undoRecord {
	var others []undoRecord
	for _, record := range records {
		if len(excluded) > 0 && excluded[0].name == record.name {
			excluded = excluded[1:]
			continue
		}
		others = append(others, record)
	}
	return others
}

// hasMeta reports whether the record's metadata has been read. Legacy and unreadable records have none.
func (r *undoRecord) hasMeta() bool { return r.Next != 0 }

// observeRecords tells the retention policy how the volume changed with each undo record. Records that come from the old
// format lack this information, so they are marked as Undated and skipped.
func (l *ledger) observeRecords(records []undoRecord) {
	for i := range records {
		record := &records[i]
		if record.legacy {
			record.Undated = true
		}
		if record.Undated {
			continue
		}
		if record.hasMeta() {
			l.Observe(record.Transition)
		}
	}
}

// assignClocks estimates the age of undo records that have no Clock, because they are unreadable or come from the old
// format. It errs on the young side, so that they are kept longer.
func (l *ledger) assignClocks(records []undoRecord) {
	l.updateUndatedClock(records)

	successorClock := l.Clock
	for i := range slices.Backward(records) {
		record := &records[i]
		if record.Undated {
			record.Clock = *l.Undated
		} else if !record.hasMeta() {
			record.Clock = successorClock
		}
		successorClock = record.Clock
	}
}

// updateUndatedClock remembers the clock at which undated records were first seen, for as long as there are any.
func (l *ledger) updateUndatedClock(records []undoRecord) {
	anyUndated := slices.ContainsFunc(records, func(record undoRecord) bool { return record.Undated })
	if !anyUndated {
		l.Undated = nil
		return
	}
	if l.Undated == nil {
		l.Undated = new(l.Clock)
	}
}

func (h *history) snapshots() (all []retain.Snapshot) {
	for _, r := range h.usable {
		all = append(all, retain.Snapshot{At: r.at, Clock: r.Clock, Pinned: r.Undated})
	}
	return all
}

// bytes returns the disk space of the history: that of its undo records, and that of the files that were moved into it.
func (h *history) bytes() (recordBytes, archivedBytes int64) {
	for _, record := range slices.Concat(h.broken, h.usable) {
		recordBytes += record.size
		archivedBytes += record.Renamed
	}
	return recordBytes, archivedBytes
}

// volumeActivity says whether a volume has changed since the last snapshot.
type volumeActivity int

const (
	volumeChanged volumeActivity = iota
	volumeIdle
)

func (s *Store) pruneIdle() error {
	if !s.prunedAt.IsZero() && time.Since(s.prunedAt) < idlePruneInterval {
		return nil
	}
	return s.prune(volumeIdle)
}

// prune drops the snapshots that the retention policy does not keep, or that take too much space.
func (s *Store) prune(activity volumeActivity) error {
	s.prunedAt = time.Now()
	if s.isClone {
		return nil
	}
	ledger, err := s.updateLedger(activity)
	if err != nil {
		return err
	}

	// Load the history afresh: on a full disk, writing the ledger may have dropped records.
	hist, err := s.loadHistory(ledger)
	if err != nil {
		return err
	}
	err = s.pruneByAge(hist)
	if err != nil && !isDiskFull(err) { // a merge can wait until there is room
		return err
	}

	withinLimit := func(h *history) bool { return h.fits(s.freeBytes()) }
	return s.evict("the snapshot history exceeded its space limit", withinLimit)
}

// updateLedger updates the stored state of the retention policy from the snapshot history, and returns it. It also
// notifies users of snapshots that were lost to damage.
func (s *Store) updateLedger(activity volumeActivity) (*ledger, error) {
	ledger, err := s.loadLedger()
	if err != nil {
		return nil, err
	}
	hist, err := s.loadHistory(ledger)
	if err != nil {
		return nil, err
	}

	if activity == volumeIdle {
		ledger.ObserveIdle()
	}
	s.reportBroken(ledger, hist.broken)

	stored, err := readLedger(s.root)
	if err == nil && !ledger.needsSaving(*stored) {
		return ledger, nil
	}
	err = s.retryIfFull(func() error {
		return writeJSON(s.root, ledgerFile+tempSuffix, ledgerFile, ledger)
	})
	return ledger, err
}

// needsSaving reports whether the ledger differs from the stored one by more than a short time, which loadLedger adds anyway.
func (l *ledger) needsSaving(stored ledger) bool {
	elapsed := l.Uptime - stored.Uptime
	stored.Uptime += elapsed
	stored.Clock += elapsed
	return elapsed >= clockSaveInterval || !reflect.DeepEqual(*l, stored)
}

// reportBroken tells users that old snapshots were lost to damage. broken lists the unusable undo records, the oldest
// first. Each loss is reported only once.
func (s *Store) reportBroken(ledger *ledger, broken []undoRecord) {
	if len(broken) == 0 {
		return
	}
	newest := broken[len(broken)-1]
	if newest.name == ledger.Broken { // already reported
		return
	}
	if ledger.Expired(newest.Clock) {
		return
	}

	ledger.Broken = newest.name
	s.notify(fmt.Sprintf("a file of the copy was damaged or lost, so snapshots up to %s can no longer be restored",
		formatTime(newest.at)))
}

// fits reports whether the history is within its space limit, given the free bytes on the disk.
func (h *history) fits(free int64) bool {
	var undatedBytes int64
	for _, record := range slices.Concat(h.broken, h.usable) {
		if record.Undated {
			undatedBytes += record.size
		}
	}

	// Undated records come from an older release (585abb0), which enforced the limit itself. The volume's size at that
	// time is unknown, so they count only against the free disk space.
	recordBytes, archivedBytes := h.bytes()
	return h.Fits(recordBytes-undatedBytes, archivedBytes, free-undatedBytes)
}

// pruneByAge drops the broken records that have expired, and the snapshots that the retention policy does not keep.
func (s *Store) pruneByAge(hist *history) error {
	for _, record := range hist.broken {
		if !hist.Expired(record.Clock) {
			break
		}
		if err := s.dropRecord(record); err != nil {
			return err
		}
	}

	keep := hist.Keep(hist.snapshots())
	return s.keepOnly(hist, keep)
}

// keepOnly deletes snapshots from the history. keep[i] says whether the snapshot of hist.usable[i] stays.
func (s *Store) keepOnly(hist *history, keep []bool) error {
	// Nothing needs the records that are older than the first kept snapshot.
	for i, record := range hist.usable {
		if keep[i] {
			break
		}
		if err := s.dropRecord(record); err != nil {
			return err
		}
	}

	// Any other unwanted record is merged into that of the kept snapshot before it.
	isKept := func(i int) bool { return keep[i] }
	for _, group := range mergeGroups(hist.usable, isKept) {
		err := s.merge(group)
		if errors.Is(err, ErrDamaged) {
			return s.checkAborted() // merge has marked the damaged record, so stop without reporting it
		}
		if err != nil {
			return err
		}

		records, err := listRecords(s.root)
		if err != nil {
			return err
		}
		if err := s.dropCovered(records); err != nil {
			return err
		}
	}
	return nil
}

// dropRecord deletes an undo record and the files that are archived with it. The caller must ensure that no older snapshot
// is still needed, since it could no longer be restored.
func (s *Store) dropRecord(record undoRecord) error {
	times, err := s.archiveDirsOwnedBy(record)
	if err != nil {
		return err
	}

	// Mark the record first, so that List omits it while its files are removed.
	if len(times) > 0 {
		mark := func() error { return markDamaged(s.root, record.name) }
		if err := s.runSteps(mark, s.sync(record.name)); err != nil {
			return err
		}
	}

	for _, at := range times {
		if err := s.runSteps(s.remove(erase.Pruned, archiveDirOf(at))); err != nil {
			return err
		}
	}
	return s.runSteps(s.remove(erase.Pruned, record.name))
}

// archiveDirsOwnedBy returns the directories of archived files to delete along with an undo record. Each is identified by
// its snapshot time.
func (s *Store) archiveDirsOwnedBy(record undoRecord) ([]int64, error) {
	all, err := listRecords(s.root)
	if err != nil {
		return nil, err
	}

	isOldest := len(all) > 0 && all[0].name == record.name
	if isOldest {
		// Include all older directories, whose records were lost.
		return s.archiveDirTimes(math.MinInt64, record.next)
	}
	return s.archiveDirTimes(record.at, record.next)
}
