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

	missed  []node          // parent and base of the names that the last walk skipped because they were moving
	differs bool            // an Entry was added, removed or changed since this flag was last cleared
	changes map[string]bool // the paths of those entries, for Source.Changes; nil until its first call
}

// node is a directory entry in the index: one name of an inode.
type node struct {
	parent  *node // nil for the root
	base    string
	inode   *inode   // nil once the name has been removed
	next    *node    // the next hard link to the same inode
	entries *[]*node // a directory's entries, sorted by base; nil for other types
}

// inode is what the index knows of a source file of any type, and of its counterpart in the target.
type inode struct {
	id       uint64 // 0 for a mount point
	names    *node
	mode     fs.FileMode
	uid, gid uint32
	racy     bool  // it was scanned so soon after a change that a further change may have left the same ctime
	trust    trust // how far sums can be trusted to match the source file
	stored   bool  // the target is a store, and has the file
	written  bool  // blocks of the file were sent in this round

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

func (f *inode) entry() Entry {
	e := Entry{Mode: f.mode, UID: f.uid, GID: f.gid, Size: f.size, Modified: f.mtime}
	if f.mode.IsRegular() {
		e.ID = f.id
	}
	if f.extra != nil {
		e.Device = f.extra.device
		e.Link = f.extra.link
		e.Extended = f.extra.extended
	}
	return e
}

// matches reports whether st has the same times, size, mode and owner as the index has for the inode.
func (f *inode) matches(st fileStat) bool {
	sameTimes := f.ctime == st.ctime && f.mtime == st.Modified
	sameOwner := f.uid == st.UID && f.gid == st.GID
	return sameTimes && sameOwner && f.size == st.Size && f.mode == st.Mode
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
	return slices.BinarySearchFunc(n.children(), base, func(n *node, base string) int { return strings.Compare(n.base, base) })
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
	n := x.top
	for base := range strings.SplitSeq(name, "/") {
		if i, ok := n.find(base); ok {
			n = n.children()[i]
		} else if base != "." {
			return nil
		}
	}
	return n.inode
}

// touch records that the Entry of a node was added, removed or changed.
func (x *index) touch(n *node) {
	x.differs = true
	if x.changes != nil {
		x.changes[n.path()] = true
	}
}

// set updates an inode from an Entry and its allocated bytes, and touches all its names if the Entry differs.
func (x *index) set(f *inode, e Entry, room int64) {
	same := f.entry() == e
	f.mode = e.Mode
	f.uid = e.UID
	f.gid = e.GID
	f.size = e.Size
	f.mtime = e.Modified
	f.extra = nil
	if r := (inodeExtra{e.Size - room, e.Device, e.Link, e.Extended}); r != (inodeExtra{}) {
		f.extra = new(r)
	}
	if same {
		return
	}
	for n := f.names; n != nil; n = n.next {
		x.touch(n)
	}
}

// link returns a new node for the inode f. The caller must insert it among the children of parent.
func (x *index) link(parent *node, base string, f *inode) *node {
	n := &node{parent: parent, base: base, inode: f, next: f.names}
	f.names = n
	if f.id != 0 {
		if x.inodes[f.mode.Type()] == nil {
			x.inodes[f.mode.Type()] = map[uint64]*inode{}
		}
		x.inodes[f.mode.Type()][f.id] = f
	}
	if f.mode.IsDir() {
		n.entries = new([]*node)
	}
	x.count++
	x.touch(n)
	return n
}

// unlink removes n and everything below it from the index. The caller must remove n from its parent's children. n may be nil.
func (x *index) unlink(n *node) {
	if n == nil {
		return
	}
	for _, child := range n.children() {
		x.unlink(child)
	}
	f := n.inode
	at := &f.names
	for *at != n {
		at = &(*at).next
	}
	*at = n.next
	if f.names == nil && f.mode.IsRegular() {
		x.orphans = append(x.orphans, f)
	} else if f.names == nil {
		delete(x.inodes[f.mode.Type()], f.id)
	}
	n.inode, n.entries = nil, nil
	x.count--
	x.touch(n)
}
