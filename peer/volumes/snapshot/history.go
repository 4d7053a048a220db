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
)

// The history is a chain of undo records, each of which leads from a snapshot back to an earlier one. The name of a record has both
// times, in ns since 1970. So a missing record breaks the chain, and cannot produce a state that the volume never had.
const (
	historyDir = "history"
	renamedDir = historyDir + "/files" // has a directory per snapshot, with the files that were deleted after it
	draftFile  = historyDir + "/draft" // the undo record for the prepared delta
	mergedFile = historyDir + "/merged"
)

// undoRecord describes one file of the history, which leads from a snapshot back to an earlier one.
type undoRecord struct {
	name     string
	at, next int64 // it leads from the snapshot time next back to at; in ns since 1970
	size     int64 // the size of its file, in bytes
	legacy   bool  // it has the format of release 585abb0
	damaged  bool
	covered  bool // it was merged into another record, and is about to be removed
	recordMeta
}

func recordName(at, next int64) string { return fmt.Sprintf("%s/%d_%d", historyDir, at, next) }

func renamedOf(at int64) string { return path.Join(renamedDir, strconv.FormatInt(at, 10)) }

// markDamaged marks an undo record as damaged by removing its write permission. That needs no disk space, and through a hard link in a
// [Clone] it marks the original too.
func markDamaged(root *os.Root, name string) error { return root.Chmod(name, 0o400) }

// recordsOf lists the undo records of a replica by their file names alone, the oldest first.
func recordsOf(root *os.Root) (all []undoRecord, err error) {
	names, err := list(root, historyDir)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		r := undoRecord{name: path.Join(historyDir, name)}
		name, r.legacy = strings.CutSuffix(name, legacySuffix)
		at, next, _ := strings.Cut(name, "_")
		var bad [2]error
		r.at, bad[0] = strconv.ParseInt(at, 10, 64)
		r.next, bad[1] = strconv.ParseInt(next, 10, 64)
		if bad[0] == nil && bad[1] == nil {
			all = append(all, r)
		}
	}
	all, err = withLegacy(root, all)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(all, func(a, b undoRecord) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(b.next, a.next), cmp.Compare(bit(a.legacy), bit(b.legacy)))
	})
	for i, cover := 1, 0; i < len(all); i++ {
		all[i].covered = all[i].next <= all[cover].next
		if !all[i].covered {
			cover = i
		}
	}
	return all, nil
}

// historyOf is like recordsOf, but also reads the size, the damage mark and the metadata of each record. known caches the metadata by
// file name, and is updated.
func historyOf(root *os.Root, known map[string]recordMeta) (all []undoRecord, err error) {
	for {
		all, err = recordsOf(root)
		if err != nil {
			return nil, err
		}
		for i := 0; i < len(all) && err == nil; i++ {
			err = all[i].describe(root, known)
		}
		if !errors.Is(err, fs.ErrNotExist) { // otherwise the history was pruned meanwhile, so list it again
			break
		}
	}
	if len(known) > 2*len(all) {
		clear(known)
	}
	return all, err
}

func (r *undoRecord) describe(root *os.Root, known map[string]recordMeta) error {
	info, err := root.Lstat(r.name)
	if err != nil {
		return err
	}
	r.size, r.damaged = info.Size(), info.Mode()&0o200 == 0
	var ok bool
	r.recordMeta, ok = known[r.name]
	if ok || r.legacy {
		return nil
	}
	err = readJSON(root, r.name, &r.recordMeta)
	misnamed := err == nil && (r.At != r.at || r.Next != r.next)
	if errors.Is(err, ErrDamaged) || misnamed || !info.Mode().IsRegular() {
		r.damaged, r.recordMeta = true, recordMeta{}
		return nil
	}
	if err == nil {
		known[r.name] = r.recordMeta
	}
	return err
}

// chain returns the undo records that lead back from the snapshot time from without a gap, the oldest first. It stops before a damaged
// record unless withDamaged is set.
func chain(all []undoRecord, from int64, withDamaged bool) (out []undoRecord) {
	for _, r := range slices.Backward(all) {
		if r.covered || r.next != from {
			continue
		}
		if r.damaged && !withDamaged {
			break
		}
		out, from = append(out, r), r.at
	}
	slices.Reverse(out)
	return out
}

// List returns the times of the snapshots that [Store.Rollback] can restore, the oldest first. The last is the current snapshot.
//
// It leaves out snapshots that need a part of the history that is known to be damaged or missing. Damage to the replica's current files
// does not count, since the primary repairs that.
func List(root *os.Root) (times []time.Time, err error) {
	for {
		before, err := stateKey(root)
		if err != nil {
			return nil, err
		}
		times, failure := listOnce(root)
		if after, err := stateKey(root); err != nil || after == before {
			return times, errors.Join(failure, err)
		}
	}
}

// stateKey returns a string that changes whenever the replica applies a delta or its set of undo records changes.
func stateKey(root *os.Root) (string, error) {
	s, err := versionOf(root)
	if err != nil {
		return "", err
	}
	all, err := recordsOf(root)
	var b strings.Builder
	for _, r := range all {
		b.WriteString(r.name)
	}
	return fmt.Sprint(s, b.String()), err
}

func listOnce(root *os.Root) ([]time.Time, error) {
	at, err := readTime(root, indexFile)
	if err != nil || at.IsZero() {
		return nil, err
	}
	all, err := historyOf(root, map[string]recordMeta{})
	if err != nil {
		return nil, err
	}
	times, gaps := []time.Time{at}, damage{}
	for _, r := range slices.Backward(chain(all, at.UnixNano(), false)) {
		gaps, err = r.gaps(root, gaps)
		if errors.Is(err, ErrDamaged) {
			break
		} else if err != nil {
			return nil, err
		}
		if len(gaps) == 0 {
			times = append(times, time.Unix(0, r.at).UTC())
		}
	}
	slices.Reverse(times)
	return times, nil
}

// gaps returns the blocks that cannot be restored for the snapshot of r, given those of the next snapshot.
func (r undoRecord) gaps(root *os.Root, later damage) (damage, error) {
	if r.legacy || len(later) == 0 && r.Renamed == 0 {
		gaps := maps.Clone(later)
		gaps.join(r.Gaps)
		return gaps, nil
	}
	var t tables
	defer t.close()
	if err := t.open(root, r.name, nil); err != nil {
		return nil, err
	}
	gaps, err := propagateGaps(t.Stack, r.Gaps, later)
	if err != nil {
		return nil, err
	}
	return gaps, eachUndo(t.Stack, func(id uint64, u undo) error {
		if !u.renamed || u.damaged {
			return nil
		}
		has, err := sizeOf(root, u.file(id))
		if has != u.fileSize {
			gaps.join(damage{id: {{0, max(1, u.keptBlocks)}}})
		}
		return err
	})
}

// DamagedRecords returns how many undo records of a replica's history are known to be damaged. The primary cannot repair these, since it
// has only the current data.
func DamagedRecords(root *os.Root) (n int, err error) {
	records, err := historyOf(root, map[string]recordMeta{})
	for _, r := range records {
		if r.damaged {
			n++
		}
	}
	return n, err
}
