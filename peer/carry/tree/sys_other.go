//go:build !linux

package tree

import (
	"errors"
	"io/fs"
	"os"
)

// Only Linux has engines whose volumes a node can read.

func identify(fs.FileInfo) (id uint64, e Entry, changed int64) { return 0, Entry{}, 0 }

// Links returns how many names a file has.
func Links(fs.FileInfo) int { return 1 }

// Copy copies a file to an empty one, and leaves out the holes.
func Copy(_, _ *os.File) error { return errors.ErrUnsupported }

func (s *Source) blind() bool { return true }

func flush(*os.File) error { return errors.ErrUnsupported }

func hole(*os.File, int64, int64) bool { return false }

func extended(*os.Root, string, fs.FileMode) (string, error) { return "", errors.ErrUnsupported }

func extend(*os.File, string, Entry) error { return errors.ErrUnsupported }

func makeSpecial(*os.File, string, Entry) error { return errors.ErrUnsupported }

func setTime(*os.File, string, int64) error { return errors.ErrUnsupported }

func link(*os.File, string, *os.File, string) error { return errors.ErrUnsupported }

// Sync writes all that was written to the file system of root to its disk.
func Sync(*os.Root) error { return errors.ErrUnsupported }

// Swap gives each of two directories the name of the other one, at once.
func Swap(*os.Root, string, string) error { return errors.ErrUnsupported }
