// Package reload replaces an agent with a successor, while the old process keeps serving its open connections.
//
// systemctl reload runs [Start] in the agent's unit, with the current settings. The handover has five steps:
//
//  1. The successor starts and reads its flags. Then it asks the agent to release the node ([Succeed]).
//  2. The agent announces its shutdown to the other nodes, and frees the table, the data directory, and the ports of the node and its API
//     ([Successor.Release]). It lingers: it still accepts and proxies connections to the last known tasks.
//  3. The successor starts the node as after any restart, but accepts no connections for tasks yet.
//  4. Once connected to the other nodes, the successor asks the old agent to retire ([Predecessor.Retire]). The old agent tells the other
//     nodes to make new data connections, hands over its listeners, and names the successor to systemd as the main process
//     ([Successor.Appoint]).
//  5. The old agent exits when its last connection closes, or when the context from [Stay] is canceled.
//
// If the successor exits before step 4, the agent starts the node again with its own settings, as its own successor.
//
// The agents communicate over a Unix socket in the data directory. They may run different releases, so the message format must not change:
//
//	successor: {"pid":1234}
//	agent:     {"boots":["k3j2h4g5"],"peers":2}
//	successor: {}
//	agent:     {"listener":":443"} with a socket, for each listener; then {}
//
// # Terms
//
// An old agent lingers while it accepts connections although it has given up the node. It retires when it accepts no new ones.
package reload
