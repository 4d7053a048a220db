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

// The history is a chain of records, each of which leads from a moment back to an earlier one. The name of a record has both, in
// ns since 1970, so a missing record breaks the chain and cannot lead to a moment that never was.
const (
	historyDir = "history"
	renamedDir = historyDir + "/files" // has a directory for a moment, with the files that were deleted after it
	draftFile  = historyDir + "/draft" // the record for the difference that is prepared
	mergedFile = historyDir + "/merged"
)

// undoRecord is a file of the history.
type undoRecord struct {
	name     string
	at, next int64 // it leads from next back to at
	size     int64 // of its file, in bytes
	legacy   bool  // it has the format of releases without checksums
	damaged  bool
	covered  bool // it was merged into another one, and is about to go
	recordMeta
}

func recordName(at, next int64) string { return fmt.Sprintf("%s/%d_%d", historyDir, at, next) }

func renamedOf(at int64) string { return path.Join(renamedDir, strconv.FormatInt(at, 10)) }

// markDamaged marks a record by taking away the permission to write. That needs no room, and reaches the history through a
// [Clone] of it, too.
func markDamaged(root *os.Root, name string) error { return root.Chmod(name, 0o400) }

// recordsOf lists the records of a copy without reading them, the oldest first.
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
	if all, err = withLegacy(root, all); err != nil {
		return nil, err
	}
	slices.SortFunc(all, func(a, b undoRecord) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(b.next, a.next), cmp.Compare(bit(a.legacy), bit(b.legacy)))
	})
	for i, cover := 1, 0; i < len(all); i++ {
		if all[i].covered = all[i].next <= all[cover].next; !all[i].covered {
			cover = i
		}
	}
	return all, nil
}

// historyOf is like recordsOf, with what the records say of themselves. Known has that by name, and is brought up to date.
func historyOf(root *os.Root, known map[string]recordMeta) (all []undoRecord, err error) {
	for {
		if all, err = recordsOf(root); err != nil {
			return nil, err
		}
		for i := 0; i < len(all) && err == nil; i++ {
			err = all[i].describe(root, known)
		}
		if !errors.Is(err, fs.ErrNotExist) { // else somebody thins the history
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
	if r.recordMeta, ok = known[r.name]; ok || r.legacy {
		return nil
	}
	err = readJSON(root, r.name, &r.recordMeta)
	if errors.Is(err, ErrDamaged) || err == nil && (r.At != r.at || r.Next != r.next) || !info.Mode().IsRegular() {
		r.damaged, r.recordMeta = true, recordMeta{}
		return nil
	}
	if err == nil {
		known[r.name] = r.recordMeta
	}
	return err
}

// chain returns the records that lead back from a moment without a gap, the oldest first. Unless hopeful, it ends before a
// damaged one.
func chain(all []undoRecord, from int64, hopeful bool) (out []undoRecord) {
	for _, r := range slices.Backward(all) {
		if r.covered || r.next != from {
			continue
		}
		if r.damaged && !hopeful {
			break
		}
		out, from = append(out, r), r.at
	}
	slices.Reverse(out)
	return out
}

// List returns the moments that [Store.Rollback] can bring back, the oldest first. The last one is what the copy shows.
//
// It leaves out moments that need a part of the history that is known to be damaged or missing. Damage of the copy itself does
// not count, since the home repairs that.
func List(root *os.Root) (moments []time.Time, err error) {
	for {
		before, err := stateKey(root)
		if err != nil {
			return nil, err
		}
		moments, fault := listOnce(root)
		if after, err := stateKey(root); err != nil || after == before {
			return moments, errors.Join(fault, err)
		}
	}
}

// stateKey returns a text that is another one after the copy or its history has changed.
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
	moments, gaps := []time.Time{at}, damage{}
	for _, r := range slices.Backward(chain(all, at.UnixNano(), false)) {
		if gaps, err = r.gaps(root, gaps); errors.Is(err, ErrDamaged) {
			break
		} else if err != nil {
			return nil, err
		}
		if len(gaps) == 0 {
			moments = append(moments, time.Unix(0, r.at).UTC())
		}
	}
	slices.Reverse(moments)
	return moments, nil
}

// gaps returns the blocks that the moment of a record lacks, given those that the next one lacks.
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
