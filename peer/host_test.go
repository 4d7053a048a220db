package peer_test

import (
	"fmt"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	libp2ppeer "github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/rpc"
)

// Hundreds of nodes behind one address can connect at once, and again after their connections were
// lost. If one address opens far too many connections, other addresses can still connect.
func TestManyNodesOfOneAddress(t *testing.T) {
	for _, from := range []string{"/ip4/10.1.2.3/tcp/7072", "/ip6/fd00::3/tcp/7072"} {
		limits, err := peer.OpenLimits()
		testkit.Must(t, err)
		defer limits.Close()
		call := func(from string) (network.ConnManagementScope, error) {
			return limits.OpenConnection(network.DirInbound, true, ma.StringCast(from))
		}
		for range 2 {
			var open []network.ConnManagementScope
			for n := range 250 {
				conn, err := call(from)
				if err != nil {
					t.Fatalf("connection %d from %s: %v", n+1, from, err)
				}
				open = append(open, conn)
			}
			for _, conn := range open {
				conn.Done()
			}
		}
		refused := 0
		for range 2000 {
			if _, err := call(from); err != nil {
				refused++
			}
		}
		if refused < 1000 {
			t.Errorf("of 2,000 connections at once from %s only %d were refused, want at least 1,000", from, refused)
		}
		if _, err := call("/ip4/10.1.2.4/tcp/7072"); err != nil {
			t.Errorf("after that, another address was refused: %v", err)
		}
	}
}

// Users read as many logs as they are allowed to, from many nodes and in both directions. The nodes
// can still open the streams that they need for themselves.
func TestReadersLeaveStreamsToNodes(t *testing.T) {
	limits, err := peer.OpenLimits()
	testkit.Must(t, err)
	defer limits.Close()
	open := func(conn network.ConnManagementScope, dir network.Direction, id protocol.ID, streams int) {
		t.Helper()
		for n := range streams {
			s, err := limits.OpenStream(conn.PeerScope().Peer(), dir)
			if err == nil {
				err = s.SetProtocol(id)
			}
			if err == nil {
				// yamux reserves this for each stream.
				err = conn.PeerScope().ReserveMemory(256<<10, network.ReservationPriorityAlways)
			}
			if err != nil {
				t.Fatalf("%s stream %d of %s: %v", dir, n+1, id, err)
			}
		}
	}
	var conns []network.ConnManagementScope
	for range rpc.MaxLogStreams / rpc.MaxLogStreamsPerNode {
		conn, err := limits.OpenConnection(network.DirInbound, true, ma.StringCast("/ip4/10.1.2.3/tcp/7072"))
		testkit.Must(t, err)
		testkit.Must(t, conn.SetPeer(libp2ppeer.ID(fmt.Sprint("n", len(conns)))))
		conns = append(conns, conn)
	}
	both := []network.Direction{network.DirInbound, network.DirOutbound}
	for _, conn := range conns {
		for _, dir := range both {
			open(conn, dir, "/orch/logs/1", rpc.MaxLogStreamsPerNode)
			open(conn, dir, "/orch/read/1", rpc.MaxRequestsPerNode)
		}
	}
	for _, conn := range conns {
		for _, dir := range both {
			for _, id := range []protocol.ID{"/orch/data/1", "/orch/bid/1", "/orch/award/1", "/orch/push/1", "/orch/sync/1"} {
				open(conn, dir, id, 32)
			}
		}
	}
}
