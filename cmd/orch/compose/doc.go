// Package compose turns a Compose file into jobs.
//
// [Load] reads the files. [Make] says which jobs they describe, in which order these start, and what
// cannot be as the files say. It does no I/O. The table in keys.go has a row for every key that a file can have,
// with what orch does with it.
package compose
