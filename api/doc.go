// Package api defines and validates orch's API types. It also defines [Service], the interface for all cluster operations. Service has two
// implementations: the node itself (package peer) and an HTTP client (package api/rest).
//
// A [Job] describes a workload. Each of its replicas is a [Task] with a numbered slot: slot 3 of the job web is the task "web.3". Each
// assignment of a slot to a node is a new attempt with a higher number, called the epoch: "web.3@2" is the attempt with epoch 2. A [Node]
// is a host that provides [Resources]. Nodes bid for tasks in an auction, and a [Sheet] is the record of one auction. An [Error] describes
// why a request was rejected, with a machine-readable code and a human-readable message.
//
// Each Job field has a row in the table in options.go. The row defines the field's validation, its storage format, and how a change affects
// the job's tasks.
//
// Exported names use the terms that users see. A "life" is one incarnation of a name: a job that is removed and created again has a new
// life. A "generation" is a version of a job. A "copy" of a volume is its data replicated to another node. A job that is set "aside" is
// quarantined until a user restores it.
//
// This package performs no I/O and does not read the clock. The only orch package that it imports is api/urlpath. Its structs also define
// the JSON of the HTTP API. In JSON, names are snake_case, lists and maps are never null, memory is an integer number of bytes, and
// durations are strings such as "10s". Within /v1, fields are only ever added.
package api
