package dirsync

import (
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"
)

// index is the in-memory picture of the source tree as of the last scan. It is updated in place, and holds each base name and each inode
// only once, since a tree can have millions.
type index struct {
	top     *node                             // the root; nil until the first scan
	device  uint64                            // the device of the root
	files   map[uint64]*inode                 // the regular files, by ID
	inodes  map[fs.FileMode]map[uint64]*inode // all inodes, by type and ID: a number can be reused for another type in a scan
	orphans []*inode                          // files that have lost their last name, and may get a new one in the same scan
	count   int                               // the number of names in the tree

	missed         []node          // parent and base of the names that the last walk skipped because they were moving
	entriesChanged bool            // an Entry was added, removed or changed since this flag was last cleared
	changes        map[string]bool // the paths of those entries, for Source.Changes; nil until its first call
}

// node is a directory entry in the index: one name of an inode.
type node struct {
	parent   *node // nil for the root
	base     string
	inode    *inode   // nil once the name has been removed
	nextLink *node    // the next hard link to the same inode
	entries  *[]*node // a directory's entries, sorted by base; nil for other types
}

// inode is what the index knows of a source file of any type, and of its counterpart in the target.
type inode struct {
	id        uint64 // 0 for a mount point
	firstLink *node
	mode      fs.FileMode
	uid, gid  uint32
	racy      bool  // it was scanned so soon after a change that a further change may have left the same ctime
	trust     trust // how far sums can be trusted to match the source file
	inStore   bool  // the target is a store, and has the file
	written   bool  // blocks of the file were sent in this round

	size         int64
	mtime, ctime int64         // in ns since 1970
	ctimeSeen    time.Duration // the uptime at which this ctime was first seen
	extra        *inodeExtra   // nil if all its fields would be zero

	targetSize int64 // the size of the file in the target
	sums       sums  // the block hashes of the file in the target
}

// inodeExtra holds the fields that few inodes need, to keep inode small.
type inodeExtra struct {
	holes          int64 // bytes of the size that are not allocated on the disk
	device         uint64
	link, extended string
}

func newIndex() index {
	files := map[uint64]*inode{}
	return index{files: files, inodes: map[fs.FileMode]map[uint64]*inode{0: files}}
}

func newInode(id uint64) *inode { return &inode{id: id, sums: noSums} }

// allocated returns how many bytes of the file are allocated on the disk.
func (f *inode) allocated() int64 {
	if f.extra == nil {
		return f.size
	}
	return f.size - f.extra.holes
}

// entry returns the metadata of the inode as an Entry.
func (f *inode) entry() Entry {
	entry := Entry{Mode: f.mode, UID: f.uid, GID: f.gid, Size: f.size, Modified: f.mtime}
	if f.mode.IsRegular() {
		entry.ID = f.id
	}
	if f.extra != nil {
		entry.Device = f.extra.device
		entry.Link = f.extra.link
		entry.Extended = f.extra.extended
	}
	return entry
}

func (f *inode) isMountPoint() bool { return f.id == 0 }

// matches reports whether st has the same times, size, mode and owner as the index has for the inode.
func (f *inode) matches(st fileStat) bool {
	sameTimes := f.ctime == st.ctime && f.mtime == st.Modified
	sameAccess := f.uid == st.UID && f.gid == st.GID && f.mode == st.Mode
	return sameTimes && sameAccess && f.size == st.Size
}

// path returns the path of the node, relative to the root of the tree.
func (n *node) path() string {
	if n.parent == nil {
		return "."
	}
	return path.Join(n.parent.path(), n.base)
}

// children returns the entries of a directory, sorted by base name.
func (n *node) children() []*node {
	if n.entries == nil {
		return nil
	}
	return *n.entries
}

// find returns the position of base among the children, or where it would be inserted, and whether it is there.
func (n *node) find(base string) (int, bool) {
	return slices.BinarySearchFunc(n.children(), base, func(child *node, base string) int {
		return strings.Compare(child.base, base)
	})
}

// child returns the entry of a directory with the given name, or nil.
func (n *node) child(base string) *node {
	i, found := n.find(base)
	if !found {
		return nil
	}
	return n.children()[i]
}

// setChild adds or replaces the entry of a directory with the given name. A nil child removes the entry.
func (n *node) setChild(base string, child *node) {
	children := n.children()
	i, found := n.find(base)
	if child == nil {
		if found {
			*n.entries = slices.Delete(children, i, i+1)
		}
		return
	}

	if found {
		children[i] = child
	} else {
		*n.entries = slices.Insert(children, i, child)
	}
}

// each calls do for n, whose path is name, and for everything below it.
func (n *node) each(name string, do func(name string, f *inode)) {
	do(name, n.inode)
	for _, child := range n.children() {
		child.each(path.Join(name, child.base), do)
	}
}

// lookup returns the inode at a path, or nil.
func (x *index) lookup(name string) *inode {
	current := x.top
	for base := range strings.SplitSeq(name, "/") {
		if base == "." {
			continue
		}
		current = current.child(base)
		if current == nil {
			return nil
		}
	}
	return current.inode
}

// markChanged records that the Entry of a node was added, removed or changed.
func (x *index) markChanged(n *node) {
	x.entriesChanged = true
	if x.changes != nil {
		x.changes[n.path()] = true
	}
}

// updateInode copies the metadata of an Entry into an inode. If it differs, all names of the inode are marked as changed.
func (x *index) updateInode(file *inode, entry Entry, allocated int64) {
	changed := file.entry() != entry

	file.mode = entry.Mode
	file.uid = entry.UID
	file.gid = entry.GID
	file.size = entry.Size
	file.mtime = entry.Modified
	file.extra = newInodeExtra(entry, allocated)

	if changed {
		for dirEntry := file.firstLink; dirEntry != nil; dirEntry = dirEntry.nextLink {
			x.markChanged(dirEntry)
		}
	}
}

// newInodeExtra returns the rarely used fields of an inode, or nil if all of them are zero.
func newInodeExtra(entry Entry, allocated int64) *inodeExtra {
	extra := inodeExtra{
		holes:    entry.Size - allocated,
		device:   entry.Device,
		link:     entry.Link,
		extended: entry.Extended,
	}
	if extra == (inodeExtra{}) {
		return nil
	}
	return new(extra) // &extra would allocate even when the result is nil
}

// link adds a name for an inode to the index. The caller must insert the result among the children of parent.
func (x *index) link(parent *node, base string, file *inode) *node {
	dirEntry := &node{parent: parent, base: base, inode: file}
	if file.mode.IsDir() {
		dirEntry.entries = new([]*node)
	}

	// Prepend the name to the inode's list of hard links.
	dirEntry.nextLink = file.firstLink
	file.firstLink = dirEntry

	if !file.isMountPoint() {
		fileType := file.mode.Type()
		if x.inodes[fileType] == nil {
			x.inodes[fileType] = map[uint64]*inode{}
		}
		x.inodes[fileType][file.id] = file
	}

	x.count++
	x.markChanged(dirEntry)
	return dirEntry
}

// unlink removes a name and everything below it from the index. The caller must remove it from its parent's children.
func (x *index) unlink(dirEntry *node) {
	if dirEntry == nil {
		return
	}
	for _, child := range dirEntry.children() {
		x.unlink(child)
	}

	file := dirEntry.inode
	file.removeName(dirEntry)
	if file.firstLink == nil {
		if file.mode.IsRegular() {
			// Keep the file for now, since this scan may find it under a new name.
			x.orphans = append(x.orphans, file)
		} else {
			delete(x.inodes[file.mode.Type()], file.id)
		}
	}

	dirEntry.inode = nil
	dirEntry.entries = nil
	x.count--
	x.markChanged(dirEntry)
}

// removeName removes a name from the inode's linked list of hard links. The name must be in the list.
func (f *inode) removeName(dirEntry *node) {
	if f.firstLink == dirEntry {
		f.firstLink = dirEntry.nextLink
		return
	}

	previous := f.firstLink
	for previous.nextLink != dirEntry {
		previous = previous.nextLink
	}
	previous.nextLink = dirEntry.nextLink
}
