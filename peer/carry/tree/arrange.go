package tree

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

// adopt takes over what the copy had before the first round. Its files have other IDs: one counts as the file that has
// its name here.
func (s *Source) adopt(now map[string]Entry) {
	const foreign = 1 << 63 // no inode has such a number
	ids, taken := map[uint64]uint64{}, map[uint64]bool{}
	for _, name := range slices.Sorted(maps.Keys(s.has.Entries)) {
		old := s.has.Entries[name]
		if old.ID == 0 {
			continue
		}
		id, known := ids[old.ID]
		if here := now[name].ID; !known && here != 0 && !taken[here] {
			id, taken[here] = here, true
			s.inodes[id].sums, s.inodes[id].size = s.has.Sums[old.ID], old.Size
		} else if !known {
			id = old.ID | foreign
		}
		ids[old.ID], old.ID = id, id
		s.has.Entries[name] = old
	}
	s.has.Sums = nil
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
				a.source.inodes[e.ID].size, a.source.inodes[e.ID].sums = 0, nil
			}
			if err := a.change(step); err != nil {
				return err
			}
		}
		at[e.ID] = name
		if err := a.resize(name, e); err != nil {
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

// resize gives the file at name its size. What it gains reads as zeros.
func (a *arrangement) resize(name string, e Entry) error {
	if e.ID == 0 {
		return nil
	}
	f, blocks := a.source.inodes[e.ID], int((e.Size+block-1)/block)
	cut := f.size > e.Size && e.Size%block != 0
	if f.size != e.Size {
		if err := a.send(Step{Do: Resize, Name: name, Entry: e}); err != nil {
			return err
		}
		f.size = e.Size
	}
	f.sums = f.sums[:min(blocks, len(f.sums))] // if the last block is longer now, it has another sum, too
	for len(f.sums) < blocks {
		f.sums = append(f.sums, zeroSum)
	}
	if cut {
		f.sums[blocks-1] = unknown // the old sum would still match if the file gets its old content back before it is read
	}
	return nil
}

// attributes sends the attributes of all names of which the copy has others.
func (a *arrangement) attributes() error {
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(a.now))) {
		e := a.now[name]
		if e == a.source.has.Entries[name] && !a.touched[name] && (e.ID == 0 || !a.source.inodes[e.ID].written) {
			continue
		}
		if err := a.send(Step{Do: Set, Name: name, Entry: e}); err != nil {
			return err
		}
	}
	return nil
}
