// Package docker runs tasks as containers of a Docker engine, through its API.
//
// Each attempt of a task is one container. The driver stores its state in the container's labels, so a restarted agent recovers its
// containers with List. The driver's only state file lists the images that it has pulled. The internal packages handle the engine
// connection (engine), images (image), pull credentials (registry), and the detection of listening ports (listens).
//
// # Container ownership
//
// The driver stops and removes only containers whose labels name this cluster and this node. It rereads the labels before each such call,
// and identifies containers by their full ID, never by a name. Only Reap touches containers of other nodes. Several agents can share an
// engine, since the names of containers include a hash of the node.
//
// Labels can be copied: docker commit gives an image the labels of a container, and docker run gives them to the next container. So the
// node signs the labels together with the container's name, which is unique on an engine. List reports which containers have a valid
// signature.
//
// # When the engine fails
//
// Every call honors the caller's context, and nearly all have their own timeout, so a hung engine does not block callers for long. An
// engine that cannot be reached is an error. It never means that a container is gone.
//
// An engine stops its containers when it shuts down, without recording the cause. Such a container may look as if it had finished its work.
// List therefore marks a container as interrupted if the engine has restarted since the container exited.
//
// The engine never restarts a container by itself. The agent decides whether and where a task
// runs again.
//
// # What a container may do
//
//   - Processes cannot gain privileges by set-user-ID programs (no-new-privileges), unless the job allows it.
//   - A container is limited to 16,384 processes unless the job sets another limit, so that a fork bomb cannot bring down the host.
//   - The capability NET_RAW is dropped. With it a container can forge packets on the network that it shares with others. Since Docker
//     20.10, a ping that uses datagram sockets works without it. BusyBox's ping does not work, and Debian 12's fails to start because its
//     binary requests the capability.
//   - Privileged containers, further capabilities, the host's namespaces, devices, host directories
//     and the engine's own socket are refused, unless the owner of the node allows them.
//
// All other settings are Docker's defaults, since ordinary images such as nginx and postgres need the other capabilities.
//
// The driver adds an init process only if the job asks for one: images with an init of their own insist on being process 1, and some
// engines lack the init program. The kernel ignores a SIGTERM for process 1 unless the program handles it. Without an init process, other
// programs are therefore killed when the stop timeout expires.
//
// # Images
//
// Tidy removes images that this agent has pulled and that no job needs any more. It keeps images that existed before, that somebody else
// has tagged, or that any container uses. Several agents of one cluster can share an engine, since they know the same jobs. If another
// cluster shares the engine, Tidy sees its containers but not its jobs.
//
// # Commands in containers
//
// Docker can start a command in a running container but cannot stop it, so the driver signals the processes directly. It gets the process
// ID from the engine, and verifies that the processes are in the container's cgroup. If the agent cannot see or signal them, the command
// keeps running after its client disconnects, and the agent logs this.
//
// # Health checks
//
// The engine runs command checks, and the driver runs network checks. The driver connects to the container's address, which requires that
// the engine's networks are reachable from the host. With a rootless or remote engine, it uses the published port instead. If there is
// none, the container has no health status, and the report explains why.
//
// # The network of the tasks
//
// Tasks that have a DNS server (runtime.Spec.DNS) join a per-node network. OpenNetwork creates it with a free subnet chosen by the engine.
// Half of the subnet is for tasks. The other half belongs to one more container, the gateway, which opens sockets there for the agent; see
// package gateway. The gateway runs a copy of the orch binary, and the engine restarts it whenever it exits. Its labels distinguish it from
// tasks.
//
// The network has IPv6 if the engine's default network has it, with unique local addresses that the machine translates. Services have only
// IPv4 addresses.
//
// Tasks send DNS queries directly to the gateway, using a resolv.conf that orch provides. The engine's own DNS server would answer with the
// hostnames of other containers first.
//
// Tasks see the addresses of clients from outside, which connect to a port of the node; see package snat.
//
// While a task runs, Watch polls /proc/PID/net for its listening ports, which requires no privileges. The engine must run on this machine
// and not be rootless.
//
// # Logs and registries
//
// Logging follows the engine's configuration (log-driver and log-opts in daemon.json). If it does not limit the files of the driver
// json-file, a container gets at most three files of 10 MB, so that they do not fill the disk. The oldest lines are lost then.
//
// Registry credentials come from the Docker CLI's configuration file, which docker login writes, and from its credential helpers. The proxy
// settings in that file apply to tasks, as with docker run.
package docker
