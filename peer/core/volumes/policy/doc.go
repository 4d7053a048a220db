// Package policy contains the rules for task data. Package world knows where data is stored, and this package decides what may be done with
// it. The scheduler, the volume planner and status reporting all use these rules, so they cannot disagree.
//
//   - [Gate] decides whether a task may start on the data that a node has.
//   - [CopyRules] decide which copies a volume should have.
//   - [MoveRules] decide what migrates together, and what cannot migrate.
//   - [AnonymousRules] decide when anonymous volumes follow their task.
//   - [RecoveryRules] decide what a user can do when data is lost or unreachable.
//
// Each set of rules is a small value that names the records and facts which it reads. It is valid for as long as the world from which
// it was made, and changes nothing.
//
// # Terms
//
// A verdict is the gate's answer for one mount. The former cluster is the one whose backup was restored; its data is awaited until a node
// has adopted it.
package policy
