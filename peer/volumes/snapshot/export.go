package snapshot

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
)

// Export copies the current snapshot as a plain tree into the empty directory to, with attributes, hard links and holes. The tree shares
// no inode with the replica, and is durable when Export returns. Unless only is nil, the tree has only the paths for which it returns
// true, and their parent directories. Damaged files are copied as they are, and missing ones are left out: see [Check].
//
// Nobody may change the replica meanwhile. After an error, the directory may hold a part of the tree.
func (s *Store) Export(to *os.Root, only func(name string) bool) error {
	if Consumed(s.root) {
		return ErrIncomplete
	}
	x, err := openIndex(s.root, indexFile)
	if errors.Is(err, fs.ErrNotExist) {
		return ErrIncomplete
	}
	if err != nil {
		return err
	}
	defer x.close()
	if names, err := list(to, "."); err != nil {
		return err
	} else if len(names) > 0 {
		return fmt.Errorf("%s is not empty", to.Name())
	}
	if only != nil {
		only, err = withParents(x, only)
		if err != nil {
			return err
		}
	}
	work := ".orch-export-" + rand.Text() // a dirsync.Target needs room for directories of its own
	return s.inOrder(
		func() error { return to.Mkdir(work, 0o700) },
		func() error { return s.copyTree(x, to, work, only) },
		func() error { return hoist(to, path.Join(work, Tree)) },
		func() error { return erase.Tree(erase.Scratch, to, work) },
		func() error { return setRoot(to, x) },
		func() error { return dirsync.SyncFS(to) },
	)
}

// withParents returns a filter that accepts the paths of x that only accepts, and all their parent directories.
func withParents(x *index, only func(string) bool) (func(string) bool, error) {
	chosen := map[string]bool{".": true}
	return func(name string) bool { return chosen[name] }, x.eachName(func(name string, _ dirsync.Entry) error {
		for wanted := only(name); wanted && !chosen[name]; name = path.Dir(name) {
			chosen[name] = true
		}
		return nil
	})
}

// copyTree builds the tree that x describes at Tree in the subdirectory dir of to, with copies of the replica's files.
func (s *Store) copyTree(x *index, to *os.Root, dir string, only func(string) bool) error {
	work, err := to.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer work.Close()
	first := map[uint64]string{}
	return s.buildTree(x, work, only, func(t *dirsync.Target, name string, id uint64) error {
		if from, ok := first[id]; ok {
			return t.Apply(dirsync.Step{Do: dirsync.Hardlink, Name: name, From: from})
		}
		err := copyFile(work, path.Join(Tree, name), s.root, fileOf(id), false)
		if err == nil {
			first[id] = name
		}
		return err
	})
}

// hoist moves all entries of the subdirectory dir up into root.
func hoist(root *os.Root, dir string) error {
	names, err := list(root, dir)
	for i := 0; i < len(names) && err == nil; i++ {
		err = root.Rename(path.Join(dir, names[i]), names[i])
	}
	return err
}

// setRoot gives root the attributes that x has for the volume's root directory.
func setRoot(root *os.Root, x *index) error {
	b, err := x.Get(nameKey("."))
	if err != nil || len(b) == 0 {
		return err
	}
	e, err := decodeEntry(b)
	if err != nil {
		return err
	}
	var extended map[string][]byte
	if e.Extended != "" {
		if err := json.Unmarshal([]byte(e.Extended), &extended); err != nil {
			return err
		}
	}
	dir, err := root.Open(".")
	if err != nil {
		return err
	}
	defer dir.Close()
	err = errors.Join(dir.Chown(int(e.UID), int(e.GID)), dir.Chmod(e.Mode))
	for name, value := range extended {
		err = errors.Join(err, unix.Fsetxattr(int(dir.Fd()), name, value, 0))
	}
	return errors.Join(err, dirsync.SetTime(dir, ".", e))
}
