// Package api defines the things that orch works with, checks them, and defines
// [Service], the interface for everything that a cluster can be asked. It has two
// implementations: a node itself (package peer), and an HTTP client of a node (package
// api/rest).
//
// A [Job] is what a user wants to run. It has replicas, and each replica has a slot: slot 3
// of the job web is the task "web.3" ([Task]). Each time a slot is given to a node, that is
// a new attempt with a higher epoch: "web.3@2" is the attempt with epoch 2. A job that is
// removed and created again under the same name has another life. A [Node] is a machine
// that offers [Resources]. Nodes bid for tasks in an auction, and a [Sheet] is the record of
// one auction. An [Error] says why a request was refused, with a code for programs and a
// text for people.
//
// Each field of a Job has one row in the table of options.go, which says how it is checked, in which format it is stored, and what
// a change of it does to the tasks.
//
// Exported names keep the words that users see. A "life" is an incarnation of a name, a "generation" a version of a job, a "copy"
// of a volume a replica, a "sheet" an auction record, and a job that is set "aside" is quarantined.
//
// This package does no I/O, reads no clock and imports no other package of orch. Its structs
// are also the JSON of the HTTP API. There, names are snake_case, lists and maps are never
// null, memory is a whole number of bytes, and durations are strings such as "10s". Within
// /v1, fields are only added.
package api
