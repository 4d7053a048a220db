// Package runtime runs tasks on the local host. It defines the [Driver] interface, which the subpackages docker, process and fake
// implement. It also contains their shared code and the rule for restarting a task in place ([AfterExit]). Package health runs their health
// checks.
//
// Drivers provide the following guarantees, so that the agent can be killed, upgraded or disconnected at any time without affecting its
// tasks:
//
//   - A driver keeps no state that it could not read back from the machine. Tasks keep running when the agent exits, and the next agent
//     finds them with List.
//   - A container's labels are permanent, and identify its task and attempt. If a node loses its table, it can rebuild the task's record
//     from them.
//   - A driver touches only containers with labels of its own cluster and node. The one
//     exception is [Reaper], for nodes that share a machine.
//   - A driver reports a container as gone only if the engine confirms it. An engine that does not answer is an error. Otherwise a task
//     could be started again elsewhere while its old instance still runs.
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
