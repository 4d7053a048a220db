// Package sim is a deterministic simulator that searches for event orders that violate orch's guarantees.
//
// It runs the real decision logic ([core.Core], [gossip.Table], [members.Detector] and both sides of the auction) from one queue of events,
// in virtual time and with one source of randomness. A [Script] name and a seed identify a run and reproduce it exactly.
//
// A real node uses sockets, disks and engines. Here, events take their place. A message can arrive late, twice or never. A record is on
// disk some milliseconds after it was written, or not at all if the agent dies first. An engine can start a container late, fail or hang,
// and it outlives its agent. A whole machine can be slow, which delays all of its agent's work and messages. Hosts can be behind NAT, so
// that they accept no incoming connections and reach each other through relays. In a cluster that is large enough, records spread along the
// spanning tree of package gossip.
//
// A run has three parts. First, steps that are drawn from the seed break parts of the cluster while
// an operator submits, changes and removes jobs. Then the whole cluster is healed, or only some
// nodes, while the rest stays broken. Last, it must repair everything and become quiet. Some
// promises must hold after every event, others at the end; see [Violation].
//
// Most mistakes only show after several faults in an order that is seldom drawn at random, so most scripts prescribe such an order. Each
// is one value in a file script_NAME.go.
//
// To add a script, make a file script_NAME.go, with the script's name in snake case, that calls register once. Its write function appends
// steps to the [Plan], drawing only from the generator that it is given, and sets the promises that hold under those steps. The file
// steps.go has the kinds of steps; a script can add more in its steps field. Try it with
//
//	go run ./scenarios/tests/sim/run --script NAME --runs 200
//
// Then break the rule that the script tests, and add a seed that fails to tellingSeeds, which CI runs. TestMutationsAreCaught does this
// for the most important rules, so that a check cannot become blind unnoticed.
//
// The simulator does not model the timing of real libraries, disks that lie, several live nodes on
// one machine, or nodes of different releases.
package sim
