// Package daemon lets a lab outlive the command that created it, and cleans up when the lab is shut down.
//
// The agents and tasks of a lab keep running when the program that started them exits, as those of a real node do. So one background
// process, the lab daemon, owns each lab, and commands send it requests through a Unix socket. For root on Linux it runs in a PID namespace
// of its own. When the daemon exits for any reason, the kernel kills every process in the namespace, which also removes the nodes' networks
// and all faults. A Docker lab has no such namespace: if its daemon is killed, orch lab down removes what is left.
package daemon

// InitCommand is the subcommand of this program that calls [Init] with its arguments.
const InitCommand = "enclosed"
