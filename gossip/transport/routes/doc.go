// Package routes finds out how this node reaches each member, and carries gossip to those that it cannot dial, as behind NAT.
//
// # Dialable members
//
// A member is dialable if it answers a probe at its gossip address, and its peer port is open. The probe names the boot and needs the
// cluster's key, so another machine with the same private address cannot answer it. A [Router] probes after each new connection, and an
// undialable member again every 45 s at most. Nodes have no fixed roles, and the results are neither gossiped nor stored. Reachability can
// be asymmetric: a host behind NAT can dial a server, but not the reverse.
//
// For members that can dial each other, this package only probes.
//
// # Gossip streams
//
// On each connection with an undialable member, and on each relayed one, the Router keeps a stream that carries Serf's packets. Serf's
// exchanges of state get a stream each on that connection. So gossip also works where UDP is blocked. A path that drops large packets
// has such a stream too, since datagrams do not adapt to it ([Router.SetNarrow]).
//
// A gossip stream has a heartbeat each second. If nothing arrives for 3 s and four round trips, its connection is closed, and the caller
// makes a new one. That keeps the mapping of a NAT router alive, and notices a new public address, a restarted router or a vanished relay,
// for which libp2p needs up to 40 s. Heartbeats are also evidence of life: on a full uplink Serf's probes are all late, and Serf alone
// would declare the member failed ([Router.HeardUntil]).
//
// # Relays
//
// If two nodes have had no connection for two seconds, one of them asks a few others to relay it ([Router.Connect]). When a relayed member
// turns out to be dialable, the connection is closed and made directly. After [Router.NoteBrokenPath], a relay is asked at once.
//
// # Files
//
//   - router.go: what is known of each member
//   - probe.go: whether a member is dialable
//   - stream.go: gossip streams, and their heartbeats
//   - connect.go: connecting directly or through a relay
package routes
