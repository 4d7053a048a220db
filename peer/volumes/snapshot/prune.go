package snapshot

import (
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"slices"
	"syscall"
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

// ledger reads the replica's ledger and advances its clock. A missing or damaged ledger is replaced by a new one, whose clock begins at
// that of the newest undo record.
func (s *Store) ledger() (*ledger, error) {
	l := &ledger{}
	if err := readJSON(s.root, ledgerFile, l); errors.Is(err, ErrDamaged) {
		l = &ledger{}
	} else if unlessMissing(err) != nil {
		return nil, err
	}
	uptime := time.Since(started)
	if l.Process == process {
		l.Clock += max(0, uptime-l.Uptime)
	}
	if l.Process == "" {
		all, err := historyOf(s.root, map[string]recordMeta{})
		if err != nil {
			return nil, err
		}
		for _, r := range all {
			l.Clock = max(l.Clock, r.Clock)
		}
	}
	l.Process, l.Uptime = process, uptime
	return l, nil
}

// history is the ledger and the undo records of a replica, as pruning needs them.
type history struct {
	*ledger
	usable []undoRecord // the chain that leads back from the current snapshot, the oldest first
	broken []undoRecord // the records that are damaged or cut off from that chain, the oldest first
}

// loadHistory finishes an interrupted merge, lets the ledger observe new undo records, and returns the history.
func (s *Store) loadHistory(l *ledger) (*history, error) {
	if s.metas == nil {
		s.metas = map[string]recordMeta{}
	}
	all, err := historyOf(s.root, s.metas)
	if err == nil {
		err = s.dropCovered(all)
	}
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(r undoRecord) bool { return r.covered })
	l.assignClocks(all)
	current, err := readTimeOrZero(s.root, indexFile)
	if err != nil {
		return nil, err
	}
	newest := current.UnixNano()
	if n := len(all); n > 0 && all[n-1].at == newest { // the delta of that record is being applied
		newest = all[n-1].next
	}
	h := &history{ledger: l, usable: chain(all, newest, false)}
	for i, n := 0, 0; i < len(all); i++ {
		if n < len(h.usable) && h.usable[n].name == all[i].name {
			n++
		} else {
			h.broken = append(h.broken, all[i])
		}
	}
	return h, nil
}

// assignClocks lets the ledger observe new undo records, and sets the Clock of legacy and damaged ones, which have none. It errs on the
// late side, so that they are kept longer.
func (l *ledger) assignClocks(all []undoRecord) {
	for i, r := range all {
		all[i].Undated = r.Undated || r.legacy
		if !all[i].Undated && r.Next != 0 {
			l.Observe(r.Transition)
		}
	}
	if !slices.ContainsFunc(all, func(r undoRecord) bool { return r.Undated }) {
		l.Undated = nil
	} else if l.Undated == nil {
		l.Undated = new(l.Clock)
	}
	later := l.Clock
	for i, r := range slices.Backward(all) {
		if r.Undated {
			all[i].Clock = *l.Undated
		} else if r.Next == 0 {
			all[i].Clock = later
		}
		later = all[i].Clock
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
	for _, r := range slices.Concat(h.broken, h.usable) {
		copied, renamed = copied+r.size, renamed+r.Renamed
	}
	return copied, renamed
}

func (s *Store) pruneIdle() error {
	if !s.prunedAt.IsZero() && time.Since(s.prunedAt) < idlePruneInterval {
		return nil
	}
	return s.prune(true)
}

// prune drops the snapshots that the retention policy does not keep, or that take too much space. idle says that the volume has not
// changed since the last snapshot.
func (s *Store) prune(idle bool) error {
	s.prunedAt = time.Now()
	if s.clone {
		return nil
	}
	l, err := s.ledger()
	if err != nil {
		return err
	}
	h, err := s.loadHistory(l)
	if err != nil {
		return err
	}
	if idle {
		l.ObserveIdle()
	}
	if n := len(h.broken); n > 0 && h.broken[n-1].name != l.Broken && !l.Expired(h.broken[n-1].Clock) {
		l.Broken = h.broken[n-1].name
		s.notify(fmt.Sprintf("a file of the copy was damaged or lost, so snapshots up to %s can no longer be restored",
			formatTime(h.broken[n-1].at)))
	}
	if err := s.retryIfFull(func() error { return writeJSON(s.root, ledgerFile+tempSuffix, ledgerFile, l) }); err != nil {
		return err
	}
	h, err = s.loadHistory(l)
	if err != nil { // on a full disk, writing the ledger may have dropped records
		return err
	}
	if err := s.pruneByAge(h); err != nil && !isFull(err) { // a merge can wait until there is room
		return err
	}
	return s.evict("the snapshot history exceeded its space limit", func(h *history) bool { return h.fits(s.free()) })
}

// fits is [retain.Ledger.Fits] for this history. The ledger does not know how large the volume was under release 585abb0, which enforced
// that limit itself. So the records of that release count only against the free disk space.
func (h *history) fits(free int64) bool {
	copied, renamed := h.bytes()
	for _, r := range slices.Concat(h.broken, h.usable) {
		if r.Undated {
			copied, free = copied-r.size, free-r.size
		}
	}
	return h.Fits(copied, renamed, free)
}

func (s *Store) pruneByAge(h *history) error {
	for _, r := range h.broken {
		if !h.Expired(r.Clock) {
			break
		}
		if err := s.drop(r); err != nil {
			return err
		}
	}
	return s.keepOnly(h, h.Keep(h.snapshots()))
}

// keepOnly drops the usable snapshots for which keep is false. The undo record of such a snapshot is merged into that of the kept one
// before it, or removed if there is none. keepOnly stops without an error at a record that turns out to be damaged, and marks it.
func (s *Store) keepOnly(h *history, keep []bool) error {
	for first, end := 0, 1; first < len(keep); first, end = end, end+1 {
		if !keep[first] {
			if err := s.drop(h.usable[first]); err != nil {
				return err
			}
			continue
		}
		for end < len(keep) && !keep[end] {
			end++
		}
		if end == first+1 {
			continue
		}
		if err := s.merge(h.usable[first:end]); errors.Is(err, ErrDamaged) {
			return s.alive()
		} else if err != nil {
			return err
		}
		all, err := recordsOf(s.root)
		if err == nil {
			err = s.dropCovered(all)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// drop removes an undo record with its renamed files. No usable record may be older than it.
func (s *Store) drop(r undoRecord) error {
	all, err := recordsOf(s.root)
	if err != nil {
		return err
	}
	first := r.at
	if len(all) > 0 && all[0].name == r.name { // the oldest record also takes along files whose record was lost
		first = math.MinInt64
	}
	times, err := s.renamedIn(first, r.next)
	if err != nil {
		return err
	}
	if len(times) > 0 { // mark it first, so that List omits it while its files are removed
		if err := s.inOrder(func() error { return markDamaged(s.root, r.name) }, s.sync(r.name)); err != nil {
			return err
		}
	}
	for _, at := range times {
		if err := s.inOrder(s.remove(erase.Pruned, renamedOf(at))); err != nil {
			return err
		}
	}
	return s.inOrder(s.remove(erase.Pruned, r.name))
}

// evict drops snapshots before their time, until enough returns true or none is left. If it has dropped any, it calls Notify with a
// sentence that begins with why.
func (s *Store) evict(why string, enough func(*history) bool) error {
	l, err := s.ledger()
	if err != nil || s.clone { // a clone's history is only hard links, so dropping it frees nothing
		return err
	}
	had, has := -1, 0
	defer func() {
		if has < had {
			s.notify(fmt.Sprintf("%s, so %d of %d earlier snapshots were deleted ahead of schedule", why, had-has, had))
		}
	}()
	for before := ""; ; {
		h, err := s.loadHistory(l)
		if err != nil {
			return err
		}
		has = len(h.usable)
		had = max(had, has)
		if enough(h) || has+len(h.broken) == 0 {
			return nil
		}
		now := fmt.Sprint(has, len(h.broken))
		if now == before {
			return fmt.Errorf("%w: its snapshots cannot be pruned", ErrDamaged)
		}
		before = now
		if len(h.broken) > 0 {
			err = s.drop(h.broken[0])
		} else if err = s.keepOnly(h, h.KeepUnderPressure(h.snapshots())); isFull(err) { // there is no room to merge
			h, err = s.loadHistory(l)
			if err == nil && len(h.usable) > 0 {
				err = s.drop(h.usable[0])
			}
		}
		if err != nil {
			return err
		}
	}
}

const diskFull = "the copy's disk is full"

// dropAll drops the whole history, because the disk has no room for the undo record that would lead to it.
func (s *Store) dropAll() error { return s.evict(diskFull, func(*history) bool { return false }) }

// retryIfFull calls do. While that fails because the disk is full, it drops old snapshots and calls do again, until none is left.
func (s *Store) retryIfFull(do func() error) error {
	if err := s.alive(); err != nil {
		return err
	}
	err := do()
	if !isFull(err) {
		return err
	}
	pruned := false
	failure := s.evict(diskFull, func(*history) bool {
		if pruned {
			err = do()
		}
		pruned = true
		return !isFull(err)
	})
	return errors.Join(err, failure)
}

// ensureFree drops old snapshots until the disk has need bytes free. It fails and keeps them if the disk would have less than worst bytes
// free even without any. worst must not be less than need.
func (s *Store) ensureFree(need, worst int64) error {
	if s.free() >= worst {
		return nil
	}
	hopeless := false
	err := s.evict(diskFull, func(h *history) bool {
		copied, renamed := h.bytes()
		free := s.free()
		hopeless = free+copied+renamed < worst
		return hopeless || free >= need
	})
	if err == nil && hopeless {
		return fmt.Errorf("the disk has only %d MB free, but the update may need %d MB: %w", s.free()>>20, worst>>20, syscall.ENOSPC)
	}
	return err
}
