package taskcopy

import (
	"archive/tar"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
)

// setID has the setuid and setgid bits of a mode in a tar archive. They are dropped with the owner, whose rights they give.
const setID = 0o6000

// A packing writes local files as a tar archive.
type packing struct {
	keepOwners bool
	skip       func(name string) // is told of each file that is left out
}

// pack writes what lies at source to w, under that name. With the name ".", the directory itself is left out, so that the one in which
// the archive is extracted keeps its owner and mode.
func (p packing) pack(w io.Writer, source, name string) error {
	archive := tar.NewWriter(w)
	err := filepath.WalkDir(source, func(local string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		below, err := filepath.Rel(source, local)
		if err != nil {
			return err
		}
		if inArchive := path.Join(name, filepath.ToSlash(below)); inArchive != "." {
			return p.add(archive, local, inArchive, entry)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return archive.Close()
}

// add writes the file at local to the archive, under that name.
func (p packing) add(archive *tar.Writer, local, name string, entry fs.DirEntry) error {
	info, err := entry.Info()
	link := ""
	switch {
	case err != nil:
	case entry.Type() == fs.ModeSymlink:
		link, err = os.Readlink(local)
	case !entry.IsDir() && !entry.Type().IsRegular():
		p.skip(local)
		return nil
	}
	if err != nil {
		return err
	}
	h, err := tar.FileInfoHeader(info, link)
	if err != nil {
		return err
	}
	h.Name, h.Uname, h.Gname = name, "", ""
	if !p.keepOwners {
		h.Uid, h.Gid = 0, 0
		h.Mode &^= setID
	}
	if err := archive.WriteHeader(h); err != nil || !entry.Type().IsRegular() {
		return err
	}
	content, err := os.Open(local)
	if err != nil {
		return err
	}
	defer content.Close()
	if _, err := io.CopyN(archive, content, h.Size); err != nil { // a file that grows meanwhile is copied as it was
		return fmt.Errorf("cannot read %s: %w", local, err)
	}
	return nil
}
