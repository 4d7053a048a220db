// Package watch asks Linux which files may have changed, so that a large tree need not be walked while its programs are frozen.
//
// A [Watcher] has one fanotify mark on a whole file system. So it needs no watch for each directory, misses nothing in new or renamed
// ones, and learns of a write through any hard link. The price is that it also reports files outside the tree, and that it needs Linux
// 5.9, CAP_SYS_ADMIN and CAP_DAC_READ_SEARCH. The kernel refuses such a mark on a btrfs subvolume.
//
// The kernel reports writes through mmap, and asynchronous writes, only when the file is closed. [Report.AddOpen] covers the files that
// are still open.
//
// Nothing in this package blocks, and it starts no goroutine.
package watch

import "errors"

// File is an inode, as stat(2) identifies it.
type File struct{ Device, Inode uint64 }

// Name is a directory entry: a base name in the directory Dir.
type Name struct {
	Dir  File
	Base string
}

// Report lists what may have changed on a file system. A deleted inode is not in Files, but its former name is in Names.
type Report struct {
	Files map[File]bool // inodes of any type whose content or attributes may have changed
	Names map[Name]bool // directory entries that may have been added, removed or replaced
}

// ErrOverflow says that a report would be incomplete, or too long to save time. The caller has to walk the tree instead.
var ErrOverflow = errors.New("too many changed or open files to track")
