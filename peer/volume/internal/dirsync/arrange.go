package dirsync

import (
	"maps"
	"path"
	"slices"
)

// treeSync gives the copy the names of the original, and their attributes.
type treeSync struct {
	source  *Source
	now     map[string]Entry
	send    func(Step) error
	touched map[string]bool // directories of the copy whose times have changed by what was done in them
}

// syncTree sends the steps of a round to a copy that is a tree.
func (s *Source) syncTree(in *reader, stale []*inode) error {
	a := treeSync{source: s, now: s.Names(), send: in.send}
	if err := a.syncNames(); err != nil {
		return err
	}
	if err := in.read(stale); err != nil {
		return err
	}
	err := a.syncAttributes()
	for _, f := range stale {
		f.written = false
	}
	s.target.Entries = a.now
	return err
}

// importTreeState is adopt for a copy that is a tree. Its files have other IDs: one counts as the file that has its name here.
func (s *Source) importTreeState() {
	const foreign = 1 << 63 // no inode has such a number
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

// syncNames sends the steps that give the copy all names, and its files their sizes.
func (a *treeSync) syncNames() error {
	has, at, parked := a.source.target.Entries, map[uint64]string{}, map[uint64]bool{}
	a.touched = map[string]bool{}
	alive := map[uint64]bool{}
	for _, e := range a.now {
		alive[e.ID] = true
	}
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(has))) { // what is in a directory comes before it
		old := has[name]
		if e, ok := a.now[name]; ok && e.same(old) {
			at[old.ID] = name
			continue
		}
		step := Step{Do: Remove, Name: name}
		if old.ID != 0 && alive[old.ID] && !parked[old.ID] {
			step.Do, step.Entry.ID, parked[old.ID] = Park, old.ID, true
		}
		if err := a.change(step); err != nil {
			return err
		}
		delete(has, name)
	}
	for _, name := range slices.Sorted(maps.Keys(a.now)) {
		e := a.now[name]
		if _, ok := has[name]; !ok && name != "." {
			step := Step{Do: Create, Name: name, Entry: e}
			switch from := at[e.ID]; {
			case e.ID == 0:
			case from != "":
				step.Do, step.From = Hardlink, from
			case parked[e.ID]:
				step.Do, parked[e.ID] = Unpark, false
			default:
				a.source.files[e.ID].resized(0)
			}
			if err := a.change(step); err != nil {
				return err
			}
		}
		if at[e.ID] = name; e.ID == 0 {
			continue
		}
		if err := a.source.files[e.ID].resize(name, a.send); err != nil {
			return err
		}
	}
	for _, id := range slices.Sorted(maps.Keys(parked)) {
		if parked[id] {
			if err := a.send(Step{Do: DropParked, Entry: Entry{ID: id}}); err != nil {
				return err
			}
		}
	}
	return nil
}

// change sends a step that changes a directory.
func (a *treeSync) change(step Step) error {
	a.touched[path.Dir(step.Name)] = true
	return a.send(step)
}

// syncAttributes sends the attributes of all names of which the copy has others.
func (a *treeSync) syncAttributes() error {
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(a.now))) {
		e := a.now[name]
		if e == a.source.target.Entries[name] && !a.touched[name] && (e.ID == 0 || !a.source.files[e.ID].written) {
			continue
		}
		if err := a.send(Step{Do: SetAttributes, Name: name, Entry: e}); err != nil {
			return err
		}
	}
	return nil
}
