package agentcmd

import (
	"context"
	"errors"
	"fmt"
	"io"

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
		return nil, fmt.Errorf("cluster %s: %w: does one there run with --discover, and do firewalls let port 5353/udp through? Or name a node: orch join HOST",
			secret.ClusterID(), err)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: name a node instead: orch join HOST", err)
	}
	return tellFound(env.Stderr, secret.ClusterID(), nodes), nil
}

// tellFound prints the nodes that mDNS has found, and returns the addresses to join through: at most as many as a join request may
// name.
func tellFound(w io.Writer, cluster string, nodes []discover.Found) (peers []string) {
	fmt.Fprintf(w, "found %s of cluster %s on the local network", output.Count(len(nodes), "node"), cluster)
	if len(nodes) > 1 {
		fmt.Fprint(w, ", joining through whichever answers")
	}
	fmt.Fprintln(w, ":")
	for _, n := range nodes {
		closed := ""
		if !n.Reached {
			closed = "  (accepts no connection from here)"
		}
		fmt.Fprintf(w, "  %s  %s%s\n", n.Addr, output.Clean(n.Name), closed)
		if len(peers) < api.MaxJoinPeers {
			peers = append(peers, n.Addr.String())
		}
	}
	return peers
}
