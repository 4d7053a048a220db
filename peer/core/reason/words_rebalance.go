package reason

// This file has the sentences of orch rebalance.

// Rebalanced is the reason for the auction of a slot that a rebalance moves. The facts are the score on the new node and that on the
// old one, each with the name of the node.
const Rebalanced Code = "rebalance: %s, %s"

// KindRebalanced is the kind of [Rebalanced]. The node that accepts the slot knows by it that the new instance has to prove itself.
const KindRebalanced Kind = "rebalanced"

// Why a rebalance leaves a task where it is.
const (
	StaysBatch       Code = "a batch task would begin its work again"
	StaysGlobal      Code = "a global job has one task on each node"
	TiedByData       Code = "it has data on its node"
	StaysStopFirst   Code = "its old instance has to stop before a new one starts"
	NeverTwice       Code = "it must never run twice (on_partition is freeze)"
	StaysSidecar     Code = "it uses the network of job %s"
	StaysWithSidecar Code = "job %s uses its network"
	StaysAtAddress   Code = "clients reach it at the address of its node"
	StaysPacked      Code = "its job packs its tasks onto few nodes"
	StaysPaused      Code = "it is paused"
	StaysCordoned    Code = "node %s is cordoned, and keeps its tasks"
	StaysUnreadable  Code = "a newer release of orch has written its job"
	StaysUnsettled   Code = "%s is being placed, replaced or checked: try again when it runs well"
)

// Why the move of a task has failed.
const (
	NotChosen     Code = "the rebalance has chosen %s"
	MoveOvertaken Code = "the task or its job has changed meanwhile"
	MoveNotBegun  Code = "node %s, which coordinates the job, has not begun the move: try again"
	MoveLostNode  Code = "node %s has gone before the new instance was good"
	MoveEnded     Code = "the new instance on %s has ended: %s"
)
