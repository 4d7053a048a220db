// Package paths knows the layout of a named volume on the disk, where its data came from, and who may change it.
//
// Packages migrate and replicate keep their directories and metadata files next to the volume's data directory, in its [Parent]. So these
// are on the same disk as the data, and are removed when the engine deletes the volume.
package paths

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/runtime/util/mountinfo"
)

// The directories that orch keeps next to the data directory of a volume.
const (
	CopyDir    = "orch-copy"  // a copy in the format of package snapshot; the volume stays empty, so no container can change it
	PartialDir = "orch-part"  // a tree that is still being filled, and will replace the volume's data
	SpareDir   = "orch-spare" // the volume's former data directory, until it is deleted
)

// Parent is the open directory that contains a volume's data directory, and what orch keeps next to it.
type Parent struct {
	*os.Root
	Data string // the name of the data directory within the parent
}

// Open opens the parent of the data directory dir, after recovering from an interrupted [Parent.Swap]. The caller must close it.
func Open(dir string) (*Parent, error) {
	if err := dirsync.RecoverSwap(dir); err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(filepath.Dir(dir))
	if err != nil {
		return nil, err
	}
	return &Parent{root, filepath.Base(dir)}, nil
}

// Sibling returns the name within the parent of one of orch's files or directories for this volume. The engine gives each of its volumes
// a parent of its own, where name is used as it is. A volume that is bound to a host directory shares the parent with others, so there
// the name is hidden and includes that of the data directory.
func (p *Parent) Sibling(name string) string {
	if p.Data == "_data" {
		return name
	}
	return "." + p.Data + "." + name
}

// Content classifies the data of a volume by where they came from.
type Content int

// The kinds of content.
const (
	Empty       Content = iota
	Transferred         // orch has received or sent these data, and they are unchanged since. That is no proof that they exist elsewhere
	Foreign             // a task or a user has written these data
)

// Content reports whether the volume is empty, has data that is unchanged since orch transferred it, or has other data.
// It may walk the whole tree.
func (p *Parent) Content() (Content, error) {
	hasData, err := p.hasData()
	if err != nil || !hasData {
		return Empty, err
	}

	// Compare the data with the fingerprints that were saved at the last transfer.
	saved, err := p.ReadFile(p.Sibling(string(transferredFile)))
	if errors.Is(err, fs.ErrNotExist) {
		return Foreign, nil
	}
	if err != nil {
		return Empty, err
	}

	current, err := p.Fingerprint(p.Data)
	if err != nil {
		return Foreign, err
	}
	if strings.Contains(string(saved), current) {
		return Transferred, nil
	}
	return Foreign, nil
}

// hasData reports whether the volume's data directory has at least one entry. It fails if the directory is missing.
func (p *Parent) hasData() (bool, error) {
	data, err := p.OpenRoot(p.Data)
	if err != nil {
		return false, err
	}
	defer data.Close()

	dir, err := data.Open(".")
	if err != nil {
		return false, err
	}
	defer dir.Close()

	_, err = dir.Readdirnames(1)
	if errors.Is(err, io.EOF) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, nil
}

// Fingerprint returns a hash of the tree dir that differs after any change to it. It reads no file contents.
func (p *Parent) Fingerprint(dir string) (string, error) {
	root, err := p.OpenRoot(dir)
	if err != nil {
		return "", err
	}
	defer root.Close()
	return dirsync.Fingerprint(root)
}

// MarkTransferred saves a fingerprint of dir, a directory that is being moved to or from another node. [Parent.Content]
// later uses the fingerprint to tell whether anything has written to the data since.
func (p *Parent) MarkTransferred(dir string) error {
	fingerprints, err := p.Fingerprint(dir)
	if err != nil {
		return err
	}

	// The tree may not have replaced the volume's current data yet. If that data counts as transferred, keep it so.
	content, err := p.Content()
	if err == nil && content == Transferred {
		current, err := p.Fingerprint(p.Data)
		if err != nil {
			return err
		}
		fingerprints += "\n" + current
	}

	name := p.Sibling(string(transferredFile))
	tempName := name + ".new"
	if err := p.WriteFile(tempName, []byte(fingerprints), 0o600); err != nil {
		return err
	}
	return p.Rename(tempName, name)
}

// MarkForeign forgets the fingerprints of MarkTransferred, so that the volume's data count as [Foreign] and are protected.
func (p *Parent) MarkForeign() error { return p.RemoveMeta(transferredFile) }

// Install flushes the directory tree to the disk, and atomically makes it the data directory of the volume, which must be empty.
// Afterwards the name tree is an empty directory, and the data count as [Transferred].
func (p *Parent) Install(tree string) error {
	if err := errors.Join(p.MarkTransferred(tree), dirsync.SyncFS(p.Root)); err != nil {
		return err
	}
	if !p.IsEmpty(p.Data) {
		return fmt.Errorf("%s: %w", filepath.Join(p.Name(), p.Data), erase.ErrNoReason)
	}
	return p.Swap(p, tree)
}

// Swap atomically and durably exchanges the volume's data directory with the directory dir of other, which must be on the same disk.
func (p *Parent) Swap(other *Parent, dir string) error {
	otherPath := filepath.Join(other.Name(), dir)
	dataPath := filepath.Join(p.Name(), p.Data)
	return InCommonRoot(otherPath, dataPath, func(root *os.Root, a, b string) error {
		if err := dirsync.Swap(root, a, b); err != nil {
			return err
		}
		return dirsync.SyncFS(p.Root)
	})
}

// InCommonRoot lets one operation reach two absolute paths through a single [os.Root]. It opens their nearest common
// ancestor, and calls do with both paths made relative to that directory.
func InCommonRoot(a, b string, do func(root *os.Root, a, b string) error) error {
	ancestor := filepath.Dir(a)
	for ancestor != "/" && !strings.HasPrefix(b, ancestor+"/") {
		ancestor = filepath.Dir(ancestor)
	}

	root, err := os.OpenRoot(ancestor)
	if err != nil {
		return err
	}
	defer root.Close()

	relativeA := strings.TrimLeft(a[len(ancestor):], "/")
	relativeB := strings.TrimLeft(b[len(ancestor):], "/")
	return do(root, relativeA, relativeB)
}

// IsEmpty reports whether the directory dir is known to be empty or missing. It returns false on any other error.
func (p *Parent) IsEmpty(dir string) bool {
	f, err := p.Open(dir)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	defer f.Close()
	_, err = f.Readdirnames(1)
	return errors.Is(err, io.EOF)
}

// UnchangedSince reports whether no file or directory of the volume has an mtime after t. It returns false if the volume
// cannot be read.
func (p *Parent) UnchangedSince(t time.Time) bool {
	dir := filepath.Join(p.Name(), p.Data)
	err := filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}

		info, err := entry.Info()
		if err != nil {
			return err
		}
		if info.ModTime().After(t) {
			return errors.New("it was modified")
		}
		return nil
	})
	return err == nil
}

// CheckReplaceable returns an error if the data directory cannot be swapped for another, because a file system is mounted at or below it.
// The error tells the user what to do.
func (p *Parent) CheckReplaceable() error {
	dir := filepath.Join(p.Name(), p.Data)
	mountPoints, err := mountinfo.PointsIn(dir)
	if err != nil {
		return err
	}
	if len(mountPoints) == 0 {
		return nil
	}

	first := mountPoints[0] // relative to dir
	if first == "." {
		return fmt.Errorf("%s is a mount point on the node: use a subdirectory for the volume, such as %s",
			dir, filepath.Join(dir, "data"))
	}
	return fmt.Errorf("another file system is mounted at %s on the node: unmount it first", filepath.Join(dir, first))
}
