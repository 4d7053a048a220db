// Package discover finds a cluster's nodes without a known address, using mDNS on the local network and DNS elsewhere.
//
// # mDNS
//
// A joining host queries the local network ([Find]), and nodes that have discovery enabled respond ([Answer]). There are no unsolicited
// announcements. A query contains a nonce and its HMAC, with a key derived from the cluster secret. Only that cluster's nodes recognize the
// query, and decrypting their responses requires the secret. An observer learns only that the hosts use orch.
//
// Nodes do not remember nonces, so anybody can replay a query. That is harmless: the responses are encrypted and rate limited. A recorded
// response does not match another query. Somebody who relays queries and responses between two networks can make a host dial a wrong
// address. At worst that join fails, since the gossip key decides who is a member, and not this package.
//
// The packets are multicast, so routers do not forward them. They are sent on all interfaces, with IPv4 and IPv6, except those of container
// engines. Several nodes on one machine share the port, also with other programs such as Avahi. Over the loopback interface they find each
// other even without a network.
//
// A response has the node's advertised address. If the asking machine cannot reach that, it uses the response's
// source address.
//
// # DNS
//
// A [Name] resolves to all nodes in its SRV, A and AAAA records. Only SRV records include a port.
//
// # Files
//
//   - responder.go, find.go: the two sides of mDNS
//   - locate.go: at which address a node is reached
//   - packet.go: their packets
//   - multicast.go, interfaces.go: the sockets, and where they send
//   - name.go: names in the DNS
package discover
