// Package fence holds containers for a moment, and ends them if nobody looks after them any more.
//
// Both must be done also if the agent dies meanwhile. So the agent starts a small process, the warden, when it first needs one:
//
//   - The warden freezes containers, and resumes them when the agent says so, when the time for that is over, and when the
//     pipe from the agent closes.
//   - A lease says until when containers may run without a word of their agent. It is a file, which the agent replaces to put
//     that off. When it is over, the warden kills the container. A warden that has lost its agent goes on until a new one has
//     come, or no lease is left.
//
// The warden itself may be killed. It outlives the signals that end an agent, and leaves the agent's systemd service. If it dies all
// the same, the agent resumes what it held and starts another one. If both die, the next agent does that.
//
// A container is held by its cgroup, which takes about a millisecond, or else by its engine, which takes longer.
//
// # Files
//
//   - warden.go: what an agent calls
//   - serve.go: the process
//   - lease.go: leases
//   - hold.go, held.go: frozen containers, and the file that names them
//   - unit.go: leaving the agent's service
//   - cgroup.go, engine.go: the ways to hold and to kill a container
package fence
