// Package daemon lets a lab outlive the command that created it, and cleans up when the lab is shut down.
//
// The agents and tasks of a lab keep running when the program that started them exits, as those of a real node do. So one background
// process, the lab daemon, owns each lab, and commands send it requests through a Unix socket. Where the system allows it, the daemon runs
// in its own PID namespace. When it exits for any reason, the kernel then kills every process in the namespace, which also removes the
// nodes' networks and all faults. A Docker lab never has such a namespace. If a daemon without one is killed, orch lab down and orch lab up
// remove what is left.
package daemon

// InitCommand is the subcommand of this program that calls [Init] with its arguments.
const InitCommand = "enclosed"
