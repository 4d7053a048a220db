package taskcopy

import (
	"archive/tar"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// An extraction writes the archive of one file or directory to this machine. A task decides what the archive has, so all writes go
// through an [os.Root], which no name and no link can leave.
type extraction struct {
	top        string // the name of that file or directory in the archive
	keepOwners bool
	skip       func(name string) // is told of each entry that is left out
}

// extract writes the archive so that its top is at the path to.
func (x extraction) extract(archive *tar.Reader, to string, isDir bool) error {
	if isDir {
		return x.extractDirectory(archive, to)
	}
	root, err := os.OpenRoot(filepath.Dir(to))
	if err != nil {
		return err
	}
	defer root.Close()
	h, err := archive.Next()
	if err != nil {
		return fmt.Errorf("cannot read the archive: %w", err)
	}
	if h.Typeflag != tar.TypeReg && h.Typeflag != tar.TypeSymlink {
		return invalid("%s is not a regular file, directory or link", x.top)
	}
	return x.replace(root, filepath.Base(to), h, archive)
}

func (x extraction) extractDirectory(archive *tar.Reader, to string) error {
	err := os.Mkdir(to, 0o700)
	made := map[string]bool{".": err == nil} // a directory that was there keeps its owner and mode
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if info, err := os.Lstat(to); err == nil && !info.IsDir() { // a link may be from an earlier copy, and lead anywhere
		return invalid("cannot overwrite non-directory %s with a directory", to)
	}
	root, err := os.OpenRoot(to)
	if err != nil {
		return err
	}
	defer root.Close()
	var dirs []*tar.Header
	for {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return fmt.Errorf("cannot read the archive: %w", err)
		}
		if err := x.extractEntry(root, h, archive, made); err != nil {
			return err
		}
		if h.Typeflag == tar.TypeDir && made[h.Name] {
			dirs = append(dirs, h)
		}
	}
	for _, h := range slices.Backward(dirs) { // only now, since a mode may forbid writes, and each write changes the time
		if err := x.setAttributes(root, h.Name, h); err != nil {
			return err
		}
	}
	return nil
}

// extractEntry writes one entry below root, and changes its name to the one there. It notes a new directory in made.
func (x extraction) extractEntry(root *os.Root, h *tar.Header, content io.Reader, made map[string]bool) (err error) {
	h.Name, err = x.below(h.Name)
	if err != nil {
		return err
	}
	switch h.Typeflag {
	case tar.TypeDir:
		if info, err := root.Stat(h.Name); err == nil && info.IsDir() {
			return nil
		}
		made[h.Name] = true
		return root.Mkdir(h.Name, 0o700)
	case tar.TypeReg, tar.TypeSymlink, tar.TypeLink:
		return x.replace(root, h.Name, h, content)
	}
	x.skip(path.Join(x.top, h.Name))
	return nil
}

// below returns a name of the archive without the top, which is "." itself.
func (x extraction) below(name string) (string, error) {
	rest, ok := strings.CutPrefix(path.Join("/", name)+"/", strings.TrimSuffix(path.Join("/", x.top), "/")+"/")
	if !ok {
		return "", fmt.Errorf("archive entry %.200q is outside %s", name, x.top)
	}
	return path.Clean(rest), nil
}

// replace writes a file or link beside name, and renames it. So a copy that breaks off leaves the old file whole, and nothing is written
// through a link that lies there.
func (x extraction) replace(root *os.Root, name string, h *tar.Header, content io.Reader) error {
	if info, err := root.Lstat(name); err == nil && info.IsDir() {
		return invalid("cannot overwrite directory %s with a file", filepath.Join(root.Name(), name))
	}
	next := path.Join(path.Dir(name), ".orch-cp-"+rand.Text())
	defer root.Remove(next) //nolint:errcheck // after the rename there is none
	if err := x.create(root, next, h, content); err != nil {
		return fmt.Errorf("cannot write %s: %w", filepath.Join(root.Name(), name), err)
	}
	return root.Rename(next, name)
}

func (x extraction) create(root *os.Root, name string, h *tar.Header, content io.Reader) error {
	switch h.Typeflag {
	case tar.TypeLink:
		first, err := x.below(h.Linkname)
		if err != nil {
			return err
		}
		return root.Link(first, name)
	case tar.TypeSymlink:
		if err := root.Symlink(h.Linkname, name); err != nil {
			return err
		}
		return x.setOwner(root, name, h)
	}
	f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return x.setAttributes(root, name, h)
}

func (x extraction) setOwner(root *os.Root, name string, h *tar.Header) error {
	if !x.keepOwners {
		return nil
	}
	if err := root.Lchown(name, h.Uid, h.Gid); err != nil {
		return fmt.Errorf("cannot preserve ownership (-a requires root): %w", err)
	}
	return nil
}

// setAttributes gives a file or directory the owner, mode and time in h.
func (x extraction) setAttributes(root *os.Root, name string, h *tar.Header) error {
	if err := x.setOwner(root, name, h); err != nil {
		return err
	}
	mode := h.FileInfo().Mode()
	if !x.keepOwners {
		mode &^= fs.ModeSetuid | fs.ModeSetgid
	}
	if err := root.Chmod(name, mode); err != nil {
		return err
	}
	return root.Chtimes(name, h.ModTime, h.ModTime)
}
