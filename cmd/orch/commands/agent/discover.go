package agent

import (
	"context"
	"errors"
	"fmt"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/gossip/discover"
	"github.com/exitae337/orchestergo/peer/identity"
)

// findPeers finds the nodes of the join token's cluster on the local network by mDNS, prints them, and returns their addresses.
func findPeers(ctx context.Context, env *console.Env, f *agentFlags) ([]string, error) {
	token, err := f.Token(ctx)
	if err != nil {
		return nil, err
	}
	secret, err := identity.ParseToken(token)
	if err != nil {
		return nil, api.Errorf(api.Invalid, "%v", err)
	}
	// Keep the token, since standard input can be read only once. Like a token from a flag, it decides which cluster the node joins.
	f.Token, f.TokenGiven = func(context.Context) (string, error) { return token, nil }, true
	nodes, err := discover.Find(ctx, secret.DiscoveryKey())
	if errors.Is(err, discover.ErrNobody) {
		return nil, fmt.Errorf("cluster %s: %w; check that a node runs with --discover and that firewalls allow port 5353/udp, or specify a node: orch join HOST",
			secret.ClusterID(), err)
	}
	if err != nil {
		return nil, fmt.Errorf("%w; specify a node instead: orch join HOST", err)
	}
	return tellFound(env.Report(), secret.ClusterID(), nodes), nil
}

// tellFound prints the nodes that mDNS has found, and returns the addresses to join through: at most as many as a join request may
// name.
func tellFound(report output.Reporter, cluster string, nodes []discover.Found) (peers []string) {
	choice := ""
	if len(nodes) > 1 {
		choice = ", joining through any node that responds"
	}
	report.Notef("found %s of cluster %s on the local network%s:", output.Count(len(nodes), "node"), cluster, choice)

	for _, n := range nodes {
		closed := ""
		if !n.Reached {
			closed = "  (unreachable from this host)"
		}
		report.Notef("  %s  %s%s", n.Addr, n.Name, closed)
		if len(peers) < api.MaxJoinPeers {
			peers = append(peers, n.Addr.String())
		}
	}
	return peers
}
