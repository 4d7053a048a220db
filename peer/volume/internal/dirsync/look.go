package dirsync

import (
	"cmp"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/volume/internal/watch"
)

// scanner brings an index up to date. The index is a tree also after an error.
type scanner struct {
	*index
	quiescent bool // nobody writes, so no name vanishes
}

// walk looks at all names.
func (l scanner) walk(root *os.Root) error {
	top, err := openTop(root)
	if err != nil {
		return err
	}
	defer top.close()
	l.device, l.missed = top.rootDevice, nil
	l.top, err = l.visit(top, nil, ".", l.top, true)
	return err
}

// visit looks at a name in a directory, and with deep also at all below it. It returns the node that the name has now in place of old,
// also after an error. Both may be nil.
func (l scanner) visit(dir *directory, parent *node, base string, old *node, deep bool) (*node, error) {
	st, err := dir.stat(base)
	if err != nil {
		return old, err
	}
	if st.omitted() {
		l.unlink(old)
		return nil, nil
	}
	f := l.inodes[st.Mode.Type()][st.id]
	if st.mount && old != nil && old.inode.id == 0 {
		f = old.inode
	} else if f == nil {
		f = newInode(st.id)
	}
	if err := l.refresh(dir, base, f, st); err != nil {
		return old, err
	}
	n := old
	if old == nil || old.inode != f {
		l.unlink(old)
		n, deep = l.link(parent, base, f), true
	}
	if !deep || !st.Mode.IsDir() || st.mount {
		return n, nil
	}
	below, err := dir.enter(base, st.id)
	if err != nil {
		return n, err
	}
	defer below.close()
	return n, l.list(below, n)
}

// refresh has an inode show a status.
func (l scanner) refresh(dir *directory, base string, f *inode, st fileStat) error {
	same := f.ctimeSeen != 0 && f.matches(st) // a write sets the ctime when it begins, so a file can grow after that
	if same && !f.racy {
		return nil
	}
	racy := f.isRacy(st.ctime, time.Now())
	e, err := dir.entry(base, st)
	if err != nil {
		return err
	}
	l.set(f, e, min(st.allocated, st.Size))
	if f.racy = racy; !same {
		f.ctime, f.ctimeSeen, f.trust = st.ctime, uptime(), unread
	}
	return nil
}

// list looks at all names in and below a directory.
func (l scanner) list(dir *directory, n *node) error {
	names, err := dir.list()
	if err != nil {
		return err
	}
	before, now := *n.entries, make([]*node, 0, len(names))
	defer func() { *n.entries = append(now, before...) }()
	for _, base := range slices.Compact(names) { // one that is renamed meanwhile can come twice
		var old *node
		for ; len(before) > 0 && before[0].base < base; before = before[1:] {
			l.unlink(before[0])
		}
		if len(before) > 0 && before[0].base == base {
			old, before = before[0], before[1:]
		}
		child, err := l.visit(dir, n, base, old, true)
		if err != nil && !l.quiescent && isMoved(err) {
			l.unlink(child)
			l.missed = append(l.missed, node{parent: n, base: base})
			continue
		}
		if child != nil {
			now = append(now, child)
		}
		if err != nil {
			return err
		}
	}
	for _, old := range before {
		l.unlink(old)
	}
	before = nil
	return nil
}

// rescanReported looks at the names that a report lists. The report must have begun before the last walk did. It fails with errMoved if the
// tree has changed in a way that the report does not explain.
func (l scanner) rescanReported(root *os.Root, r *watch.Report) error {
	top, err := openTop(root)
	if err != nil {
		return err
	}
	defer top.close()
	if l.top, err = l.visit(top, nil, ".", l.top, false); err != nil {
		return err
	}
	suspects := l.suspects(r)
	paths := map[*node]string{}
	for parent := range suspects {
		paths[parent] = parent.path() + "/"
	}
	paths[l.top] = ""
	for _, parent := range slices.SortedFunc(maps.Keys(suspects), func(a, b *node) int { return cmp.Compare(paths[a], paths[b]) }) {
		if parent.inode == nil { // it has gone with a directory above it, which came first
			continue
		}
		if err := l.rescan(top, parent, suspects[parent]); err != nil {
			return err
		}
	}
	return nil
}

// suspects returns the base names that a report lists, by their directories. They are true if all below them is in doubt, too: a
// directory that was away for a moment may have been missed by the walk.
func (l scanner) suspects(r *watch.Report) map[*node]map[string]bool {
	out := map[*node]map[string]bool{}
	add := func(parent *node, base string, deep bool) {
		if out[parent] == nil {
			out[parent] = map[string]bool{}
		}
		out[parent][base] = deep
	}
	for file := range r.Files {
		for _, inodes := range l.inodes {
			if f := inodes[idOf(l.device, file.Device, file.Inode)]; f != nil {
				for n := f.names; n != nil; n = n.next {
					if n != l.top {
						add(n.parent, n.base, false)
					}
				}
			}
		}
	}
	for name := range r.Names {
		if f := l.inodes[os.ModeDir][idOf(l.device, name.Dir.Device, name.Dir.Inode)]; f != nil {
			for n := f.names; n != nil; n = n.next {
				add(n, name.Base, true)
			}
		}
	}
	for _, n := range l.missed {
		add(n.parent, n.base, true)
	}
	return out
}

// rescan looks at some names in a directory.
func (l scanner) rescan(top *directory, parent *node, names map[string]bool) error {
	dir, err := openNode(top, parent)
	if err != nil {
		return err
	}
	defer dir.close()
	for base, deep := range names {
		var old *node
		below := *parent.entries
		i, had := parent.find(base)
		if had {
			old = below[i]
		}
		now, err := l.visit(dir, parent, base, old, deep)
		if err != nil && !dir.has(base) {
			l.unlink(now)
			now, err = nil, nil
		}
		switch {
		case now != nil && had:
			below[i] = now
		case now != nil:
			*parent.entries = slices.Insert(below, i, now)
		case had:
			*parent.entries = slices.Delete(below, i, i+1)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// openNode opens the directory of a node. The caller must close it.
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
