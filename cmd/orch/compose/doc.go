// Package compose turns a Compose file into jobs.
//
// [Load] reads the files. [Make] returns the jobs, their start order, and the settings that orch cannot honor. It does no I/O. The table in
// keys.go defines how orch handles each Compose key.
package compose
