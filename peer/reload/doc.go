// Package reload replaces an agent with a successor, while the old process stays for its open connections.
//
// systemctl reload runs [Start] in the agent's unit, with the settings as they are now. From there:
//
//  1. The successor starts and reads its flags. Then it asks the agent to release the node ([Succeed]).
//  2. The agent says goodbye to the other nodes, and frees the table, the data directory, and the ports of the node and its API
//     ([Successor.Release]). It lingers: it still accepts and carries connections, to the tasks that it has last known.
//  3. The successor starts the node as after any restart, but accepts no connections for tasks yet.
//  4. When it has met the other nodes, it has the agent retire ([Predecessor.Retire]). That tells the other nodes to make new data
//     connections, hands over its listeners, and names the successor to systemd as the main process ([Successor.Appoint]).
//  5. The old agent ends with its last connection, or when [Stay] says so.
//
// If the successor ends before step 4, the agent starts the node again with its own settings, as its own successor.
//
// The two talk through a Unix socket in the data directory. Agents of different releases do, so the messages keep their spelling:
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
