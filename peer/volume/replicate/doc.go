// Package replicate keeps copies of named volumes on other nodes up to date while their tasks run.
//
// The tasks of a load share volumes, so these are copied together. A copy shows all of them as they were at one moment, and is
// never anything between two: see package store.
//
// The home of the volumes finds what has changed, in blocks of 8 KiB, and sends it compressed, on the data connection of package
// links. It looks while the programs run, and then once more while their containers stand still. What it finds then is little, and stays
// in memory until they run again. If the first look finds nothing, no container is stopped.
//
// In a large tree, the second look is only at what the kernel has reported since the first one began, and at the files that the
// containers have open. Of the names, only those that have changed are sent.
//
// A copy keeps its own IDs of files. At the start of a connection it tells its names, and the home matches the files by their paths. So a
// new home sends only differences.
//
// One [tree.Source] serves all copies that are up to date. A node that has none yet, or whose connection broke, is brought close
// with a source of its own, and then joins the others.
//
// # Files
//
//   - copies.go: what a node needs for that, and the messages
//   - load.go: the volumes of a load at their home
//   - round.go: what an update does
//   - hold.go: the last round, while containers stand still
//   - watch.go: what spares that round a walk
//   - names.go: the names of a moment, on the wire
//   - remote.go: a node that has a copy, as the home sees it
//   - moment.go: which time a copy gets, and the timeline of its home
//   - receive.go: the other end
//   - volume.go: the volume beside which a copy lies
//   - delete.go: the deletion of a volume with its copy
//   - admit.go, compare.go: whether a copy may follow a home, and what it sets aside first
//   - fault.go: work that keeps failing
//   - missing.go: copies that have gone
//   - verify.go: reading a copy against its checksums; package scrub says when
//   - take.go, demote.go: from a copy to volumes that tasks use, and back
//   - restore.go: from an earlier moment to a new volume
//   - view.go: what tasks read of a copy
//   - store: the files of a copy
package replicate
