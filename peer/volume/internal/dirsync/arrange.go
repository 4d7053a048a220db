package dirsync

import (
	"maps"
	"path"
	"slices"
)

// arrangement gives the copy the names of the original, and their attributes.
type arrangement struct {
	source  *Source
	now     map[string]Entry
	send    func(Step) error
	touched map[string]bool // directories of the copy whose times have changed by what was done in them
}

// fillTree sends the steps of a round to a copy that is a tree.
func (s *Source) fillTree(in *reader, stale []*inode) error {
	a := arrangement{source: s, now: s.Names(), send: in.send}
	if err := a.names(); err != nil {
		return err
	}
	if err := in.read(stale); err != nil {
		return err
	}
	err := a.attributes()
	for _, f := range stale {
		f.written = false
	}
	s.has.Entries = a.now
	return err
}

// adoptTree is adopt for a copy that is a tree. Its files have other IDs: one counts as the file that has its name here.
func (s *Source) adoptTree() {
	const foreign = 1 << 63 // no inode has such a number
	ids, taken := map[uint64]uint64{}, map[uint64]bool{}
	for _, name := range slices.Sorted(maps.Keys(s.has.Entries)) {
		old := s.has.Entries[name]
		if old.ID == 0 {
			continue
		}
		id, known := ids[old.ID]
		if f := s.lookup(name); !known && f != nil && f.mode.IsRegular() && !taken[f.id] {
			id, taken[f.id] = f.id, true
			s.inherit(f, old)
		} else if !known {
			id = old.ID | foreign
			s.inherit(nil, old)
		}
		ids[old.ID], old.ID = id, id
		s.has.Entries[name] = old
	}
	s.has = State{Entries: s.has.Entries}
}

// names sends the steps that give the copy all names, and its files their sizes.
func (a *arrangement) names() error {
	has, at, parked := a.source.has.Entries, map[uint64]string{}, map[uint64]bool{}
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
			step := Step{Do: Make, Name: name, Entry: e}
			switch from := at[e.ID]; {
			case e.ID == 0:
			case from != "":
				step.Do, step.From = Hard, from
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
			if err := a.send(Step{Do: Forget, Entry: Entry{ID: id}}); err != nil {
				return err
			}
		}
	}
	return nil
}

// change sends a step that changes a directory.
func (a *arrangement) change(step Step) error {
	a.touched[path.Dir(step.Name)] = true
	return a.send(step)
}

// attributes sends the attributes of all names of which the copy has others.
func (a *arrangement) attributes() error {
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(a.now))) {
		e := a.now[name]
		if e == a.source.has.Entries[name] && !a.touched[name] && (e.ID == 0 || !a.source.files[e.ID].written) {
			continue
		}
		if err := a.send(Step{Do: Set, Name: name, Entry: e}); err != nil {
			return err
		}
	}
	return nil
}
