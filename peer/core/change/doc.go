// Package change turns writes to jobs, secrets and API tokens into the records that result from them. It stores nothing: the caller
// writes the records to the table, or only shows them in a dry run.
//
// A write to a job is a [Change]. A user's request creates one with [Create], [Replace], [Scale], [Stop], [Restart], [Remove] or
// [Restore], and a node's own decision with [Of]. All pass through [Editor.Next], so that these rules hold for each:
//
//   - A request with an idempotency key is executed once, on whichever node it is repeated.
//   - The rights of the token are checked before any error that could reveal other projects, and again on the result.
//   - A job whose record has a field that this release does not know can be removed, but not changed, which would lose the field.
//   - A node whose clock is far off creates nothing for users, since incarnations come from clocks.
//   - A rollback, a scheduled run or an update of secrets that a node writes by itself never overrides a user's concurrent write. The
//     user's write either wins or is reapplied on top.
package change
