// Package daemon lets a lab outlive the command that made it, but leaves nothing behind.
//
// The agents and tasks of a lab go on when the program that started them ends, as those of a real node
// do. So one process keeps each lab, and all others talk to it through a Unix socket. On Linux it runs in
// a process namespace of its own: however it ends, the kernel then ends everything in it, and with the
// last process go the networks of the nodes and all faults.
package daemon

// InitCommand is the subcommand of this program that calls [Init] with its arguments.
const InitCommand = "enclosed"
