// Package pathmtu keeps connections between nodes working on a narrow path: one that drops large packets without the ICMP message by which
// TCP would adapt. That is known as a PMTU black hole (RFC 2923). Handshakes and heartbeats pass it, and the first full segment stalls its
// connection permanently.
//
// Linux's workaround, tcp_mtu_probing, is system-wide and off by default. A program can only set TCP_MAXSEG before it connects. The SYN
// announces that size, so it applies in both directions and only the dialing node needs to know it.
//
// A node therefore opens all connections through one [Dialer], which probes a path after each dial and then rechecks its paths in turn.
// When one turns out to be narrow, it resets the connections whose segments are too large. Their owners dial again, as after any break.
//
// Most narrow paths are residential links. Connections from a private address to a public one therefore always use segments that fit
// typical residential links.
//
// # Files
//
//   - dialer.go: the paths, and their sockets
//   - watch.go: scheduling probes
//   - measure.go: evaluating probe results
//   - probe.go: both ends of one probe
package pathmtu
