package dirsync

import (
	"cmp"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/internal/watch"
)

// scanner updates an index from the file system. The index is a consistent tree even after an error.
type scanner struct {
	*index
	quiescent bool // nobody writes to the tree, so a name that vanishes is an error
}

// walk rescans the whole tree.
func (s scanner) walk(root *os.Root) error {
	top, err := openTop(root)
	if err != nil {
		return err
	}
	defer top.close()

	s.device = top.rootDevice
	s.missed = nil
	s.top, err = s.visit(top, nil, ".", s.top, wholeSubtree)
	return err
}

// scanDepth selects how much of a known directory is rescanned.
type scanDepth uint8

const (
	nameOnly scanDepth = iota
	wholeSubtree
)

// visit updates the index for the entry base of dir. old is the entry's node from the last scan, or nil. It returns the
// node that the parent should now hold, even after an error. A nil node means that the entry is left out.
func (s scanner) visit(dir *directory, parent *node, base string, old *node, depth scanDepth) (*node, error) {
	st, err := dir.stat(base)
	if err != nil {
		return old, err
	}
	if st.omitted() {
		s.unlink(old)
		return nil, nil
	}

	file := s.inodeFor(st, old)
	if err := s.refresh(dir, base, file, st); err != nil {
		return old, err
	}

	if old == nil || old.inode != file {
		// The name is new or refers to another file, so everything below it has to be scanned.
		s.unlink(old)
		added := s.link(parent, base, file)
		return added, s.descend(dir, added, st)
	}
	if depth == wholeSubtree {
		return old, s.descend(dir, old, st)
	}
	return old, nil
}

// inodeFor returns the known inode that st describes, or a new one. old is the name's previous node, or nil.
func (s scanner) inodeFor(st fileStat, old *node) *inode {
	wasMountPoint := old != nil && old.inode.isMountPoint()
	if st.mount && wasMountPoint {
		return old.inode // a mount point has no ID to look up
	}
	if file := s.inodes[st.Mode.Type()][st.id]; file != nil {
		return file
	}
	return newInode(st.id)
}

// descend rescans the contents of a name in dir, if the name is a directory and not a mount point.
func (s scanner) descend(dir *directory, dirEntry *node, st fileStat) error {
	if !st.canDescend() {
		return nil
	}

	subdir, err := dir.enter(dirEntry.base, st.id)
	if err != nil {
		return err
	}
	defer subdir.close()
	return s.scanChildren(subdir, dirEntry)
}

// refresh updates the indexed metadata of a file from st. If the file has changed, it is marked to be read again.
func (s scanner) refresh(dir *directory, base string, file *inode, st fileStat) error {
	// Compare more than the ctime: a write sets the ctime when it begins, so the size can still grow later.
	isNew := file.ctimeSeen == 0
	changed := isNew || !file.matches(st)
	mayHaveChanged := changed || file.racy // racy: last scanned so soon after a write that the ctime may hide another
	if !mayHaveChanged {
		return nil
	}

	racy := file.isRacy(st.ctime, time.Now())
	entry, err := dir.entry(base, st)
	if err != nil {
		return err
	}
	s.updateInode(file, entry, min(st.allocated, st.Size))
	file.racy = racy

	if changed {
		file.ctime = st.ctime
		file.ctimeSeen = uptime()
		file.trust = unread
	}
	return nil
}

// scanChildren rescans all entries of a directory, recursively.
// It merges the sorted listing of dir with the sorted children that parent had in the last scan.
func (s scanner) scanChildren(dir *directory, parent *node) error {
	names, err := dir.list()
	if err != nil {
		return err
	}

	unvisited := *parent.entries
	children := make([]*node, 0, len(names))
	for _, base := range slices.Compact(names) { // a name that is being renamed can be listed twice
		var old *node
		old, unvisited = s.advanceTo(base, unvisited)

		child, err := s.scanChild(dir, parent, base, old)
		if child != nil {
			children = append(children, child)
		}
		if err != nil {
			// Keep the unvisited children, so that the index stays consistent.
			*parent.entries = append(children, unvisited...)
			return err
		}
	}

	for _, removed := range unvisited {
		s.unlink(removed)
	}
	*parent.entries = children
	return nil
}

// advanceTo looks for base among sorted nodes, and unlinks the nodes before it, which no longer exist.
// It returns the matching node or nil, and the nodes that sort after base.
func (s scanner) advanceTo(base string, nodes []*node) (match *node, rest []*node) {
	for i, old := range nodes {
		if old.base == base {
			return old, nodes[i+1:]
		}
		if old.base > base {
			return nil, nodes[i:]
		}
		s.unlink(old)
	}
	return nil, nil
}

// scanChild rescans a name and its subtree. If a running program moves the name meanwhile, it is recorded as missed.
func (s scanner) scanChild(dir *directory, parent *node, base string, old *node) (*node, error) {
	child, err := s.visit(dir, parent, base, old, wholeSubtree)
	if isExpectedChange(err, s.quiescent) {
		s.unlink(child)
		s.missed = append(s.missed, node{parent: parent, base: base})
		return nil, nil
	}
	return child, err
}

// rescanReported rescans only the names that a fanotify report lists. The report must have begun before the last walk did. It fails with
// errMoved if the tree has changed in a way that the report does not explain.
func (s scanner) rescanReported(root *os.Root, report *watch.Report) error {
	top, err := openTop(root)
	if err != nil {
		return err
	}
	defer top.close()

	s.top, err = s.visit(top, nil, ".", s.top, nameOnly)
	if err != nil {
		return err
	}

	pending := s.namesToRescan(report)
	for _, parent := range pending.sortedDirs(s.top) {
		if parent.inode == nil { // the directory was removed with an ancestor, which was handled first
			continue
		}
		if err := s.rescan(top, parent, pending[parent]); err != nil {
			return err
		}
	}
	return nil
}

// rescanSet holds the base names that have to be rescanned, grouped by directory.
type rescanSet map[*node]map[string]scanDepth

func (r rescanSet) add(parent *node, base string, depth scanDepth) {
	if r[parent] == nil {
		r[parent] = map[string]scanDepth{}
	}
	r[parent][base] = depth
}

// sortedDirs returns the directories of the set sorted by path, so that ancestors come first.
func (r rescanSet) sortedDirs(root *node) []*node {
	sortKeys := map[*node]string{}
	for dir := range r {
		sortKeys[dir] = dir.path() + "/"
	}
	sortKeys[root] = "" // sorts before all other paths

	return slices.SortedFunc(maps.Keys(r), func(a, b *node) int {
		return cmp.Compare(sortKeys[a], sortKeys[b])
	})
}

// namesToRescan returns the directory entries that may have changed: those that the kernel has reported, and those that
// the last full scan skipped because they were being moved.
func (s scanner) namesToRescan(report *watch.Report) rescanSet {
	pending := rescanSet{}
	for file := range report.Files {
		s.addNamesOfInode(pending, idOf(s.device, file.Device, file.Inode))
	}

	// Rescan whole subtrees here, since the last walk may have missed a directory that was briefly moved away.
	for name := range report.Names {
		dirID := idOf(s.device, name.Dir.Device, name.Dir.Inode)
		dir := s.inodes[os.ModeDir][dirID]
		if dir == nil {
			continue
		}
		for parent := dir.firstLink; parent != nil; parent = parent.nextLink {
			pending.add(parent, name.Base, wholeSubtree)
		}
	}
	for _, name := range s.missed {
		pending.add(name.parent, name.base, wholeSubtree)
	}
	return pending
}

// addNamesOfInode adds all hard links of the inode with this ID to pending, whatever its file type is.
func (s scanner) addNamesOfInode(pending rescanSet, id uint64) {
	for _, inodesOfType := range s.inodes {
		file := inodesOfType[id]
		if file == nil {
			continue
		}

		for dirEntry := file.firstLink; dirEntry != nil; dirEntry = dirEntry.nextLink {
			if dirEntry != s.top { // the root is always rescanned
				pending.add(dirEntry.parent, dirEntry.base, nameOnly)
			}
		}
	}
}

// rescan rescans the given names of the directory parent.
func (s scanner) rescan(top *directory, parent *node, names map[string]scanDepth) error {
	dir, err := openNode(top, parent)
	if err != nil {
		return err
	}
	defer dir.close()

	for base, depth := range names {
		child, err := s.visit(dir, parent, base, parent.child(base), depth)
		wasRemoved := err != nil && !dir.mayContain(base)
		if wasRemoved {
			s.unlink(child)
			parent.setChild(base, nil)
			continue
		}

		// Update the parent even after an error, so that the index stays consistent.
		parent.setChild(base, child)
		if err != nil {
			return err
		}
	}
	return nil
}

// openNode opens the directory that n stands for, descending from top. The caller must close it.
func openNode(top *directory, n *node) (*directory, error) {
	if n.parent == nil {
		return top.enter(".", n.inode.id)
	}
	parent, err := openNode(top, n.parent)
	if err != nil {
		return nil, err
	}
	defer parent.close()
	return parent.enter(n.base, n.inode.id)
}
