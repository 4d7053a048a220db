// Package dirsync makes a target equal to a source directory tree while programs write to the source, much as rsync does.
//
// A [Source] scans the tree in rounds. Each round yields the [Step]s that a [Target] has to apply in order to match what the round
// saw. Changes made during a round are sent in the next one. If nobody writes during a round, the target is equal after it.
//
// Files are compared in blocks of 8 KiB, by hashes that the source keeps in memory; holes take none. A renamed file is recognized by
// its device and inode, so it is not sent again.
//
// A round reads the files whose ctime has changed since the last one. But a write sets the ctime when it begins, and its data may land
// much later. So a file is "settled" only once it was read a minute after its last change, and the last round rereads all that are not.
//
// The target gets names, content, holes, owners, permissions, times, extended attributes (including ACLs), hard and symbolic links,
// pipes and devices. It gets no sockets, which are useless without the program that made them. A sync never crosses a mount point below
// the root: the target has an empty directory where a directory is mounted, and nothing where a single file is. Subvolumes of btrfs
// are not mounts, and become plain directories. The flags of chattr are not synced.
//
// A target is either a plain tree or a store, which has each file once under its ID: see [NewStoreSource]. Both sides use os.Root, so
// that no symbolic link leads out of the tree.
//
// # Files
//
//   - entry.go, mtime.go: the metadata of a path, and the steps
//   - directory.go: stat and open for one name, without crossing a mount point
//   - walk.go: visiting all paths of a tree
//   - checksums.go: checksums of whole files
//   - source.go: the rounds
//   - index.go: the source tree in memory
//   - scan.go: updating the index, by a walk or from a report of package watch
//   - settle.go, clock_linux.go: when a file need not be read again
//   - read.go: finding the blocks that differ
//   - sums.go, state.go: block hashes, in memory and as a target reports them
//   - treesync.go: the steps for a target that is a plain tree
//   - store.go: the steps for a target that is a store
//   - idmap.go: matching the files of a store that was filled from another disk
//   - target.go: applying steps to a plain tree
//   - archive_write.go, archive_read.go: a tree as a tar archive
//   - archive_acl.go, archive_dialects.go: ACLs as text, and what only some tar programs write
//   - archive_layout.go: finding the files of a volume in the archive of a backup recipe
//   - compress.go: compressing the data of steps
//   - swap.go: exchanging two directories atomically
//   - sys_linux.go: system calls that only Linux has
package dirsync
