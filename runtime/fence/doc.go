// Package fence freezes containers briefly, and kills those whose leases have expired.
//
// Both must work even if the agent dies meanwhile. So the agent starts a small process, the fence process, when it first needs one. It
// appears as "warden" in the process list.
//
//   - The fence process freezes containers, and resumes them on the agent's request, after a timeout, or when the pipe from the agent
//     closes.
//   - A lease is the deadline until which a container may run. It is a file, which the agent rewrites to extend the lease. When the lease
//     runs out, the fence process kills the container. A fence process that has lost its agent keeps running until a newer one has started,
//     or no lease is left.
//
// The fence process itself may be killed. It survives the signals that stop an agent, and leaves the agent's systemd service. If it dies
// anyway, the agent resumes the frozen containers and starts a new fence process. If both die, the next agent does that.
//
// A container is frozen through its cgroup, which takes about a millisecond, or else through its engine, which takes longer.
//
// # Files
//
//   - fence.go: what an agent calls
//   - serve.go: the fence process
//   - lease.go, orphan.go: leases, and enforcing them after the agent has exited
//   - freeze.go, frozen.go: frozen containers, and the file that lists them
//   - unit.go: leaving the agent's service
//   - cgroup.go, engine.go: the ways to freeze and to kill a container
package fence
