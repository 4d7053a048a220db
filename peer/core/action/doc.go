// Package action lists what a node can decide to do. In each tick the scheduler (package plan), the reconciler (package reconcile)
// and the volume planner (package volumes) compare actual and desired state, and return values of these types. They execute
// nothing, so a test can compare their results with a list.
//
// The node then executes each action: at once if it only writes a record, as a change of a job if it is a [Rewrite], as an auction,
// or as a flow of effects (packages flow and effect) if it needs the engine, a disk or other nodes. An action that fails need not
// be remembered: the next tick returns it again if it is still needed.
//
// The package also has [Container] and [Listing], the local containers that actions refer to.
package action
