// Package disk finds out how much room a file system has, and reserves room for files.
package disk

import (
	"errors"
	"io/fs"
	"strings"
	"syscall"
)

// Room says how much of a file system is free. Blocks that are reserved for root do not count as free, since few containers can use
// them.
type Room struct {
	Free, Size         int64 // in bytes; Size is 0 if the file system does not say
	FreeInodes, Inodes int64 // Inodes is 0 if the file system has no limit
}

// RoomAt returns the room of the file system that path is on.
func RoomAt(path string) (Room, error) {
	var s syscall.Statfs_t
	if err := syscall.Statfs(path, &s); err != nil {
		return Room{}, &fs.PathError{Op: "statfs", Path: path, Err: err}
	}
	block := int64(s.Bsize) //nolint:unconvert // its type depends on the system
	return Room{Free: int64(s.Bavail) * block, Size: int64(s.Blocks) * block, FreeInodes: int64(s.Ffree), Inodes: int64(s.Files)}, nil
}

// IsFull reports whether err says that a file system has no room or no inode left, or that a quota is used up. It also knows
// errors that have only kept the text of their cause.
func IsFull(err error) bool {
	for _, full := range []error{syscall.ENOSPC, syscall.EDQUOT} {
		if err != nil && (errors.Is(err, full) || strings.HasSuffix(err.Error(), full.Error())) {
			return true
		}
	}
	return false
}
