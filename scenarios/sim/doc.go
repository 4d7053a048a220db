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
// The simulator must be able to fail. Each of the planted [Bugs] disables one rule of the design, and a test checks that some run fails
// without it. Most mistakes only show after several faults in an order that is seldom drawn at random, so most scripts prescribe such an
// order. Each is one value in a file script_NAME.go, with the bugs that its runs catch.
//
// To add a script, make a file script_NAME.go, with the script's name in snake case, that calls register once. Its write function appends
// steps to the [Plan], drawing only from the generator that it is given, and sets the promises that hold under those steps. The file
// steps.go has the kinds of steps; a script can add more in its steps field. Try it with
//
//	go run ./scenarios/sim/run --script NAME --runs 200
//
// To add a planted bug, add a [Bug] to the field bugs of the script that should catch it. Most are made by plant, from
// [core.Faults] that change what a core knows or decides, or that name a bug of the package planted. Bug.Written changes the
// records that a node writes, and the flags of Bug change the simulated agent. Then find a run that fails with
//
//	go run ./scenarios/sim/run --without BUG --runs 200
//
// and make its seed the bug's Seed. TestBugsAreCaught checks that such a run fails with the bug and passes without it.
// A new flag also needs a test on whole nodes, which its tag names.
//
// The simulator does not model the timing of real libraries, disks that lie, several live nodes on
// one machine, or nodes of different releases.
package sim
