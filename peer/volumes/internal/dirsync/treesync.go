package dirsync

import (
	"maps"
	"path"
	"slices"
)

// treeSync computes the steps that give a target directory the same names and attributes as the source, for one round.
type treeSync struct {
	source        *Source
	sourceEntries map[string]Entry
	send          func(Step) error
	special       SpecialLinks
	touchedDirs   map[string]bool   // directories of the target whose mtime was changed by steps inside them
	targetNames   map[uint64]string // for each file ID, a name that the file has in the target
	parked        map[uint64]bool   // the IDs of the files that are parked in the target
}

// syncTree brings a target that is a plain directory tree up to date. It sends paths and sizes first, then the changed
// blocks of the stale files, and attributes last.
func (s *Source) syncTree(fileReader *reader, stale []*inode) error {
	tree := treeSync{
		source:        s,
		sourceEntries: s.Names(),
		send:          fileReader.send,
		special:       SpecialLinks{},
		touchedDirs:   map[string]bool{},
		targetNames:   map[uint64]string{},
		parked:        map[uint64]bool{},
	}
	if err := tree.syncNames(); err != nil {
		return err
	}
	if err := fileReader.read(stale); err != nil {
		return err
	}
	err := tree.syncAttributes()

	// Prepare for the next round.
	for _, file := range stale {
		file.written = false
	}
	s.target.Entries = tree.sourceEntries
	return err
}

// importTreeState records the files that a plain target tree already has, and gives its entries the source's file IDs.
// The two trees have different inode numbers, so files are matched by path.
func (s *Source) importTreeState() {
	entries := s.target.Entries
	sourceIDs := map[uint64]uint64{} // by target ID
	matched := map[uint64]bool{}     // by source ID

	for _, name := range slices.Sorted(maps.Keys(entries)) {
		entry := entries[name]
		if !entry.isFile() {
			continue
		}

		// A file with several hard links is imported only once.
		if _, imported := sourceIDs[entry.ID]; !imported {
			sourceIDs[entry.ID] = s.importByPath(name, entry, matched)
		}
		entry.ID = sourceIDs[entry.ID]
		entries[name] = entry
	}

	s.target = State{Entries: entries} // the hashes are now in the index
}

// importByPath pairs a target file with the source file at the same path, and returns the source file's ID.
// If there is no such file, or it is already in matched, it returns an ID that no source file has.
func (s *Source) importByPath(name string, target Entry, matched map[uint64]bool) uint64 {
	file := s.lookup(name)
	isRegular := file != nil && file.mode.IsRegular()
	if isRegular && !matched[file.id] {
		matched[file.id] = true
		s.importFile(file, target)
		return file.id
	}

	const unmatchedBit = 1 << 63 // no inode number has this bit
	s.importFile(nil, target)    // only counts the bytes that the target already has
	return target.ID | unmatchedBit
}

// syncNames gives the target the same paths and file sizes as the source. A file that was renamed is parked outside the
// tree until its new path is created.
func (t *treeSync) syncNames() error {
	if err := t.removeNames(); err != nil {
		return err
	}
	if err := t.createNames(); err != nil {
		return err
	}

	// Drop the parked files that no new name has needed.
	for _, id := range slices.Sorted(maps.Keys(t.parked)) {
		if err := t.send(Step{Do: DropParked, Entry: Entry{ID: id}}); err != nil {
			return err
		}
	}
	return nil
}

// removeNames removes the names of the target that the source lacks, or uses for something else.
func (t *treeSync) removeNames() error {
	sourceFiles := map[uint64]bool{}
	for _, entry := range t.sourceEntries {
		if entry.isFile() {
			sourceFiles[entry.ID] = true
		}
	}

	targetEntries := t.source.target.Entries
	for _, name := range childrenFirst(targetEntries) {
		old := targetEntries[name]
		current, ok := t.sourceEntries[name]
		if ok && current.isSameObject(old) {
			// The name is kept, so new hard links can point to it.
			t.targetNames[old.ID] = name
			t.special.record(name, current)
			continue
		}

		step := Step{Do: Remove, Name: name}
		if sourceFiles[old.ID] && !t.parked[old.ID] {
			// The source has the file under another name. Park it instead, so that it need not be sent again.
			step = Step{Do: Park, Name: name, Entry: Entry{ID: old.ID}}
			t.parked[old.ID] = true
		}
		if err := t.sendNameChange(step); err != nil {
			return err
		}
		delete(targetEntries, name)
	}
	return nil
}

// childrenFirst returns the paths in reverse order, so that the entries of a directory come before the directory.
func childrenFirst(entries map[string]Entry) []string {
	names := slices.Sorted(maps.Keys(entries))
	slices.Reverse(names)
	return names
}

// createNames creates the names that the target lacks, and gives all regular files the right size.
func (t *treeSync) createNames() error {
	for _, name := range slices.Sorted(maps.Keys(t.sourceEntries)) {
		entry := t.sourceEntries[name]
		_, inTarget := t.source.target.Entries[name]
		if !inTarget && name != "." {
			if err := t.createName(name, entry); err != nil {
				return err
			}
		}
		if !entry.isFile() {
			continue
		}

		t.targetNames[entry.ID] = name
		file := t.source.files[entry.ID]
		if err := file.resize(name, t.send); err != nil {
			return err
		}
	}
	return nil
}

// createName creates one name in the target. It reuses a file that the target already has, if possible.
func (t *treeSync) createName(name string, entry Entry) error {
	if !entry.isFile() {
		return t.sendNameChange(t.special.Create(name, entry))
	}
	if existing := t.targetNames[entry.ID]; existing != "" {
		return t.sendNameChange(Step{Do: Hardlink, Name: name, From: existing, Entry: entry})
	}
	if t.parked[entry.ID] {
		delete(t.parked, entry.ID)
		return t.sendNameChange(Step{Do: Unpark, Name: name, Entry: entry})
	}

	t.source.files[entry.ID].setTargetSize(0) // a new file is empty
	return t.sendNameChange(Step{Do: Create, Name: name, Entry: entry})
}

// sendNameChange sends a step that adds or removes a directory entry, and remembers that this changes the mtime of the directory.
func (t *treeSync) sendNameChange(step Step) error {
	t.touchedDirs[path.Dir(step.Name)] = true
	return t.send(step)
}

// syncAttributes sends the owner, mode, mtime and extended attributes of each path where the target may be out of date.
func (t *treeSync) syncAttributes() error {
	for _, name := range childrenFirst(t.sourceEntries) {
		entry := t.sourceEntries[name]
		if !t.attributesMayDiffer(name, entry) {
			continue
		}
		if err := t.send(Step{Do: SetAttributes, Name: name, Entry: entry}); err != nil {
			return err
		}
	}
	return nil
}

// attributesMayDiffer reports whether a source entry has changed, or this round has changed its mtime in the target.
func (t *treeSync) attributesMayDiffer(name string, entry Entry) bool {
	if entry != t.source.target.Entries[name] {
		return true
	}
	if t.touchedDirs[name] {
		return true
	}
	return entry.isFile() && t.source.files[entry.ID].written
}
