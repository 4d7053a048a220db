package snapshot

import (
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot/retain"
)

const ledgerFile = "ledger"

// idlePruneInterval is how often the history of a volume that does not change is pruned.
const idlePruneInterval = time.Minute

// process identifies this run of the agent, and started is when it began. The ledger's clock advances only by the monotonic time within
// one process, since no clock can be trusted for the time between two processes.
var (
	process = rand.Text()
	started = time.Now()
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

// ledger reads the replica's ledger and advances its clock.
func (s *Store) ledger() (*ledger, error) {
	ledger, err := readLedger(s.root)
	if err != nil {
		return nil, err
	}

	uptime := time.Since(started)
	switch ledger.Process {
	case process: // only the time within this process counts
		ledger.Clock += max(0, uptime-ledger.Uptime)
	case "": // a new ledger begins at the clock of the newest undo record
		records, err := historyOf(s.root, map[string]recordMeta{})
		if err != nil {
			return nil, err
		}
		for _, record := range records {
			ledger.Clock = max(ledger.Clock, record.Clock)
		}
	}

	ledger.Process = process
	ledger.Uptime = uptime
	return ledger, nil
}

// readLedger reads the ledger of a replica. It returns a new one if the file is missing or damaged.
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

// history is the ledger and the undo records of a replica, as pruning needs them.
type history struct {
	*ledger
	usable []undoRecord // the chain that leads back from the current snapshot, the oldest first
	broken []undoRecord // the records that are damaged or cut off from that chain, the oldest first
}

// loadHistory finishes an interrupted merge, lets the ledger observe new undo records, and returns the history.
func (s *Store) loadHistory(ledger *ledger) (*history, error) {
	if s.metas == nil {
		s.metas = map[string]recordMeta{}
	}
	records, err := historyOf(s.root, s.metas)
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

// observeRecords passes the transitions of the dated records to the retention policy, and marks legacy records as undated.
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

// assignClocks sets the Clock of undated and unreadable records, which have none. It errs on the late side, so that they
// are kept longer.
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

// bytes returns the disk space of the history: that of its undo records, and that of the files that were renamed into it.
func (h *history) bytes() (copied, renamed int64) {
	for _, record := range slices.Concat(h.broken, h.usable) {
		copied += record.size
		renamed += record.Renamed
	}
	return copied, renamed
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
	if s.clone {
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
	if err != nil && !isFull(err) { // a merge can wait until there is room
		return err
	}

	withinLimit := func(h *history) bool { return h.fits(s.free()) }
	return s.evict("the snapshot history exceeded its space limit", withinLimit)
}

// updateLedger brings the ledger up to date with the history, saves it, and returns it.
func (s *Store) updateLedger(activity volumeActivity) (*ledger, error) {
	ledger, err := s.ledger()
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

	err = s.retryIfFull(func() error {
		return writeJSON(s.root, ledgerFile+tempSuffix, ledgerFile, ledger)
	})
	return ledger, err
}

// reportBroken notifies users of the newest broken undo record, once, unless it has expired anyway.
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

	// Undated records count only against the free disk space. They come from release 585abb0, which enforced the
	// limit itself, and the ledger does not know how large the volume was then.
	copied, renamed := h.bytes()
	return h.Fits(copied-undatedBytes, renamed, free-undatedBytes)
}

// pruneByAge drops the broken records that have expired, and the snapshots that the retention policy does not keep.
func (s *Store) pruneByAge(hist *history) error {
	for _, record := range hist.broken {
		if !hist.Expired(record.Clock) {
			break
		}
		if err := s.drop(record); err != nil {
			return err
		}
	}

	keep := hist.Keep(hist.snapshots())
	return s.keepOnly(hist, keep)
}

// keepOnly drops the usable snapshots for which keep is false.
func (s *Store) keepOnly(hist *history, keep []bool) error {
	// Nothing needs the records that are older than the first kept snapshot.
	for i, record := range hist.usable {
		if keep[i] {
			break
		}
		if err := s.drop(record); err != nil {
			return err
		}
	}

	// Any other unwanted record is merged into that of the kept snapshot before it.
	isKept := func(i int) bool { return keep[i] }
	for _, group := range mergeGroups(hist.usable, isKept) {
		err := s.merge(group)
		if errors.Is(err, ErrDamaged) {
			return s.alive() // merge has marked the damaged record, so stop without reporting it
		}
		if err != nil {
			return err
		}

		records, err := recordsOf(s.root)
		if err != nil {
			return err
		}
		if err := s.dropCovered(records); err != nil {
			return err
		}
	}
	return nil
}

// drop removes an undo record with its renamed files. No usable record may be older than it.
func (s *Store) drop(record undoRecord) error {
	times, err := s.renamedDirsOwnedBy(record)
	if err != nil {
		return err
	}

	// Mark the record first, so that List omits it while its files are removed.
	if len(times) > 0 {
		mark := func() error { return markDamaged(s.root, record.name) }
		if err := s.inOrder(mark, s.sync(record.name)); err != nil {
			return err
		}
	}

	for _, at := range times {
		if err := s.inOrder(s.remove(erase.Pruned, renamedDirOf(at))); err != nil {
			return err
		}
	}
	return s.inOrder(s.remove(erase.Pruned, record.name))
}

// renamedDirsOwnedBy returns the snapshot times of the directories in renamedDir that are removed along with a record.
func (s *Store) renamedDirsOwnedBy(record undoRecord) ([]int64, error) {
	all, err := recordsOf(s.root)
	if err != nil {
		return nil, err
	}

	isOldest := len(all) > 0 && all[0].name == record.name
	if isOldest {
		// Include all older directories, whose records were lost.
		return s.renamedDirTimes(math.MinInt64, record.next)
	}
	return s.renamedDirTimes(record.at, record.next)
}
