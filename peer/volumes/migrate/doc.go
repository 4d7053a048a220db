// Package migrate moves named volumes from one node to another, and copies most of their data while the tasks still run.
//
// The sender opens a stream on the data connection of package tunnel ([Migrator.Begin]), and sends what differs in rounds of package
// dirsync ([Migration.Precopy]). The final round comes when nothing writes to the volume any more ([Migration.Finish]).
//
// The receiver builds the tree next to the volume, in a directory that no container ever sees. When the final round is durable, that
// directory atomically replaces the volume's. So whenever a node or an agent crashes, the volume has no data, its earlier data, or all of
// the new data. The data of an interrupted migration is kept for an hour, and a retry in that time sends only what is missing.
//
// A node accepts a volume only if it has none of that name, an empty one, or one that moved away from it and that nobody has changed since.
// The old data is set aside, unless the incoming data includes all of it or provably descends from it; see package ancestry. Any other data
// is set aside only if the sender asks for that; see [Volume.Outdated].
//
// # Files
//
//   - migrate.go: the Migrator, and the messages
//   - send.go, receive.go: the two ends of a stream
//   - partial.go: the directory that receives the data
//   - cleanup.go: removing the data of abandoned migrations
package migrate
