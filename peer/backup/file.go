package backup

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
)

// Load reads the backup in the file at path. Its errors leave out the path.
func Load(path, passphrase string) (*Backup, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, withoutPath(err)
	}
	defer f.Close()
	b, err := Decode(f, passphrase)
	return b, withoutPath(err)
}

func withoutPath(err error) error {
	if of := new(fs.PathError); errors.As(err, &of) {
		return of.Err
	}
	return err
}

// Save writes b to the file at path, with mode 0600, and returns what it has read back. The file that was there stays until then. Save
// replaces only a backup of the same cluster: a machine that was installed anew must not overwrite the last backup of its predecessor.
// Unless force is set, it fails with a [NewerError] if that backup has changes that b lacks.
func Save(path string, b *Backup, passphrase string, force bool) (_ *Backup, err error) {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	old, err := loadReplaceable(path, b.Cluster(), passphrase)
	if err != nil {
		return nil, fmt.Errorf("cannot overwrite %s: %w; choose another name, or move the existing file", path, err)
	}
	if missed := b.missed(old); len(missed) > 0 && !force {
		return nil, &NewerError{Path: path, Missed: missed}
	}
	content, err := Encode(b, passphrase)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(filepath.Dir(path), ".orch-backup-")
	if err != nil {
		return nil, fmt.Errorf("cannot write into %s: %w", filepath.Dir(path), withoutPath(err))
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	draft := filepath.Join(dir, "draft")
	if err := atomicfile.Replace(draft, content); err != nil {
		return nil, fmt.Errorf("cannot write %s: %w", path, withoutPath(err))
	}
	written, err := os.ReadFile(draft)
	if err == nil {
		b, err = Decode(bytes.NewReader(written), passphrase)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot verify the written backup %s: %w", path, err)
	}
	if err := os.Rename(draft, path); err != nil {
		return nil, err
	}
	parent, err := os.Open(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	return b, errors.Join(parent.Sync(), parent.Close())
}

// loadReplaceable returns the backup of the cluster at path, or an empty backup if there is no file, an empty one, or a backup that
// is beyond use. Anything else at path is an error.
func loadReplaceable(path, cluster, passphrase string) (*Backup, error) {
	info, err := os.Lstat(path)
	switch {
	case err != nil:
		return &Backup{}, nil //nolint:nilerr // it does not exist, or writing fails too and says why
	case !info.Mode().IsRegular():
		return nil, errors.New("not a regular file")
	case info.Size() == 0:
		return &Backup{}, nil
	}
	old, err := Load(path, passphrase)
	switch {
	case errors.Is(err, ErrDamaged):
		return &Backup{}, nil
	case err == nil && old.Cluster() != cluster:
		return nil, fmt.Errorf("the file is a backup of another cluster, %s", old.Cluster())
	}
	return old, err
}
