// Package pathmtu keeps connections between nodes working on a narrow path: one that drops large packets without the ICMP message by which
// TCP would adapt. That is known as a PMTU black hole (RFC 2923). Handshakes and heartbeats pass it, and the first full segment stalls its
// connection for good.
//
// Linux's remedy, tcp_mtu_probing, is off by default, and a setting of the whole machine. What a program can set is TCP_MAXSEG, and only
// before it connects. The SYN then announces that size, so it holds in both directions, and only the node that dials has to know.
//
// So all connections of a node are opened by one [Dialer]. It probes a path after each dial, and its paths in turn from then on. When one
// turns out to be narrow, it resets the connections whose segments are too large. Their owners dial again, as after any break.
//
// Most narrow paths are the lines of homes. So from a private address to a public one, segments are always small enough for the usual ones.
//
// # Files
//
//   - dialer.go: the paths, and their sockets
//   - watch.go: when which path is probed
//   - measure.go: what follows from probes
//   - probe.go: both ends of one probe
package pathmtu
