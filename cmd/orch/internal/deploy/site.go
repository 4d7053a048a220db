package deploy

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"runtime"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// A site says how this machine relates to the cluster. Its nodes are zero until a stage needs them.
type site struct {
	self   api.Node // the node that answers the requests
	host   api.Node // the node whose paths the services mount: that of the plan's NodeDir, or else self
	remote bool     // self is not this machine, as on a laptop or in CI
}

// findSelf sets st.self and st.remote.
func (st *site) findSelf(ctx context.Context, c console.Client) error {
	self, err := c.Node(ctx, "self")
	if err != nil {
		return fmt.Errorf("cannot identify the connected node: %w", err)
	}
	st.self = self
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

	own, _ := net.InterfaceAddrs() // without them, only loopback is known
	return ip.IsLoopback() || slices.ContainsFunc(own, func(a net.Addr) bool {
		n, ok := a.(*net.IPNet)
		return ok && n.IP.Equal(ip)
	})
}

// platformOf returns the platform for which the image of s is built. A laptop often has another processor than the nodes.
func (st *site) platformOf(s *compose.Service) string {
	if st.remote {
		return cmp.Or(s.Platform, "linux/"+st.self.Arch)
	}
	return "linux/" + runtime.GOARCH
}
