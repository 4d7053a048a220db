//go:build !linux

package dirsync

import (
	"errors"
	"io/fs"
	"os"
	"time"
)

// This file has stubs only: a node can read the volumes of its engine only on Linux.

func statAt(*os.File, string, bool) (fileStat, error) { return fileStat{}, errors.ErrUnsupported }

// LinkCount returns the number of hard links to a file. Here it is always 1.
func LinkCount(fs.FileInfo) int { return 1 }

// CopySparse copies a file and preserves holes. Here it is unsupported.
func CopySparse(_, _ *os.File) error { return errors.ErrUnsupported }

// CtimeUnreliable reports whether programs can write to files of the tree without changing their ctime. Here that is assumed.
func (s *Source) CtimeUnreliable() bool { return true }

func quietBefore() int64 { return 0 }

func monotonic() time.Duration { return 1 }

func flush(*os.File) error { return errors.ErrUnsupported }

func nextData(_ *os.File, offset int64) int64 { return offset }

func readXattrs(*os.File) (string, error) { return "", errors.ErrUnsupported }

func xattrsOf(*os.File) (map[string][]byte, error) { return nil, errors.ErrUnsupported }

func setXattrs(*os.File, string, Entry) error { return errors.ErrUnsupported }

func makeSpecial(*os.File, string, Entry) error { return errors.ErrUnsupported }

func link(*os.File, string, *os.File, string) error { return errors.ErrUnsupported }

// SyncFS flushes the whole file system of root to its disk. Here it is unsupported.
func SyncFS(*os.Root) error { return errors.ErrUnsupported }

func exchange(*os.Root, string, string) error { return errors.ErrUnsupported }
