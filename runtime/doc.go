// Package runtime runs tasks on this machine. A [Driver] is one way to do so: the packages
// docker, process and fake below this one each have one. This package has what drivers promise,
// what they share, and the rule for restarting a task in place ([AfterExit]). Package health
// makes health checks for them.
//
// These promises let the agent be killed, upgraded or cut off at any time without harm to
// its tasks:
//
//   - A driver keeps no state that it could not read back from the machine. The tasks go on
//     when the agent ends, and the next agent finds them with List.
//   - Labels stay with a container as long as it exists, and say which attempt of which
//     task it is. If the table of a node was lost, they tell as much as its records did.
//   - A driver touches only containers with labels of its own cluster and node. The one
//     exception is [Reaper], for nodes that share a machine.
//   - A driver says that a container is gone only if the engine says so. An engine that
//     does not answer is an error. Otherwise a task could be started again elsewhere while
//     its old instance still runs.
//
// # Packages
//
//	docker, process  the drivers
//	fake             a driver in memory, for tests
//	fence            freezes containers, and kills those whose lease has expired
//	gateway          opens sockets in the network of the tasks
//	oci              image archives
//	internal         parts of drivers: health checks, source NAT, the bridge firewall, and shared tests
//
// The packages in util know nothing about tasks, and are used throughout the module:
//
//	util/atomicfile  replaces and wipes files
//	util/disk        free space, and space reserved for a full disk
//	util/mountinfo   the mount table, and the mount points in a directory
//	util/timing      backoff, cancellable sleep, and timers that fire together
package runtime
