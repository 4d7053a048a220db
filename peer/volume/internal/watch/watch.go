// Package watch asks Linux which files may have changed, so that a large tree need not be walked while its programs stand still.
//
// A [Watcher] has one fanotify mark on a whole file system. So it needs no watch for each directory, misses nothing in new or
// renamed ones, and learns of a write through any hard link. The price is that it also hears of files outside the tree, and that it
// needs Linux 5.9, CAP_SYS_ADMIN and CAP_DAC_READ_SEARCH. The kernel refuses such a mark on a subvolume of btrfs.
//
// The kernel reports writes through a mapping, and asynchronous ones, only when the file is closed. [Report.AddOpen] finds the files
// for which that is still to come.
//
// Nothing in this package waits, and it starts no goroutine.
package watch

import "errors"

// File is an inode, as stat(2) identifies it.
type File struct{ Device, Inode uint64 }

// Name is a name in a directory.
type Name struct {
	Dir  File
	Base string
}

// Report lists what may have changed. It leaves out inodes that have been deleted: their names are listed.
type Report struct {
	Files map[File]bool // of any type, whose content or attributes may have changed
	Names map[Name]bool // that may have come or gone, or stand for something else
}

// ErrOverflow says that a report would be incomplete, or longer than is of use.
var ErrOverflow = errors.New("too many files have changed, or are open")
