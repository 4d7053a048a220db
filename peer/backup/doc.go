// Package backup saves the table and the secret of a cluster in one file, and makes a new cluster of that file.
//
// [Take] reads a data directory, also while an agent runs there, and [Save] writes the file. It has the records as they are, so a
// release can save what it does not understand. [Load] reads the file, [Rebuild] turns the old records into new ones without I/O, and
// [Restore] puts those into an empty data directory.
//
// The new cluster has another secret and another id, so it never meets the former one, and none of that one's members. It does nothing
// until a person says so: jobs are stopped, notifications are off, and tasks with data wait, see [record.FormerNode].
//
// # The file
//
//	orch-backup 1       the format
//	{"time":…}          a [Backup] as JSON
//	sha256 9f86d0…      of all that comes before this line
//
// With a passphrase, this text is encrypted in the format of age, so that age --decrypt opens it too.
package backup
