package requests_test

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime/fake"
	"github.com/exitae337/orchestergo/scenarios/tests/historytest"
)

func clientOver(t *testing.T, dial rest.DialFunc) *rest.Client {
	client, err := rest.NewClientWithDialers([]string{"node"}, "", map[string]rest.DialFunc{"node": dial})
	testkit.Must(t, err)
	t.Cleanup(client.Close)
	return client
}

// keyless writes without idempotency keys, as curl does.
type keyless struct {
	*peertest.Agent
	reader *rest.Client
}

func (k keyless) Job(ctx context.Context, name string) (api.Job, error) {
	return k.reader.Job(ctx, name)
}

func TestRequestsForOneJobAreLinearizable(t *testing.T) {
	historytest.SkipUnlessWanted(t)
	for _, tt := range []struct {
		nodes   int
		lookups bool // without them, each node responds from its own table
	}{{2, true}, {5, true}, {20, true}, {5, false}} {
		t.Run(fmt.Sprintf("nodes=%d/lookups=%t", tt.nodes, tt.lookups), func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: tt.nodes, Silent: true}, func(t *testing.T, c *peertest.Cluster) {
				c.Pass(5 * time.Second)
				c.Net.SetDelay(0, 10*time.Millisecond)
				if !tt.lookups {
					c.Intercept(replica.LookupProtocol, peertest.Reset)
				}

				var nodes []api.Service
				for _, n := range c.Nodes {
					client := clientOver(t, n.Agent.ServeAPI())
					nodes = append(nodes, client, keyless{n.Agent, client})
				}
				work := historytest.Workload{Nodes: len(nodes), Job: peertest.Service("web", 0), Clients: 6}
				work.Node = func(i int) api.Service { return nodes[i] }

				got, err := work.IsLinearizable(t.Context(), 40)
				testkit.Must(t, err)
				if got != tt.lookups {
					t.Errorf("linearizable: got %t, want %t", got, tt.lookups)
				}
			})
		})
	}
}

// holdStreams stops the exchange of records with a node until resume is called. Gossip continues, as during a short stall.
func holdStreams(c *peertest.Cluster, n *peertest.Node, protocols ...protocol.ID) (resume func()) {
	resumed, resume := context.WithCancel(c.T.Context())
	victim := n.Agent.Host.ID()
	for _, id := range protocols {
		c.Intercept(id, func(s network.Stream, serve network.StreamHandler) {
			isSlow := s.Conn().RemotePeer() == victim && id == replica.SyncProtocol
			if s.Conn().LocalPeer() == victim || isSlow {
				<-resumed.Done()
				time.Sleep(50 * time.Millisecond) // the requests of clients win the race
			}
			serve(s)
		})
	}
	return resume
}

func TestRetriesTakeEffectOnceUnderFaults(t *testing.T) {
	historytest.SkipUnlessWanted(t)
	for _, lookups := range []bool{true, false} {
		t.Run(fmt.Sprintf("lookups=%t", lookups), func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 5, Silent: true, OwnOracle: true}, func(t *testing.T, c *peertest.Cluster) {
				c.Script(fake.Behaviour{Ends: true, RunFor: 300 * time.Millisecond})
				c.Pass(5 * time.Second)
				c.Net.SetDelay(0, 2*time.Millisecond)
				stalled := []protocol.ID{replica.PushProtocol, replica.SyncProtocol, replica.LookupProtocol}
				if !lookups {
					stalled = stalled[:2]
					c.Intercept(replica.LookupProtocol, peertest.Reset)
				}

				clients := make([]atomic.Pointer[rest.Client], len(c.Nodes))
				connect := func(i int, stall time.Duration) {
					dial, wakesAt := c.Nodes[i].Agent.ServeAPI(), time.Now().Add(stall)
					clients[i].Store(clientOver(t, func(ctx context.Context) (net.Conn, error) {
						time.Sleep(time.Until(wakesAt))
						return dial(ctx)
					}))
				}
				for i := range c.Nodes {
					connect(i, 0)
				}

				work := historytest.Workload{Nodes: len(clients), Job: peertest.Batch("once", 1), Clients: 4}
				work.Node = func(i int) api.Service { return clients[i].Load() }
				removed := work.RunWithRetries(deadlineIn(t, 5*time.Minute), func() {
					for i, n := range c.Nodes {
						resume := holdStreams(c, n, stalled...)
						connect(i, 4*time.Second)
						time.Sleep(4 * time.Second)
						resume()
						time.Sleep(time.Second)
					}
					for i, end := range []func(){c.Nodes[0].Stop, func() { c.Kill(c.Nodes[1]) }} {
						end()
						time.Sleep(2 * time.Second)
						c.Nodes[i].Start()
						connect(i, 0)
						time.Sleep(3 * time.Second)
					}
				})
				c.Pass(10 * time.Second)

				anomalies := repeatedJobs(c, removed)
				if len(removed) < 10 || (len(anomalies) == 0) != lookups {
					t.Errorf("got %d removed jobs and the anomalies %q, want some of those only without lookups", len(removed), anomalies)
				}
			})
		})
	}
}

func deadlineIn(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// repeatedJobs describes the jobs that have run twice, or exist although they were removed.
func repeatedJobs(c *peertest.Cluster, removed []string) (anomalies []string) {
	started := map[string]bool{}
	for _, entry := range c.History() {
		if entry.Event != fake.Starting {
			continue
		}
		if started[entry.Labels.Job] {
			anomalies = append(anomalies, entry.Labels.Job+" ran twice")
		}
		started[entry.Labels.Job] = true
	}

	for _, name := range removed {
		if _, err := c.Nodes[2].Agent.Job(c.T.Context(), name); err == nil {
			anomalies = append(anomalies, name+" came back")
		}
	}
	return anomalies
}
