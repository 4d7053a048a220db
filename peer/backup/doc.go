// Package backup saves the table and the secret of a cluster in one file, and restores a new cluster from that file.
//
// [Take] reads a data directory, even while its agent runs, and [Save] writes the file. Records are copied verbatim, so a release can save
// what it does not understand. [Load] reads the file, [Rebuild] turns the old records into new ones without I/O, and [Restore] puts those
// into an empty data directory.
//
// The new cluster has a new secret and ID, so it cannot connect to members of the former cluster. It stays inactive until a user
// intervenes: jobs are stopped, notifications are off, and tasks with data wait, see [record.FormerNode].
//
// # The file
//
//	orch-backup 1       the format
//	{"time":…}          a [Backup] as JSON
//	sha256 9f86d0…      of all that comes before this line
//
// With a passphrase, this text is encrypted in the age format, so age --decrypt can also read it.
package backup
