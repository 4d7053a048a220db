// Package status turns what a node knows into what users see: the jobs, tasks, nodes, services, volumes, secrets and tokens
// of the API, and so of `orch ps`, `orch explain` and the dashboard.
//
// Its functions read a [world.World], the same snapshot that the scheduler uses, and do not modify it. No status is stored. It is derived
// on each request, which is how a task shows as lost although its dead node wrote nothing.
//
// Most of the code explains why something differs from its desired state. A function whose name begins with "why" checks for one cause, and
// returns a [reason.Reason] or nil. Its callers choose among the causes, or join them. Where a user has to act, the reason says how.
//
// A node answers from its own table, which may lag. Only the coordinator of a job knows why its auctions failed, so other
// nodes ask it, see [Pending].
package status
