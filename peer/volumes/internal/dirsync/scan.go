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
	s.device, s.missed = top.rootDevice, nil
	s.top, err = s.visit(top, nil, ".", s.top, true)
	return err
}

// visit rescans the name base in dir, and with deep also everything below it. It returns the node that replaces old, even after an error.
// Both old and the result may be nil.
func (s scanner) visit(dir *directory, parent *node, base string, old *node, deep bool) (*node, error) {
	st, err := dir.stat(base)
	if err != nil {
		return old, err
	}
	if st.omitted() {
		s.unlink(old)
		return nil, nil
	}
	f := s.inodes[st.Mode.Type()][st.id]
	if st.mount && old != nil && old.inode.id == 0 {
		f = old.inode
	} else if f == nil {
		f = newInode(st.id)
	}
	if err := s.refresh(dir, base, f, st); err != nil {
		return old, err
	}
	n := old
	if old == nil || old.inode != f {
		s.unlink(old)
		n, deep = s.link(parent, base, f), true
	}
	if !deep || !st.Mode.IsDir() || st.mount {
		return n, nil
	}
	below, err := dir.enter(base, st.id)
	if err != nil {
		return n, err
	}
	defer below.close()
	return n, s.list(below, n)
}

// refresh updates the inode f from st. If the file has changed, its content counts as unread.
func (s scanner) refresh(dir *directory, base string, f *inode, st fileStat) error {
	same := f.ctimeSeen != 0 && f.matches(st) // a write sets the ctime when it begins, so the size can still grow later
	if same && !f.racy {
		return nil
	}
	racy := f.isRacy(st.ctime, time.Now())
	e, err := dir.entry(base, st)
	if err != nil {
		return err
	}
	s.set(f, e, min(st.allocated, st.Size))
	f.racy = racy
	if !same {
		f.ctime = st.ctime
		f.ctimeSeen = uptime()
		f.trust = unread
	}
	return nil
}

// list rescans all entries of the directory n, recursively.
func (s scanner) list(dir *directory, n *node) error {
	names, err := dir.list()
	if err != nil {
		return err
	}
	before, now := *n.entries, make([]*node, 0, len(names))
	defer func() { *n.entries = append(now, before...) }()
	for _, base := range slices.Compact(names) { // a name that is being renamed can be listed twice
		var old *node
		for ; len(before) > 0 && before[0].base < base; before = before[1:] {
			s.unlink(before[0])
		}
		if len(before) > 0 && before[0].base == base {
			old, before = before[0], before[1:]
		}
		child, err := s.visit(dir, n, base, old, true)
		if err != nil && !s.quiescent && isMoved(err) {
			s.unlink(child)
			s.missed = append(s.missed, node{parent: n, base: base})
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
		s.unlink(old)
	}
	before = nil
	return nil
}

// rescanReported rescans only the names that a fanotify report lists. The report must have begun before the last walk did. It fails with
// errMoved if the tree has changed in a way that the report does not explain.
func (s scanner) rescanReported(root *os.Root, r *watch.Report) error {
	top, err := openTop(root)
	if err != nil {
		return err
	}
	defer top.close()
	s.top, err = s.visit(top, nil, ".", s.top, false)
	if err != nil {
		return err
	}
	suspects := s.suspects(r)
	paths := map[*node]string{}
	for parent := range suspects {
		paths[parent] = parent.path() + "/"
	}
	paths[s.top] = ""
	for _, parent := range slices.SortedFunc(maps.Keys(suspects), func(a, b *node) int { return cmp.Compare(paths[a], paths[b]) }) {
		if parent.inode == nil { // it was removed with an ancestor, which was handled first
			continue
		}
		if err := s.rescan(top, parent, suspects[parent]); err != nil {
			return err
		}
	}
	return nil
}

// suspects returns the base names that have to be rescanned because of a report, grouped by directory. A name maps to true if its whole
// subtree has to be rescanned: the last walk may have missed a directory that was briefly moved away.
func (s scanner) suspects(r *watch.Report) map[*node]map[string]bool {
	out := map[*node]map[string]bool{}
	add := func(parent *node, base string, deep bool) {
		if out[parent] == nil {
			out[parent] = map[string]bool{}
		}
		out[parent][base] = deep
	}
	for file := range r.Files {
		for _, inodes := range s.inodes {
			if f := inodes[idOf(s.device, file.Device, file.Inode)]; f != nil {
				for n := f.names; n != nil; n = n.next {
					if n != s.top {
						add(n.parent, n.base, false)
					}
				}
			}
		}
	}
	for name := range r.Names {
		if f := s.inodes[os.ModeDir][idOf(s.device, name.Dir.Device, name.Dir.Inode)]; f != nil {
			for n := f.names; n != nil; n = n.next {
				add(n, name.Base, true)
			}
		}
	}
	for _, n := range s.missed {
		add(n.parent, n.base, true)
	}
	return out
}

// rescan rescans some names of the directory parent, each with its subtree if it maps to true.
func (s scanner) rescan(top *directory, parent *node, names map[string]bool) error {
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
		now, err := s.visit(dir, parent, base, old, deep)
		if err != nil && !dir.has(base) {
			s.unlink(now)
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
