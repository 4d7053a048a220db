// Package tunnel proxies TCP connections and UDP datagrams between tasks of different nodes.
//
// A node asks another for a connection to one of its tasks with [Tunnel.Dial]. The other node connects to the task, and from then on
// [JoinWatched] copies between the two ends. Each connection is a stream of libp2p, so it is encrypted, and needs no additional open port.
//
// Datagrams go over streams too, one session for each sender ([Tunnel.DialSession]). Each arrives whole, or not at all.
//
// # The data connection
//
// These streams do not use the main connection between nodes, where bulk traffic would delay failure detection. So a node has a second
// libp2p host, the data host, which does not listen. It dials the main port of other nodes, and the data connection that results is used in
// both directions.
//
// Sometimes only one of two nodes can dial the other, for example behind NAT. The node that dialed the main connection therefore also dials
// the data connection, and the other node requests it over the main connection. The data connection is opened and reopened on demand.
// Across NAT it is opened immediately, through the same relay as the main connection.
//
// The data host has an identity of its own. When it connects, it proves with a signature to which node it belongs. Its ID shows that it is
// not a member ([p2p.IsData]).
//
// Other bulk transfers, such as images, use their own protocols on the data connection: see [Tunnel.Handle] and [Tunnel.Open].
//
// # Limits
//
// Two nodes proxy at most 4,000 connections in each direction, and the tasks of one node accept at most 16,384 from all other nodes. At
// these limits, the user with the most connections yields: its next connection is refused with [Busy], or its oldest is reset to admit
// another user. Outgoing connections are counted by user, and incoming connections by node and task. A connection whose reader has stopped
// takes up to 256 KiB, or more if it was very fast before: up to 8 MiB, and 256 MiB for all such connections together. An idle one takes
// about 25 KiB on each node.
//
// A node has up to [MaxSessions] UDP sessions to others, and accepts as many from them.
//
// Idle connections do not time out.
//
// # Files
//
//   - tunnel.go: the two hosts of a node, and the limits
//   - connect.go, hello.go: the data connection, and which node is at its other end
//   - retire.go: a data connection that stays only for its open streams
//   - dial.go, refusal.go: a connection to a task of another node, or why there is none
//   - session.go: datagrams to a task
//   - serve.go: connections that other nodes ask for
//   - protocol.go: further protocols
//   - join.go: copying between two connections
package tunnel
