package compose

import (
	"archive/tar"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// maxTree is how many bytes a [Tree] can have. A larger directory is not distributed, and keeps its service on this machine.
const maxTree = 1 << 30

// Tree is a directory or file of this machine that a service mounts, and that the other machines get as an image.
type Tree struct {
	Image  string // a name that no other content has
	Source string // its path on this machine
	Target string // its path in the image and in the container
}

// newTree returns the Tree for a bind mount, with a hash of its content in the name of the image. It fails if the content
// cannot be read, or is too large.
func newTree(m bindMount) (Tree, error) {
	t := Tree{Source: m.source, Target: m.target}
	sum := sha256.New()
	err := t.write(sum, false)
	t.Image = api.FilesImage + hex.EncodeToString(sum.Sum(nil)[:10])
	return t, err
}

// Archive writes t as a tar archive, for docker import.
func (t Tree) Archive(w io.Writer) error { return t.write(w, true) }

// write writes t as a tar archive. Unless exact is set, it leaves out the times of the files and the owners of those that
// everybody can read, so that these do not change the hash in the name of the image. A node that is sent the archive computes
// that hash in the same way.
func (t Tree) write(w io.Writer, exact bool) error {
	return archive(w, t.Source, exact, func(rel string, _ fs.FileInfo) (string, bool, error) {
		return path.Join(t.Target, rel)[1:], true, nil
	})
}

// archive writes source and the files, directories and links below it as a tar archive. Choose gets the path of each from
// source, with slashes. It returns its name in the archive, and whether it belongs there.
func archive(w io.Writer, source string, exact bool, choose func(rel string, info fs.FileInfo) (as string, ok bool, err error)) error {
	root, err := filepath.EvalSymlinks(source)
	if err != nil {
		return err
	}
	out := tar.NewWriter(w)
	size := int64(0)
	err = filepath.WalkDir(root, func(name string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := os.Lstat(name)
		if err != nil || info.Mode().Type()&^(fs.ModeDir|fs.ModeSymlink) != 0 { // not a socket, for instance
			return err
		}
		rel, err := filepath.Rel(root, name)
		if err != nil {
			return err
		}
		as, ok, err := choose(filepath.ToSlash(rel), info)
		if err != nil || !ok {
			return err
		}
		size += info.Size()
		if size > maxTree {
			return fmt.Errorf("%s is larger than %d bytes", source, maxTree)
		}
		return addFile(out, name, as, info, exact)
	})
	if err != nil {
		return err
	}
	return out.Close()
}

// addFile writes a file or directory to an archive, under the name as.
func addFile(out *tar.Writer, name, as string, info fs.FileInfo, exact bool) error {
	link := ""
	if info.Mode()&fs.ModeSymlink != 0 {
		var err error
		link, err = os.Readlink(name)
		if err != nil {
			return err
		}
	}
	h, err := tar.FileInfoHeader(info, link)
	if err != nil {
		return err
	}
	h.Name = as
	h.Uname = ""
	h.Gname = ""
	if info.IsDir() {
		h.Name += "/"
	}
	if !exact {
		h.ModTime = time.Time{}
		if info.Mode().Perm()&0o004 != 0 || link != "" {
			h.Uid, h.Gid = 0, 0
		}
	}
	if err := out.WriteHeader(h); err != nil || !info.Mode().IsRegular() {
		return err
	}
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.Copy(out, f)
	return err
}
