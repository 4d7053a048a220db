// Package fence freezes containers briefly, and kills those whose leases have run out.
//
// Both must work even if the agent dies meanwhile. So the agent starts a small process, the fence process, when it first needs one.
// Users know it as the warden.
//
//   - The fence process freezes containers, and resumes them when the agent says so, when the time for that is over, and when the
//     pipe from the agent closes.
//   - A lease says until when a container may run without a word from its agent. It is a file, which the agent replaces to extend
//     the lease. When the lease runs out, the fence process kills the container. A fence process that has lost its agent goes on
//     until a newer one has started, or no lease is left.
//
// The fence process itself may be killed. It outlives the signals that end an agent, and leaves the agent's systemd service. If it
// dies all the same, the agent resumes what it had frozen and starts another one. If both die, the next agent does that.
//
// A container is frozen through its cgroup, which takes about a millisecond, or else through its engine, which takes longer.
//
// # Files
//
//   - fence.go: what an agent calls
//   - serve.go: the fence process
//   - lease.go: leases
//   - freeze.go, frozen.go: frozen containers, and the file that lists them
//   - unit.go: leaving the agent's service
//   - cgroup.go, engine.go: the ways to freeze and to kill a container
package fence
