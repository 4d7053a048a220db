package dirsync

import (
	"maps"
	"path"
	"slices"
)

// treeSync computes the steps that give a target directory the same names and attributes as the source, for one round.
type treeSync struct {
	source  *Source
	now     map[string]Entry
	send    func(Step) error
	special SpecialLinks
	touched map[string]bool // directories of the target whose mtime was changed by steps inside them
}

// syncTree sends the steps of one round to a target that is a plain directory tree: first names and sizes, then the changed blocks of the
// stale files, then attributes.
func (s *Source) syncTree(in *reader, stale []*inode) error {
	t := treeSync{source: s, now: s.Names(), send: in.send, special: SpecialLinks{}}
	if err := t.syncNames(); err != nil {
		return err
	}
	if err := in.read(stale); err != nil {
		return err
	}
	err := t.syncAttributes()
	for _, f := range stale {
		f.written = false
	}
	s.target.Entries = t.now
	return err
}

// importTreeState is importState for a target that is a plain directory tree. The target's files have other inode numbers than the
// source's, so they are matched by path.
func (s *Source) importTreeState() {
	const foreign = 1 << 63 // marks the ID of a target file without a match; no inode has such a number
	ids, taken := map[uint64]uint64{}, map[uint64]bool{}
	for _, name := range slices.Sorted(maps.Keys(s.target.Entries)) {
		old := s.target.Entries[name]
		if old.ID == 0 {
			continue
		}
		id, known := ids[old.ID]
		if f := s.lookup(name); !known && f != nil && f.mode.IsRegular() && !taken[f.id] {
			id, taken[f.id] = f.id, true
			s.importFile(f, old)
		} else if !known {
			id = old.ID | foreign
			s.importFile(nil, old)
		}
		ids[old.ID], old.ID = id, id
		s.target.Entries[name] = old
	}
	s.target = State{Entries: s.target.Entries}
}

// syncNames sends the steps that remove, rename and create names until the target has those of the source, and that resize its files.
func (t *treeSync) syncNames() error {
	at := map[uint64]string{}   // for each file, a name that it has in the target
	parked := map[uint64]bool{} // the files that the target has set aside
	t.touched = map[string]bool{}
	if err := t.removeNames(at, parked); err != nil {
		return err
	}
	if err := t.createNames(at, parked); err != nil {
		return err
	}
	for _, id := range slices.Sorted(maps.Keys(parked)) {
		if parked[id] {
			if err := t.send(Step{Do: DropParked, Entry: Entry{ID: id}}); err != nil {
				return err
			}
		}
	}
	return nil
}

// removeNames removes the names of the target that the source lacks, or has for something else. It parks the files
// that the source still has, and notes in at the names that stay.
func (t *treeSync) removeNames(at map[uint64]string, parked map[uint64]bool) error {
	has := t.source.target.Entries
	alive := map[uint64]bool{}
	for _, e := range t.now {
		alive[e.ID] = true
	}
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(has))) { // reverse order: a directory's entries before the directory
		old := has[name]
		if e, ok := t.now[name]; ok && e.same(old) {
			at[old.ID] = name
			t.special.note(name, e)
			continue
		}
		step := Step{Do: Remove, Name: name}
		if old.ID != 0 && alive[old.ID] && !parked[old.ID] {
			step.Do = Park
			step.Entry.ID = old.ID
			parked[old.ID] = true
		}
		if err := t.change(step); err != nil {
			return err
		}
		delete(has, name)
	}
	return nil
}

// createNames creates the names that the target lacks, from a file in at or parked if it can, and resizes the files.
func (t *treeSync) createNames(at map[uint64]string, parked map[uint64]bool) error {
	has := t.source.target.Entries
	for _, name := range slices.Sorted(maps.Keys(t.now)) {
		e := t.now[name]
		if _, ok := has[name]; !ok && name != "." {
			step := t.special.Create(name, e)
			from := at[e.ID]
			switch {
			case e.ID == 0:
			case from != "":
				step.Do, step.From = Hardlink, from
			case parked[e.ID]:
				step.Do = Unpark
				parked[e.ID] = false
			default:
				t.source.files[e.ID].resized(0)
			}
			if err := t.change(step); err != nil {
				return err
			}
		}
		at[e.ID] = name
		if e.ID == 0 {
			continue
		}
		if err := t.source.files[e.ID].resize(name, t.send); err != nil {
			return err
		}
	}
	return nil
}

// change sends a step that adds or removes a directory entry, and remembers that this changes the mtime of the directory.
func (t *treeSync) change(step Step) error {
	t.touched[path.Dir(step.Name)] = true
	return t.send(step)
}

// syncAttributes sends the owner, mode, mtime and extended attributes of each name for which those of the target may differ.
func (t *treeSync) syncAttributes() error {
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(t.now))) {
		e := t.now[name]
		if e == t.source.target.Entries[name] && !t.touched[name] && (e.ID == 0 || !t.source.files[e.ID].written) {
			continue
		}
		if err := t.send(Step{Do: SetAttributes, Name: name, Entry: e}); err != nil {
			return err
		}
	}
	return nil
}
