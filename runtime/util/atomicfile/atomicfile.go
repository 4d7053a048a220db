// Package atomicfile writes files whole. After a crash or a power cut, a file has its old content
// or the new one, and never a part of it.
//
// What a file had before stays on the disk without a name until something else is written there. Where that may be a
// password, [Overwrite] and [Wipe] write zeros over it.
package atomicfile

import (
	"errors"
	"os"
	"path/filepath"
)

// temporary is the prefix of the names of files that are still being written. A crash can leave such files behind.
const temporary = ".new-"

// Save replaces the content of the file at path, and returns when the new content is on disk. Only
// the owner can read the file then.
func Save(path string, content []byte) error {
	if err := Replace(path, content); err != nil {
		return err
	}
	return syncDir(filepath.Dir(path)) // otherwise a power cut may undo the renaming
}

func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// Replace is like Save, but a power cut soon after it may bring back the old content. It takes about
// half the time.
func Replace(path string, content []byte) error {
	f, err := os.CreateTemp(filepath.Dir(path), temporary+"*") // mode 0600
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	err = errors.Join(err, f.Sync(), f.Close()) // a file that is renamed before it is on disk may be empty after a power cut
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return nil
}
