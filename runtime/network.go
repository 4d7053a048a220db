package runtime

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"time"
)

// NetworkDriver is a Driver whose tasks have a network of their own on this machine, in which orch
// can open sockets. Tasks reach the services of the cluster through it.
type NetworkDriver interface {
	Driver
	Filterer
	// OpenNetwork makes the network and its gateway, unless they exist, and returns the gateway. The
	// caller closes it. OpenNetwork fails with ErrNoNetwork if the engine can have none. Addresses can
	// differ from those before if the network had to be made again.
	OpenNetwork(ctx context.Context) (Gateway, error)
	// RemoveNetwork removes the gateway, the network and its filter. Without them it does nothing. It fails if
	// tasks use the network.
	RemoveNetwork(ctx context.Context) error
	// Resolvers returns the DNS servers that a new container would be told to ask, as host:port, the
	// preferred one first. They are asked from this machine.
	Resolvers() []string
}

// ErrNoNetwork is wrapped by the error of OpenNetwork if no later call can succeed, as with an engine
// on another machine.
var ErrNoNetwork = errors.New("tasks on this docker engine cannot reach services by name")

// ErrNoGateway is wrapped by the error of OpenNetwork if the engine works, but cannot run the gateway. Later calls may
// succeed.
var ErrNoGateway = errors.New("the docker engine cannot run orch's gateway container")

// ProbePort is a TCP port that tasks are not expected to use. A refused connection to it proves that
// the network works, and the task does not notice.
const ProbePort = 1

// A BridgeGateway is a Gateway that can reach more than tasks, so that their network can be tested without them.
type BridgeGateway interface {
	Gateway
	// BridgeAddress returns the host's address in the network.
	BridgeAddress() netip.Addr
	// WithProbeContainer starts an idle container in the network, calls probe with its address, and removes the container.
	WithProbeContainer(ctx context.Context, probe func(netip.Addr)) error
}

// A TranslatingGateway is a Gateway that can show tasks the addresses of some clients.
type TranslatingGateway interface {
	Gateway
	// PreservesAddress reports whether Dial uses the address of this client as the source.
	PreservesAddress(client netip.Addr) bool
}

// HoldTime is how long a [HeldClient] waits at least. Soon after that, the kernel refuses it.
const HoldTime = 2500 * time.Millisecond

// A HeldClient is connecting to a TCP port of the gateway that has no listener, and has had no answer yet.
type HeldClient struct {
	From, To netip.AddrPort
	// Accept completes the handshake. It may be called once.
	Accept func(context.Context) (net.Conn, error)
}

// Gateway opens sockets in the network of the tasks. Its methods are safe for concurrent use.
type Gateway interface {
	// Addresses returns the addresses of the gateway. It listens on all but the last one, which is for
	// broadcasts. Containers get none of them.
	Addresses() netip.Prefix
	// Listen listens on a TCP port of the gateway. If an earlier agent has listened on the port, the caller inherits that socket, with
	// the connections that wait in it. Sockets of earlier agents that nobody asks for within a minute of OpenNetwork are closed.
	Listen(netip.AddrPort) (net.Listener, error)
	// ListenPacket is like Listen for UDP.
	ListenPacket(netip.AddrPort) (net.PacketConn, error)
	// Hold calls serve in a new goroutine for each client of a TCP port without a listener. The client is refused if serve returns without
	// accepting it. That lasts until another agent calls Hold, or the result is closed, which waits for the calls of serve. Hold requires
	// root and support by the kernel.
	Hold(serve func(HeldClient)) (io.Closer, error)
	// Dial connects to a TCP port of a task, or of the gateway's own loopback. The task sees the address of
	// client, if client is valid and that is possible, and otherwise one of the gateway.
	Dial(ctx context.Context, client, to netip.AddrPort) (net.Conn, error)
	// DialPacket returns a socket that sends datagrams to a UDP port of a task, and gets those with which it
	// answers. The result is a *net.UDPConn. The task sees an address of the gateway. If it is known not to
	// listen on the port, the error wraps ECONNREFUSED.
	DialPacket(to netip.AddrPort) (net.Conn, error)
	// Keep has the gateway hold a duplicate of a listener of the machine under a name. When no agent is connected, clients wait in it for
	// ten seconds. Then the gateway closes it, so that they try another machine.
	Keep(name string, l *net.TCPListener) error
	// Inherit returns a listener that an earlier agent has had the gateway keep. The gateway goes on keeping it.
	Inherit(name string) (net.Listener, error)
	// Release closes the duplicate of the named listener or, for "", of those that this agent has neither kept nor inherited.
	Release(name string) error
	// LimitForwarding says whose DNS queries the gateway forwards while no agent is connected: those of all tasks or, if limited, only of
	// the tasks at these addresses.
	LimitForwarding(limited bool, to []netip.Addr) error
	// Done returns a channel that is closed when the gateway has ended, or after Close. All results of Listen and ListenPacket are
	// closed then. Connections are not closed, but those through a gateway that has ended are dead.
	Done() <-chan struct{}
	// Close ends the agent's use of the gateway, which goes on running. Listeners that are still open stay in the gateway for the next
	// agent, with the connections that wait in them. To free a port, close its listener first.
	Close() error
}
