package dirsync

import (
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"
)

// index is what a tree had when it was last looked at. It is changed in place, and keeps each base name and each inode once, since
// a tree can have millions.
type index struct {
	top     *node                             // nil until the first look
	device  uint64                            // of top
	files   map[uint64]*inode                 // the regular ones, by ID
	inodes  map[fs.FileMode]map[uint64]*inode // all, by type and ID: a walk can meet a number again as another type
	orphans []*inode                          // files that have lost their last name, and may get one again in the same look
	count   int                               // of names

	missed  []node          // the parents and bases of names that the last walk has left out, since they moved
	differs bool            // an Entry has come, gone or changed since this was last set to false
	changes map[string]bool // the names of these; nil if nobody asks
}

// node is a name.
type node struct {
	parent  *node // nil for the root
	base    string
	inode   *inode   // nil once the name has gone
	next    *node    // another name of the inode
	entries *[]*node // of a directory, sorted by base; nil for other types
}

// inode is what is known of a file of any type, and of its copy.
type inode struct {
	id       uint64 // 0 for a mount point
	names    *node
	mode     fs.FileMode
	uid, gid uint32
	racy     bool  // it had just changed when it was looked at, so that a further change may have left the same ctime
	trust    trust // in sums
	stored   bool  // the store has the file
	written  bool  // in this round

	size         int64
	mtime, ctime int64         // mtime and ctime
	ctimeSeen    time.Duration // when that ctime was first seen, see uptime
	extra        *inodeExtra   // nil if all of it is zero

	targetSize int64 // the size of the copy
	sums       sums  // of the copy
}

// inodeExtra has what few inodes need.
type inodeExtra struct {
	holes          int64 // bytes of the size that take no room on the disk
	device         uint64
	link, extended string
}

func newIndex() index {
	files := map[uint64]*inode{}
	return index{files: files, inodes: map[fs.FileMode]map[uint64]*inode{0: files}}
}

func newInode(id uint64) *inode { return &inode{id: id, sums: noSums} }

// allocated returns how many bytes of a file are on the disk.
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
		e.Device, e.Link, e.Extended = f.extra.device, f.extra.link, f.extra.extended
	}
	return e
}

// matches reports whether a status says nothing new.
func (f *inode) matches(st fileStat) bool {
	return f.ctime == st.ctime && f.mtime == st.Modified && f.size == st.Size && f.mode == st.Mode && f.uid == st.UID && f.gid == st.GID
}

// path returns the name in the tree.
func (n *node) path() string {
	if n.parent == nil {
		return "."
	}
	return path.Join(n.parent.path(), n.base)
}

// children returns the names in a directory, sorted.
func (n *node) children() []*node {
	if n.entries == nil {
		return nil
	}
	return *n.entries
}

// find returns where a base name is in a directory, or would be.
func (n *node) find(base string) (int, bool) {
	return slices.BinarySearchFunc(n.children(), base, func(n *node, base string) int { return strings.Compare(n.base, base) })
}

// each calls do with n, which has that name, and with all below it.
func (n *node) each(name string, do func(name string, f *inode)) {
	do(name, n.inode)
	for _, child := range n.children() {
		child.each(path.Join(name, child.base), do)
	}
}

// lookup returns the inode that has a name, or nil.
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

// touch notes that the Entry of a name has come, gone or changed.
func (x *index) touch(n *node) {
	if x.differs = true; x.changes != nil {
		x.changes[n.path()] = true
	}
}

// set gives an inode an Entry, and the room that it takes.
func (x *index) set(f *inode, e Entry, room int64) {
	same := f.entry() == e
	f.mode, f.uid, f.gid, f.size, f.mtime, f.extra = e.Mode, e.UID, e.GID, e.Size, e.Modified, nil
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

// link returns a new name of an inode, which the caller has to put into parent.
func (x *index) link(parent *node, base string, f *inode) *node {
	n := &node{parent: parent, base: base, inode: f, next: f.names}
	if f.names = n; f.id != 0 {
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

// unlink forgets a name and all below it. The caller has to take it out of its parent. N may be nil.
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
	if *at = n.next; f.names == nil && f.mode.IsRegular() {
		x.orphans = append(x.orphans, f)
	} else if f.names == nil {
		delete(x.inodes[f.mode.Type()], f.id)
	}
	n.inode, n.entries = nil, nil
	x.count--
	x.touch(n)
}
