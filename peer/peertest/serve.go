package peertest

import (
	"context"
	"net"

	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/memnet"
)

// ServeAPI serves the HTTP API of the agent until the test ends, and returns how [rest.NewClientWithDialers] connects to
// it. Like the socket of a node, it needs no token, and no fault of the network touches it.
func (a *Agent) ServeAPI() rest.DialFunc {
	c := a.node.Cluster
	c.T.Helper()
	local := memnet.New(0).Node(a.node.Name)
	l, err := local.Listen(7070)
	testkit.Must(c.T, err)
	server := rest.NewServer(rest.Config{Service: a.Peer, View: a.View, Revision: a.Revision, Log: c.logger()}).HTTP()
	go func() { _ = server.Serve(l) }() // it fails only when it is closed
	c.T.Cleanup(func() { _ = server.Close() })
	return func(ctx context.Context) (net.Conn, error) { return local.Dial(ctx, "tcp", l.Addr().String()) }
}
