// Package policy has the rules for the data of tasks. Package world says where the data are; this package says what may be done with
// them. The scheduler, the volume manager and the status that users see all ask here, so they cannot disagree.
//
//   - [Gate] says whether a task may start on the data that a node has.
//   - [ReplicaRules] say which replicas a volume is to have.
//   - [MoveRules] say what migrates together, and what cannot migrate.
//   - [AnonymousRules] say when anonymous volumes follow their task.
//   - [RecoveryRules] say what a user can do when data are lost or out of reach.
//
// Each set of rules is a small value that names the records and facts which it reads. It is valid for as long as the world from which
// it was made, and changes nothing.
//
// # Terms
//
// A verdict is the gate's answer for one mount. The former cluster is the one whose backup was restored; its data is awaited until a node
// has adopted it.
package policy
