package tunnel_test

import (
	"context"
	"io"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
)

// The benchmarks compare ways to proxy the same traffic, in one process and over loopback. Only
// their ratios say something.

// openWays opens two nodes, and returns the addresses at which the task of the second is reached:
// directly, and through both nodes.
func openWays(b *testing.B, serve func(*net.TCPConn)) map[string]string {
	b.Helper()
	near, far := openPair(b)
	task := far.replaceTask(b)
	gateway := testkit.Listen(b)
	go serveTask(task, serve)
	go serveTask(gateway, func(c *net.TCPConn) {
		to, err := near.Dial(context.Background(), "user", far.main.ID(), "echo", 80)
		if err != nil {
			b.Error(err)
			c.Close()
			return
		}
		tunnel.JoinWatched(context.Background(), c, to, nil, nil)
	})
	return map[string]string{"direct": task.Addr().String(), "other-node": gateway.Addr().String()}
}

func reportTimes(b *testing.B, took []time.Duration) {
	b.Helper()
	slices.Sort(took)
	b.ReportMetric(float64(took[len(took)/2].Microseconds())/1000, "p50-ms")
	b.ReportMetric(float64(took[len(took)*99/100].Microseconds())/1000, "p99-ms")
}

func BenchmarkConnectAndRequest(b *testing.B) {
	for way, addr := range openWays(b, echo) {
		b.Run(way, func(b *testing.B) {
			var took []time.Duration
			for b.Loop() {
				began := time.Now()
				c, err := net.Dial("tcp", addr)
				if err != nil {
					b.Fatal(err)
				}
				if err := says(c.(*net.TCPConn)); err != nil {
					b.Fatal(err)
				}
				took = append(took, time.Since(began))
				c.Close()
			}
			reportTimes(b, took)
		})
	}
}

// The task sends as fast as it can. CPU time is that of both nodes, the task and the client.
func BenchmarkOneStream(b *testing.B) {
	for way, addr := range openWays(b, send) {
		b.Run(way, func(b *testing.B) {
			c, err := net.Dial("tcp", addr)
			testkit.Must(b, err)
			defer c.Close()
			buf := make([]byte, 1<<20)
			b.SetBytes(int64(len(buf)))
			used := testkit.CPUTime(b)
			bytes := 0
			for b.Loop() {
				if _, err := io.ReadFull(c, buf); err != nil {
					b.Fatal(err)
				}
				bytes += len(buf)
			}
			gbit := float64(bytes) * 8 / 1e9
			b.ReportMetric(gbit/b.Elapsed().Seconds(), "Gbit/s")
			b.ReportMetric((testkit.CPUTime(b)-used).Seconds()/gbit, "cpu-s/Gbit")
		})
	}
}

func send(c *net.TCPConn) {
	defer c.Close()
	for buf := make([]byte, 64<<10); ; {
		if _, err := c.Write(buf); err != nil {
			return
		}
	}
}

// A small message on the main connection, beside eight streams that take all they can get: in the
// data connection, and in the main one.
func BenchmarkMessageBesideBulk(b *testing.B) {
	for _, bulk := range []string{"none", "data-connection", "main-connection"} {
		b.Run(bulk, func(b *testing.B) {
			near, far := openPair(b)
			task := far.replaceTask(b)
			go serveTask(task, send)
			far.main.SetStreamHandler("/bulk", func(s network.Stream) {
				c, err := net.Dial("tcp", task.Addr().String())
				if err == nil {
					tunnel.JoinWatched(context.Background(), c.(*net.TCPConn), s, nil, nil)
				}
			})
			far.main.SetStreamHandler("/echo", func(s network.Stream) { _, _ = io.Copy(s, s) })
			for range 8 {
				var c tunnel.Conn
				var err error
				switch bulk {
				case "data-connection":
					c, err = near.dial(b, far)
				case "main-connection":
					c, err = near.main.NewStream(b.Context(), far.main.ID(), "/bulk")
					if err == nil {
						_, err = c.Write([]byte{0}) // the protocol is sent with it
					}
				default:
					continue
				}
				testkit.Must(b, err)
				defer c.Close()
				go io.Copy(io.Discard, c)
			}
			s, err := near.main.NewStream(b.Context(), far.main.ID(), "/echo")
			testkit.Must(b, err)
			var took []time.Duration
			for b.Loop() {
				began := time.Now()
				if err := says(s); err != nil {
					b.Fatal(err)
				}
				took = append(took, time.Since(began))
			}
			reportTimes(b, took)
		})
	}
}

// One stream over a link with a latency of 100 ms there and back. It needs a large window.
func BenchmarkLatency(b *testing.B) {
	near, far := openNode(b, false), openNode(b, false)
	link := delayed(b, far.main.Addrs()[0], 50*time.Millisecond)
	testkit.Must(b, near.main.Connect(b.Context(), peer.AddrInfo{ID: far.main.ID(), Addrs: []ma.Multiaddr{link}}))
	go serveTask(far.replaceTask(b), send)
	c, err := near.dial(b, far)
	testkit.Must(b, err)
	defer c.Close()
	if _, err := io.CopyN(io.Discard, c, 64<<20); err != nil { // until the window has grown
		b.Fatal(err)
	}
	buf := make([]byte, 1<<20)
	b.SetBytes(int64(len(buf)))
	for b.Loop() {
		if _, err := io.ReadFull(c, buf); err != nil {
			b.Fatal(err)
		}
	}
}

// delayed returns an address at which to is reached with a delay in each direction.
func delayed(b *testing.B, to ma.Multiaddr, delay time.Duration) ma.Multiaddr {
	b.Helper()
	target, err := manet.ToNetAddr(to)
	testkit.Must(b, err)
	l := testkit.Listen(b)
	go serveTask(l, func(c *net.TCPConn) {
		d, err := net.Dial("tcp", target.String())
		if err != nil {
			c.Close()
			return
		}
		go copyLate(b.Context(), d, c, delay)
		copyLate(b.Context(), c, d, delay)
	})
	addr, err := manet.FromNetAddr(l.Addr())
	testkit.Must(b, err)
	return addr
}

// copyLate copies like a link with that latency, until ctx ends.
func copyLate(ctx context.Context, to, from net.Conn, delay time.Duration) {
	defer to.Close()
	defer from.Close()
	type packet struct {
		due  time.Time
		data []byte
	}
	flying := make(chan packet, 10000)
	go func() {
		defer close(flying)
		for {
			buf := make([]byte, 64<<10)
			n, err := from.Read(buf)
			if err != nil {
				return
			}
			flying <- packet{time.Now().Add(delay), buf[:n]}
		}
	}()
	for p := range flying {
		select {
		case <-time.After(time.Until(p.due)):
		case <-ctx.Done():
			return
		}
		if _, err := to.Write(p.data); err != nil {
			return
		}
	}
}
