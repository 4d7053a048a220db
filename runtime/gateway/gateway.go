// Package gateway opens sockets in the network of the tasks. One half of it is the program in the gateway, a
// container in that network ([Serve]). The other half is an agent's connection to it ([Open]).
//
// The program opens a socket on request, and hands it to the agent. The agent accepts, reads and writes
// itself. So it needs no special rights, and no data goes through the program.
//
// The program keeps the sockets that listen. When the agent has ended, new connections wait in them until
// the next agent asks for the same sockets. Those that it has not asked for within a minute are closed.
// When no agent has come for ten seconds, the program answers DNS queries as far as it can.
//
// Both speak through a Unix socket. Whoever can open that may use the gateway, so it has to be in a folder
// of the agent's own. An agent sends one message for each request, and gets one for each response:
//
//	listen tcp 172.18.8.2:80   the socket that listens there
//	listen udp 172.18.8.2:53
//	close tcp 172.18.8.2:80    nobody listens there any more
//	socket tcp                 a new socket, to connect with
//	socket udp                 the same for datagrams
//	keep node :443             hold the socket of the machine that comes with the request, until no agent has come for ten seconds
//	inherit node :443          that socket
//	release node :443          close it; without a name, all of earlier agents
//	forward all                whose DNS queries to forward when no agent has come; or a bitmap of addresses, in base64
//
// The response is "ok" with the socket, or an error.
package gateway

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
)

// protocol is the first word of the greeting that the gateway's program sends. It changes if agents have to replace the gateways of
// earlier releases.
const protocol = "orch-gateway-2"

// maxMessage is the most bytes that a request or an answer may have.
const maxMessage = 512

// ErrOther is the error of Open if the program is of a release with another protocol.
var ErrOther = errors.New("the gateway container runs a different version of orch")

// greeting returns the first message that the gateway's program sends to each agent: its protocol and its addresses.
func greeting(addresses netip.Prefix) string { return protocol + " " + addresses.String() }

// readGreeting is the inverse of greeting.
func readGreeting(said string) (netip.Prefix, error) {
	first, rest, _ := strings.Cut(said, " ")
	if first != protocol {
		return netip.Prefix{}, ErrOther
	}
	return netip.ParsePrefix(rest)
}

// check fails unless a socket can listen at the address at. It must have a port, and be one of the gateway's addresses but the last,
// which is for broadcasts.
func check(at netip.AddrPort, addresses netip.Prefix) error {
	if a := at.Addr(); !addresses.Contains(a) || !addresses.Contains(a.Next()) {
		return fmt.Errorf("invalid gateway address %s: must be in %s, excluding the last address", a, addresses)
	}
	if at.Port() == 0 {
		return errors.New("cannot listen on port 0")
	}
	return nil
}
