// Package p2p carries the messages between nodes. Each pair of nodes shares one libp2p connection, and each exchange uses its own stream.
//
// # Connections
//
// [Open] returns the libp2p host of a node. Connections use TCP. When a process dies, the kernel
// closes its connections, so the other nodes notice within milliseconds. With QUIC, which libp2p
// also offers, they would notice only after a timeout of more than half a minute. QUIC also does
// not support private networks.
//
// Noise encrypts the connections and proves the ID of the peer, so a message never has to say who
// sent it. The key of the private network is derived from the cluster's secret, and without it a
// connection fails before the handshake. The private network encrypts everything a second time. Each connection drops
// that cipher after the handshake, and both ends prove within Noise that they have its key.
//
// # Streams
//
// On a stream, each side sends frames: JSON, preceded by its length. The input and output of commands are frames
// too, but not JSON. [Request] sends one frame and reads the response. A [Client] reuses its streams for many
// requests. [Server] handles the streams that other nodes open.
//
// A peer that has the cluster's secret may still be faulty or hostile. So every protocol limits the
// size of a frame ([wire.Limits]), the number of open streams for one peer and for all ([StreamLimit]),
// and the time that a stream may take.
//
// # Files
//
//   - host.go, listen.go, log.go: the libp2p host of a node
//   - addresses.go: dialling a peer only at its advertised address
//   - circuit.go: connections through a relay
//   - retire.go: connections that stay only for their open streams
//   - filter.go: private addresses, to which a machine on the internet sends nothing
//   - window.go: how much of a stream may be in flight
//   - pings.go, pulse.go: keepalives
//   - data.go: distinguishing a member from its data host, which carries task traffic
//   - bulk_linux.go, sockets.go: giving other packets priority over task traffic
//   - handshake.go, batch.go: avoiding double encryption, and batching system calls
//   - plaintext.go: the unencrypted handshake of tests
//   - stream.go, client.go: streams that carry frames
//   - serve.go, streamlimit.go: handlers of streams, and how many are open at once
package p2p
