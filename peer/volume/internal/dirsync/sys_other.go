//go:build !linux

package dirsync

import (
	"errors"
	"io/fs"
	"os"
	"time"
)

// Only Linux has engines whose volumes a node can read.

func statAt(*os.File, string, bool) (fileStat, error) { return fileStat{}, errors.ErrUnsupported }

// Links returns how many names a file has.
func Links(fs.FileInfo) int { return 1 }

// CopySparse copies a file to an empty one, and leaves out the holes.
func CopySparse(_, _ *os.File) error { return errors.ErrUnsupported }

// CtimeUnreliable reports whether programs can write to files of the tree without a trace in their inodes.
func (s *Source) CtimeUnreliable() bool { return true }

func quietBefore() int64 { return 0 }

func monotonic() time.Duration { return 1 }

func flush(*os.File) error { return errors.ErrUnsupported }

func nextData(_ *os.File, offset int64) int64 { return offset }

func readXattrs(*os.File) (string, error) { return "", errors.ErrUnsupported }

func setXattrs(*os.File, string, Entry) error { return errors.ErrUnsupported }

func makeSpecial(*os.File, string, Entry) error { return errors.ErrUnsupported }

func setTime(*os.File, string, int64) error { return errors.ErrUnsupported }

func link(*os.File, string, *os.File, string) error { return errors.ErrUnsupported }

// SyncFS writes all that was written to the file system of root to its disk.
func SyncFS(*os.Root) error { return errors.ErrUnsupported }

func exchange(*os.Root, string, string) error { return errors.ErrUnsupported }
