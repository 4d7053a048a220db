// Package mesh lets tasks reach the services of the cluster by name, on any node. It runs on each node: it gives every service an address
// in the network of this node's tasks, answers their DNS queries with it, and proxies the connections to that address to a ready task of
// the service, which package balancer chooses.
//
// A node has one [Mesh], which works as follows:
//
//	m := mesh.Open(config)             // reads the addresses that were handed out before
//	go m.Run(ctx)                      // until the agent stops
//	m.Update(changed, projects, r)     // at the start, and whenever the table changes
//	m.SetTasks(tasks)                  // whenever a container has started, or the networks of its job have changed
//	m.SetPolicy(policy)                // whenever the networks of any job have changed
//	dns, err := m.Prepare(ctx, "shop") // before a container is created: for runtime.Spec.DNS
//	at, err := m.Local("shop", "db")   // before a process is started: for DB_HOST and DB_PORT
//	c, err := m.Dial(ctx, client, at)  // to a container of this node, for Config.Dial and other nodes
//	c, err := m.DialPacket(ctx, at)    // the same for datagrams, and Config.DialSession
//	m.Stats()                          // by job, for metrics and explanations
//	m.Closed(ports)                    // the ingress ports that cannot be opened here, for users
//
// # Names
//
// The service db of the project shop resolves as db within its project. Other tasks on its networks can also use that name, unless their
// own project has a db. If several services on a task's networks share a name, the oldest job wins. The names db.shop and shop-db work in
// all projects, as do the Compose container names shop-db-1 and shop_db_1. Jobs without a project belong to the project "default". If a
// name is ambiguous, the job with exactly that name wins. Service names take precedence over external DNS names.
//
// A host name with a dot, such as www.example.org, resolves to the service only if external DNS does not know it. Queries for tasks.db and
// for names without a dot are never forwarded.
//
// If a service has a single task, the service's names resolve to the task's own address inside that task, so that it can listen on them.
//
// The names tasks.db and tasks.db.shop have one address for each ready task, which leads to just that task. If no task is
// ready, they have one for each task that has a node. A task of the service finds its own address there, and reaches its peers
// whether they are ready or not. Other clients get addresses that refuse while their task is unready and another is ready. The name
// 0.tasks.db reaches task 0 alone, whether that is ready or not.
//
// # Isolation
//
// Under an isolated policy, a container finds and reaches only services with which it shares a network, and an internal one finds no
// names outside the cluster. The mesh knows a container by its source address. Ports on the node itself are open to all.
//
// # Addresses
//
// The addresses of services and of each project's DNS server are stable. An address is reused only when no unused address is left, and at
// least an hour after its owner was removed. If the addresses run out (a /21 has 2046), new services and projects get none, and the mesh
// logs this. Queries for such a service fail, and so does Prepare for such a project.
//
// New addresses are derived from names, so nodes with the same range nearly always agree on them.
//
// The address of a task is also stable, even when the task is replaced or moves. Tasks get half of the addresses at most, and those without
// one are left out of the answers.
//
// # Ports
//
// A service has a listener for each port that its ready tasks list. The gateway holds the client of any other TCP port while the mesh dials
// the tasks, and refuses it if none accepts. A gateway that cannot hold clients refuses them at once. When the last ready task
// of a port goes away, clients wait up to ten seconds for the next one. After that, they are refused too. They do not wait for a port
// that a task has opened for only a few seconds, as for passive FTP.
//
// UDP ports are those that the job names. Datagrams wait for the next task in the same way.
//
// Ingress ports, and those for domains, are opened on the node itself, and stay open while its agent restarts. Programs that run there
// without a container get a port on its loopback for each service they need, which leads to the lowest port that the service has at that
// moment. The port can be allocated before the service exists.
//
// # Limits
//
// A node proxies 16384 connections at once, or fewer if the agent's open file limit is low. Beyond that, the client or task with the most
// connections is refused or evicted first. A client waits up to ten seconds for a task to accept, and two seconds for each task.
//
// A node has 4096 UDP sessions at once, or fewer. Beyond that, the task with the most loses its oldest. Datagrams
// that do not fit into the queue of a port, 4 MiB, are dropped.
//
// At most 1024 DNS queries wait for servers outside the cluster, and as many DNS clients are connected.
// The task that has most of them is refused or evicted first.
package mesh
