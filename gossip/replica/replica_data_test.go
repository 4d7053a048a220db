package replica_test

import (
	"context"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/gossip/p2p"
	"github.com/exitae337/orchestergo/gossip/p2p/p2ptest"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/scenarios/memnet"
	"github.com/exitae337/orchestergo/scenarios/testkit"
)

// A replica syncs with a host that connects, unless the host only carries data.
func TestDataHostHasNoTable(t *testing.T) {
	for name, want := range map[string]bool{"node": true, "data host": false} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "t.db")
			synctest.Test(t, func(t *testing.T) {
				n := memnet.New(1)
				h, err := n.Node("a").Host(nil)
				testkit.Must(t, err)
				cfg := p2p.Config{DialOnly: true, Transport: n.Node("b").HostTransport}
				if !want {
					if cfg.Key, err = p2p.NewDataKey(); err != nil {
						t.Fatal(err)
					}
				}
				other, err := p2p.Open(cfg)
				testkit.Must(t, err)
				var syncs atomic.Int64
				r, err := replica.New(replica.Config{Host: h, Boot: "1", Path: path, Rules: testRules, Log: testLog(t),
					Alive: func() []peer.ID { return nil }, OnSync: func(time.Duration, error) { syncs.Add(1) }})
				testkit.Must(t, err)
				ctx, cancel := context.WithCancel(t.Context())
				done := make(chan error, 1)
				go func() { done <- r.Run(ctx) }()
				synctest.Wait()
				p2ptest.Connect(t, other, h)
				time.Sleep(time.Minute)
				if got := syncs.Load() > 0; got != want {
					t.Errorf("tried to sync: got %t, want %t", got, want)
				}
				cancel()
				if err := <-done; err != nil {
					t.Error(err)
				}
				_, _ = other.Close(), h.Close()
				time.Sleep(5 * time.Minute) // until libp2p's goroutines have ended
			})
		})
	}
}
