// Package docker runs tasks as containers of a Docker engine, through its API.
//
// Each attempt of a task is one container. All that the driver needs to know of it is in the container's labels. So when an agent was
// killed, the next one finds its containers with List and goes on. The driver has one file of its own, with the images that it has
// pulled. Below internal, package engine has the connection to the engine, image its images, registry the credentials for pulls, and
// listens the ports on which tasks listen.
//
// # Whose containers these are
//
// The driver stops and removes only containers whose labels name this cluster and this node. It
// reads the labels anew before each such call, and knows containers by their full ID, never by a
// name. Only Reap touches containers of other nodes. Several agents can share an engine, since
// the names of containers include a hash of the node.
//
// Labels can be copied: docker commit gives an image the labels of a container, and docker run
// gives them to the next container. So the node signs the labels together with the container's
// name, which is unique on an engine. List says which labels are proven that way.
//
// # When the engine fails
//
// Every call ends with the caller's context, and nearly every one has a deadline of its own as
// well, so an engine that accepts calls and does not answer blocks nobody for long. An engine that
// cannot be reached is an error. It never means that a container is gone.
//
// An engine stops its containers when it shuts down, and keeps no note of that. Such a container
// may look as if it had finished its work. List therefore finds out whether the engine has
// restarted since a container ended, and calls it interrupted then.
//
// The engine never restarts a container by itself. The agent decides whether and where a task
// runs again.
//
// # What a container may do
//
//   - Processes cannot gain privileges by set-user-ID programs (no-new-privileges), unless the job allows it.
//   - There are at most 16,384 processes, or as many as the job says, so that a fork bomb does not bring down the machine.
//   - The capability NET_RAW is dropped. With it a container can forge packets on the network that
//     it shares with others. Since Docker 20.10, a ping that uses datagram sockets works without it. That of
//     busybox does not, and that of Debian 12 does not start, since its file asks for the capability.
//   - Privileged containers, further capabilities, the host's namespaces, devices, host directories
//     and the engine's own socket are refused, unless the owner of the node allows them.
//
// All else is as Docker has it by default, since ordinary images such as nginx and postgres need
// the other capabilities.
//
// The driver puts an init process in front of the program only if the job asks for one: images with
// an init of their own insist on being process 1, and some engines lack the init program. The kernel
// ignores a SIGTERM for process 1 unless the program handles it. Without an init process, other
// programs are therefore killed when their time to stop is over.
//
// # Images
//
// Tidy removes images that this agent has pulled and that no job needs any more. It leaves alone what
// was there before, what has a name from somebody else, and what a container uses, whoever has made
// it. Several agents of one cluster can share an engine, since they know the same jobs. Of an agent of
// another cluster, Tidy only sees the containers.
//
// # Commands in containers
//
// An engine can start a command in a running container, but not end it. So the driver sends signals
// to the processes itself. It finds them by the process ID that the engine tells, and checks that their
// control group is that of the container. If the agent cannot see them, or lacks the right, the
// command goes on after its client has gone, and the agent's log says so.
//
// # Health checks
//
// The engine makes the checks that are commands, and the driver those that are connections. It
// connects to the address of the container on the engine's network. That needs an engine whose networks
// are those of this machine. With others, such as a rootless or a remote one, the driver uses the
// published port. If there is none, the container has no health, and the report says why.
//
// # The network of the tasks
//
// Tasks that have a DNS server (runtime.Spec.DNS) are in a network of the node's own. OpenNetwork makes it,
// with a subnet that the engine finds free. Half of that is for containers. The other half belongs to one more
// container, the gateway, which opens sockets there for the agent; see package gateway. It runs a copy of
// this program, and the engine starts it again whenever it ends. It has labels of its own, so it is no task.
//
// The network has IPv6 if the engine's default network has it, with unique local addresses that the machine translates.
// Services have addresses of IPv4 only.
//
// Tasks ask the gateway directly, through a resolv.conf of orch. The engine's own DNS server would answer with
// the hostnames of other containers first.
//
// Tasks see the addresses of clients from outside, which connect to a port of the node; see package snat.
//
// While a task runs, Watch polls on which ports it listens, in /proc/PID/net. That takes no special rights.
// The engine must run on this machine and not be rootless.
//
// # Logs and registries
//
// Logs go where the engine's configuration says (log-driver and log-opts in daemon.json). If it does
// not limit the files of the driver json-file, a container gets at most three files of 10 MB, so that
// they do not fill the disk. The oldest lines are lost then.
//
// Credentials for registries come from where docker's own client has them: the file that docker login
// writes, and the credential helpers that it names. The proxies in that file are those of the tasks, as with
// docker run.
package docker
