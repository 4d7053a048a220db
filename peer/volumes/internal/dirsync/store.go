package dirsync

import (
	"os"
	"slices"
	"strconv"
)

// store is the extra state of a [Source] whose target is a store, see [NewStoreSource].
type store struct {
	pendingRemovals []uint64         // the IDs of files that the store still has and the source has lost
	entries         map[string]Entry // the store's entries as given to Source.Match; nil after the first round
	ids             *IDMap
}

// NewStoreSource returns a Source for the tree at root whose target is a store: a flat directory that has each regular file once, named
// by its ID. Paths and attributes are not sent as steps; the caller gets them from [Source.Names]. So the only operations are Create,
// Remove, Resize and Write.
//
// After [Source.Round] has failed, the next round can continue, provided that no step that was passed to send got lost.
func NewStoreSource(root *os.Root, has State) *Source {
	s := NewSource(root, has)
	s.store = &store{ids: &IDMap{}}
	return s
}

// storeName returns the name under which a store keeps the file with this ID.
func storeName(id uint64) string { return strconv.FormatUint(id, 10) }

// Match makes the first round pair the store's files with those of the source by path, size and mtime instead of by ID. names are the
// store's entries, with its own IDs. Match must be called before the first round, which fills in the returned map before it sends a step.
// The caller must pass all steps and entries for this store through that map, also after a [Source.Merge].
func (s *Source) Match(names map[string]Entry) *IDMap {
	s.store.entries = names
	return s.store.ids
}

// importStoreState runs in the first round to a target that names its files by ID. It pairs the target's existing files
// with source files, so that their data is reused, and queues the rest for removal.
func (s *Source) importStoreState() {
	// Assign through the pointer, which Source.Match has already handed to its caller.
	*s.store.ids = newIDMap(s.matchFiles(s.store.entries))
	toSourceID := s.store.ids.inverse()

	for name, entry := range s.target.Entries {
		storeID, err := strconv.ParseUint(name, 10, 64)
		if err != nil {
			continue // the entry "." of the store itself
		}

		sourceID := toSourceID.translate(storeID)
		file := s.files[sourceID]
		s.importFile(file, entry)
		if file != nil {
			file.inStore = true
		} else {
			s.store.pendingRemovals = append(s.store.pendingRemovals, sourceID)
		}
	}
	slices.Sort(s.store.pendingRemovals)

	// The initial state is no longer needed.
	s.target = State{}
	s.store.entries = nil
}

// syncStore brings a store (a target that names its files by ID) up to date. It sends removals first, then new files and
// sizes, and then the changed blocks of the stale files.
func (s *Source) syncStore(fileReader *reader, stale []*inode) error {
	if err := s.store.sendRemovals(fileReader.send); err != nil {
		return err
	}

	for _, file := range stale {
		name := storeName(file.id)
		if !file.inStore {
			file.inStore = true
			if err := fileReader.send(Step{Do: Create, Name: name}); err != nil {
				return err
			}
		}
		if err := file.resize(name, fileReader.send); err != nil {
			return err
		}
	}
	return fileReader.read(stale)
}

// sendRemovals sends the pending removals. After an error, those that were not passed to send stay pending.
func (s *store) sendRemovals(send func(Step) error) error {
	for len(s.pendingRemovals) > 0 {
		id := s.pendingRemovals[0]
		s.pendingRemovals = s.pendingRemovals[1:]
		if err := send(Step{Do: Remove, Name: storeName(id)}); err != nil {
			return err
		}
	}
	s.pendingRemovals = nil
	return nil
}

// Merge makes s sync to the targets of other too, so that the tree is read only once. All targets must be stores, see
// [NewStoreSource]. Both sources must just have synced the same tree, and other is unusable afterwards.
//
// Merge gives all targets the same files and sizes. sendOwn sends to the targets of s, and sendOther to those of other.
// The next round sends the blocks that still differ.
func (s *Source) Merge(other *Source, sendOwn, sendOther func(Step) error) error {
	// Remove the files that only the other stores have.
	for id := range other.files {
		if s.files[id] != nil {
			continue
		}
		if err := sendOther(Step{Do: Remove, Name: storeName(id)}); err != nil {
			return err
		}
	}

	for id, file := range s.files {
		otherFile := other.files[id]
		if otherFile == nil {
			otherFile = newInode(id)
			if err := sendOther(Step{Do: Create, Name: storeName(id)}); err != nil {
				return err
			}
		}
		if err := file.merge(otherFile, sendOwn, sendOther); err != nil {
			return err
		}
	}
	return nil
}

// merge reconciles the versions of a file on two sets of targets, for [Source.Merge]. It truncates the longer version, and
// makes the next round send the blocks that differ.
func (f *inode) merge(other *inode, sendOwn, sendOther func(Step) error) error {
	if f.targetSize != other.targetSize {
		var err error
		if f.targetSize > other.targetSize {
			err = f.truncateInStore(other.targetSize, sendOwn)
		} else {
			err = other.truncateInStore(f.targetSize, sendOther)
		}
		if err != nil {
			return err
		}
		// The sizes differed, so the source file must be read again.
		f.trust = unread
	}

	f.invalidateDifferences(other)
	return nil
}

// truncateInStore sends the step that truncates the file in a store, and records the new size.
func (f *inode) truncateInStore(size int64, send func(Step) error) error {
	if err := send(Step{Do: Resize, Name: storeName(f.id), Entry: Entry{Size: size}}); err != nil {
		return err
	}
	f.setTargetSize(size)
	return nil
}

// invalidateDifferences makes the next round resend the blocks in which two targets' versions of a file differ. Both
// versions must have the same size.
func (f *inode) invalidateDifferences(other *inode) {
	blockCount := blocksIn(f.targetSize)
	chunks := append(f.sums.chunks(), other.sums.chunks()...) // all other chunks are zeros in both files

	for _, chunk := range chunks {
		first := chunk * blocksPerChunk
		end := min(first+blocksPerChunk, blockCount)
		for block := first; block < end; block++ {
			if f.sums.ofBlock(block) != other.sums.ofBlock(block) {
				f.sums.invalidate(block, f.targetSize)
				f.trust = unread
			}
		}
	}
}
