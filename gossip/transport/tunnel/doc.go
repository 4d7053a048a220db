// Package tunnel proxies TCP connections and UDP datagrams between tasks of different nodes.
//
// A node asks another for a connection to one of its tasks with [Tunnel.Dial]. The other node
// connects to the task, and from then on [JoinWatched] copies between the two ends. Each connection is a
// stream of libp2p, so it is encrypted, and no port is open but that of the nodes.
//
// Datagrams go over streams too, one session for each sender ([Tunnel.DialSession]). Each arrives whole, or not at
// all. Nodes of version 0.2.0 refuse such streams.
//
// # The data connection
//
// These streams do not share the connection on which nodes talk to each other. There, the messages by which nodes
// notice failures would wait behind somebody's backup. So a node has a second libp2p host, the data host, which
// does not listen. It dials the main port of other nodes, and the data connection that results is used in both
// directions.
//
// Only one of two nodes may be able to dial the other, which is behind a router, say. So whoever
// dialled the main connection dials the data connection too. The other side asks for that over the
// main connection. It is made when it is first needed, and made again when it is needed after it
// broke. Across NAT it is made at once, and through the same relay as the main connection.
//
// The data host has an identity of its own. When it connects, it proves with a signature to which node it belongs.
// Its ID shows that it is no member ([p2p.IsData]).
//
// Other bulk, such as images, goes over the data connection too, by protocols of its own: see
// [Tunnel.Handle] and [Tunnel.Open].
//
// # Limits
//
// Two nodes proxy at most 4,000 connections in each direction, and the tasks of one node take 16,384 from all
// others. At these limits, the largest user gives way: its next connection is refused with [Busy], or its oldest
// one is reset for that of another user. A node knows the users of its own connections. Of those that come from
// other nodes, it knows the node and the task. A connection whose reader has stopped takes up to 256 KiB, or more
// if it was very fast before: up to 8 MiB, and 256 MiB for all such connections together. An idle one takes about
// 25 KiB on each node.
//
// A node has up to [MaxSessions] UDP sessions to others, and accepts as many from them.
//
// Connections that carry nothing stay open for as long as both ends want.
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
