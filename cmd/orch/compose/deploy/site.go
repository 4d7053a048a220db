package deploy

import (
	"context"
	"fmt"
	"net"
	"os"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// A site describes how this machine relates to the cluster. Its nodes are zero values until a stage looks them up.
type site struct {
	connected api.Node // the connected node, which serves the API requests
	host      api.Node // the node whose paths the services mount: the node in the plan's NodeDir, or else the connected node
	remote    bool     // the connected node is not this machine, as on a laptop or in CI
}

// findConnectedNode looks up the connected node and determines whether it is a different host than this machine.
func (st *site) findConnectedNode(ctx context.Context, c console.Client) error {
	self, err := c.Node(ctx, "self")
	if err != nil {
		return fmt.Errorf("cannot identify the connected node: %w", err)
	}
	st.connected = self
	st.remote = console.OverSSH(c) || !isLocal(self)
	return nil
}

// isLocal reports whether node runs on this machine: it has this machine's host name, or one of its addresses. Neither test is
// enough alone, since a node can have any name, and can advertise the address of a router.
func isLocal(node api.Node) bool {
	if name, err := os.Hostname(); err == nil && name == node.Name {
		return true
	}

	host, _, err := net.SplitHostPort(node.Address)
	ip := net.ParseIP(host)
	if err != nil || ip == nil {
		return false
	}

	if ip.IsLoopback() {
		return true
	}

	localAddrs, _ := net.InterfaceAddrs() // on error, only loopback addresses match
	return slices.ContainsFunc(localAddrs, func(a net.Addr) bool {
		n, ok := a.(*net.IPNet)
		return ok && n.IP.Equal(ip)
	})
}
