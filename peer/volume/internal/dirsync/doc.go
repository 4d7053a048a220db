// Package dirsync brings a copy of a tree of files up to date while programs write to the original.
//
// A [Source] looks at the original in rounds. Each round yields the [Step]s that a [Target] has to carry out so that
// the copy is as the original was. What changes while a round goes on is in the next one. If nobody writes during a
// round, the copy is equal after it.
//
// Files are compared in blocks of 8 KiB, by hashes that the source keeps in memory; holes take none. A file that was renamed is
// known by its device and inode, so it is not sent again.
//
// A round reads the files whose inode has changed since the last one. But a write changes the inode when it begins, and may land
// much later. So a file is settled only once it was read a minute after its last change, and the last round reads all that are not.
//
// A copy has names, content, holes, owners, permissions, times, extended attributes (with them ACLs), hard and symbolic
// links, pipes and devices. It has no sockets, which are of no use without the program that made them. Nothing
// crosses a mount below the root: a copy has an empty directory where one is mounted, and nothing where a single file is.
// Subvolumes of btrfs are no mounts, and become plain directories.
//
// Both sides use os.Root, so that no link leads out of the tree.
//
// # Files
//
//   - entry.go: what is known of a name, and the steps
//   - directory.go: looking at one name, without crossing a mount
//   - walk.go: all names of a tree
//   - checksums.go: the checksums of all files
//   - source.go: the rounds
//   - index.go: what a source knows of the original
//   - look.go: bringing that up to date, by a walk or from a report of package watch
//   - settle.go, clock_linux.go: when a file need not be read again
//   - read.go: finding the blocks that differ
//   - sums.go, state.go: the hashes of blocks, in memory and as a copy tells them
//   - arrange.go: from the names that the copy has to those of the original
//   - target.go: carrying out the steps
//   - pack.go: compressing the data of steps
//   - store.go: copies that have each file once, whatever its names
//   - match.go: such copies that were filled from another disk
//   - swap.go: putting one directory in the place of another
//   - sys_linux.go: what only Linux can do
package dirsync
