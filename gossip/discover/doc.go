// Package discover finds the nodes of a cluster for a machine that knows no address of them: on the
// local network by mDNS, and elsewhere by a DNS name.
//
// # mDNS
//
// A machine that wants to join asks the local network ([Find]), and the nodes whose users allow it answer
// ([Answer]). Nobody announces anything unasked. The query has a nonce and its HMAC, with a key from the cluster's
// secret. Only nodes of that cluster recognise it, and only the secret opens their answers. Others learn that the
// machines use orch, and nothing else.
//
// Nodes do not remember nonces, so anybody can replay a query. That is harmless: the responses are encrypted and
// rate limited. A recorded response does not match another query. Somebody who relays queries and responses
// between two networks can make a machine dial an address at which no node is. At worst that join fails, since the
// gossip key decides who is a member, and not this package.
//
// The packets are multicast, which no router passes on. They go through all interfaces, with IPv4 and
// IPv6, except those of container engines. Several nodes on one machine share the port, also with
// other programs such as Avahi. Over the loopback interface they find each other even without a
// network.
//
// A response has the node's advertised address. If the asking machine cannot reach that, it uses the response's
// source address.
//
// # DNS
//
// A [Name] stands for all nodes that its records name, SRV records with a port and A and AAAA records
// without.
//
// # Files
//
//   - responder.go, find.go: the two sides of mDNS
//   - locate.go: at which address a node is reached
//   - packet.go: their packets
//   - multicast.go, interfaces.go: the sockets, and where they send
//   - name.go: names in the DNS
package discover
