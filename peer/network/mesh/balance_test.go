package mesh

import (
	"context"
	"io"
	"net"
	"net/netip"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
	"github.com/exitae337/orchestergo/runtime"
)

// A pipeEnd is one end of a TCP connection in memory. Writes do not wait for the reader.
type pipeEnd struct {
	net.Conn
	in, out chan byte // 0 ends the stream
	closed  chan struct{}
	closing sync.Once
}

func pipe() (a, b *pipeEnd) {
	there, back := make(chan byte, 8), make(chan byte, 8)
	return &pipeEnd{in: back, out: there, closed: make(chan struct{})}, &pipeEnd{in: there, out: back, closed: make(chan struct{})}
}

func (e *pipeEnd) Read(p []byte) (int, error) {
	select {
	case p[0] = <-e.in:
		if p[0] == 0 {
			return 0, io.EOF
		}
		return 1, nil
	case <-e.closed:
		return 0, net.ErrClosed
	}
}

func (e *pipeEnd) Write(p []byte) (int, error) { e.out <- p[0]; return 1, nil }
func (e *pipeEnd) CloseWrite() error           { e.out <- 0; return nil }
func (e *pipeEnd) RemoteAddr() net.Addr        { return &net.TCPAddr{} }

func (e *pipeEnd) Close() error {
	e.closing.Do(func() { close(e.closed) })
	return e.CloseWrite()
}

// What a client sends.
const (
	nothing  = 0
	request  = 'r'
	longPoll = 'p' // answered after a minute
	logLine  = 'l' // never answered
)

// A replica is a task on a node of its own.
type replica struct {
	greets, hangs, drops atomic.Bool
	dialTime, answerTime atomic.Int64
	roundTrip            atomic.Int64 // to its node; 0 is unknown
	dials, messages      atomic.Int64
}

func (r *replica) serve(ctx context.Context, c *pipeEnd) {
	defer c.Close()
	for r.hangs.Load() && ctx.Err() == nil {
		time.Sleep(time.Second)
	}
	if r.drops.Load() {
		return
	}
	if r.greets.Load() {
		c.out <- '!'
	}
	for message := <-c.in; message != nothing; message = <-c.in {
		r.messages.Add(1)
		switch message {
		case request:
			time.Sleep(5*time.Millisecond + time.Duration(r.answerTime.Load()))
			c.out <- '!'
		case longPoll:
			time.Sleep(time.Minute)
			c.out <- '!'
		}
	}
}

// A balanced is a mesh with one service, whose replicas run on the nodes a and b.
type balanced struct {
	*Mesh
	t    *testing.T
	a, b replica
}

// balance runs a test in virtual time, once for clients on each of the nodes.
func balance(t *testing.T, nodes []api.NodeID, test func(*balanced)) {
	for _, node := range nodes {
		t.Run("from "+string(node), func(t *testing.T) {
			testkit.InVirtualTime(t, func(t *testing.T) {
				t.Cleanup(func() { time.Sleep(time.Hour) }) // for the last goroutines
				s := &balanced{t: t}
				s.Mesh = Open(Config{
					Node: node, File: filepath.Join(t.TempDir(), "addresses.json"), Log: testkit.Quiet(), Dial: s.dialReplica,
					RoundTrip: func(node api.NodeID) time.Duration { return time.Duration(s.replica(string(node)).roundTrip.Load()) },
					Join: func(ctx context.Context, a, b Conn, fromA, fromB func(error)) (int64, int64) {
						return tunnel.JoinWatched(ctx, a, b, fromA, fromB)
					},
				})
				s.a.roundTrip.Store(int64(lanRoundTrip))
				s.b.roundTrip.Store(int64(lanRoundTrip))
				s.runOn("a", "b")
				test(s)
			})
		})
	}
}

const lanRoundTrip = 300 * time.Microsecond

var besideA, elsewhere, anywhere = []api.NodeID{"a"}, []api.NodeID{"c"}, []api.NodeID{"a", "c"}

func (s *balanced) runOn(nodes ...api.NodeID) {
	web := api.NamedService{Job: "web", Tasks: []api.ServiceTask{
		{Task: "stopping", Node: "c", Ports: []int{80}}, {Task: "other port", Node: "c", Ports: []int{81}, Ready: true},
	}}
	for _, node := range nodes {
		web.Tasks = append(web.Tasks, api.ServiceTask{Task: string(node), Node: node, Ports: []int{80}, Ready: true})
	}
	p := newPlan(tableOf(web), s.book, netip.Addr{}, time.Now())
	p.endpoints[endpoint{}] = target{job: "web", port: 80}
	s.plan.Store(p)
	s.backends.forget(p.jobs)
}

func (s *balanced) replica(name string) *replica {
	return map[string]*replica{"a": &s.a, "b": &s.b}[name]
}

// setLink sets the round-trip time to the replica's node, and the time that a dial takes.
func (r *replica) setLink(roundTrip, dialTime time.Duration) {
	r.roundTrip.Store(int64(roundTrip))
	r.dialTime.Store(int64(dialTime))
}

func (s *balanced) dialReplica(ctx context.Context, _ Client, _ api.NodeID, task string, _ uint16) (Conn, error) {
	r := s.replica(task)
	r.dials.Add(1)
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(time.Millisecond + time.Duration(r.dialTime.Load())):
	}
	near, far := pipe()
	go r.serve(s.t.Context(), far)
	return near, nil
}

// hold opens n connections, 50 a second, sends a message on each, and leaves them open.
func (s *balanced) hold(n int, message byte) {
	for range n {
		s.open(message)
		time.Sleep(20 * time.Millisecond)
	}
}

func (s *balanced) open(message byte) *pipeEnd {
	near, far := pipe()
	go s.proxy(s.t.Context(), far, endpoint{})
	if message != nothing {
		near.out <- message
	}
	return near
}

// A tally counts clients: those without an answer, those that have waited for over a second, and the dials of each replica.
type tally struct{ failed, slow, a, b int64 }

// load has n clients connect, 50 a second. Each sends the message, and waits five seconds for an answer.
func (s *balanced) load(n int, message byte) tally {
	s.a.dials.Store(0)
	s.b.dials.Store(0)
	var failed, slow atomic.Int64
	var clients sync.WaitGroup
	for range n {
		clients.Go(func() {
			c, began := s.open(message), time.Now()
			defer c.Close()
			var answer byte
			select {
			case answer = <-c.in:
			case <-time.After(5 * time.Second):
			}
			if answer == nothing {
				failed.Add(1)
			} else if time.Since(began) > time.Second {
				slow.Add(1)
			}
		})
		time.Sleep(20 * time.Millisecond)
	}
	clients.Wait()
	return tally{failed.Load(), slow.Load(), s.a.dials.Load(), s.b.dials.Load()}
}

func (s *balanced) want(what string, got, least, most int64) {
	s.t.Helper()
	if got < least || got > most {
		s.t.Errorf("%s: got %d, want %d to %d", what, got, least, most)
	}
}

func TestReplicaHangsAndRecovers(t *testing.T) {
	for name, message := range map[string]byte{"the client speaks first": request, "the server speaks first": nothing} {
		t.Run(name, func(t *testing.T) {
			balance(t, anywhere, func(s *balanced) {
				s.a.greets.Store(message == nothing)
				s.b.greets.Store(message == nothing)
				s.load(50, message)
				s.a.hangs.Store(true)
				s.want("failures in a minute", s.load(3000, message).failed, 1, 6)
				s.a.hangs.Store(false)
				time.Sleep(2 * time.Second)
				s.want("its clients when it has recovered", s.load(200, message).a, 50, 200)
			})
		})
	}
}

func TestReplicaHangsBesideAnIdlePool(t *testing.T) {
	balance(t, anywhere, func(s *balanced) {
		s.runOn("b")
		s.hold(100, nothing)
		s.runOn("a", "b")
		s.a.hangs.Store(true)
		s.want("failures in a minute", s.load(3000, request).failed, 1, 10)
	})
}

func TestReplicaHangsOnABusyHost(t *testing.T) {
	for name, delay := range map[string]func(*replica){
		"answers stall": func(r *replica) { r.answerTime.Store(int64(400 * time.Millisecond)) },
		"dials stall":   func(r *replica) { r.dialTime.Store(int64(300 * time.Millisecond)) },
	} {
		t.Run(name, func(t *testing.T) {
			balance(t, elsewhere, func(s *balanced) {
				s.a.hangs.Store(true)
				time.AfterFunc(2*time.Second, func() { delay(&s.b) })
				s.want("failures", s.load(200, request).failed, 1, 3)
			})
		})
	}
}

func TestReplicaDropsItsClients(t *testing.T) {
	balance(t, anywhere, func(s *balanced) {
		s.a.drops.Store(true)
		s.want("failures in a minute", s.load(3000, request).failed, 1, 10)
		s.a.drops.Store(false)
		time.Sleep(time.Minute)
		s.want("its clients when it has recovered", s.load(200, request).a, 50, 200)
	})
}

func TestPlugIsPulled(t *testing.T) {
	balance(t, elsewhere, func(s *balanced) {
		s.load(50, request)
		s.a.dialTime.Store(int64(time.Hour))
		got := s.load(750, request)
		s.want("failed or slow clients", got.failed+got.slow, 0, 0)
		s.want("dials of the dead machine", got.a, 1, 10)
	})
}

func TestSecondDialDeliversOnce(t *testing.T) {
	balance(t, besideA, func(s *balanced) {
		s.a.dialTime.Store(int64(time.Second))
		got := s.load(1, request)
		time.Sleep(time.Minute)
		s.want("dials", got.a+got.b, 2, 2)
		s.want("requests that have arrived", s.a.messages.Load()+s.b.messages.Load(), 1, 1)
	})
}

func TestSingleReplicaGetsAllClients(t *testing.T) {
	balance(t, anywhere, func(s *balanced) {
		s.runOn("a")
		s.a.hangs.Store(true)
		s.want("its clients while it hangs", s.load(20, request).a, 20, 20)
		s.a.hangs.Store(false)
		s.a.dialTime.Store(int64(time.Second))
		s.want("failures while it is slow", s.load(20, request).failed, 0, 0)
	})
}

func TestConnectionsWithoutAnswersAreSpread(t *testing.T) {
	for name, message := range map[string]byte{"a log sink": logLine, "long polls": longPoll, "an idle pool": nothing} {
		t.Run(name, func(t *testing.T) {
			balance(t, elsewhere, func(s *balanced) {
				s.hold(100, message)
				s.want("connections of one replica", s.a.dials.Load(), 49, 51)
				time.Sleep(15 * time.Second)
				s.want("its requests beside them", s.load(200, request).a, 50, 150)
			})
		})
	}
}

// A translator is a gateway that preserves all addresses.
type translator struct{ runtime.Gateway }

func (translator) PreservesAddress(netip.Addr) bool { return true }

func TestPoolIsDivided(t *testing.T) {
	preserveAddresses := func(s *balanced) { s.gateway.Store(&gateway{Gateway: translator{}}) }
	for name, tt := range map[string]struct {
		prepare func(*balanced)
		local   int64
	}{
		"a fast link": {func(*balanced) {}, 7},
		"a slow link": {func(s *balanced) { s.b.setLink(15*time.Millisecond, 15*time.Millisecond) }, 12},
		"a slow host": {func(s *balanced) {
			s.a.dialTime.Store(int64(12 * time.Millisecond))
			s.b.dialTime.Store(int64(13 * time.Millisecond))
		}, 7},
		"the client's address": {preserveAddresses, 12},
		"a process never sees the address": {func(s *balanced) {
			preserveAddresses(s)
			s.SetTraits(func(string) Traits { return Traits{OnNode: true} })
		}, 7},
	} {
		t.Run(name, func(t *testing.T) {
			balance(t, besideA, func(s *balanced) {
				tt.prepare(s)
				s.hold(12, request)
				s.want("connections of the local replica", s.a.dials.Load(), tt.local, tt.local)
			})
		})
	}
}

// openPool opens twelve connections whose dials overlap, and returns how many of them have gone to the replica b.
func (s *balanced) openPool() int64 {
	s.b.dials.Store(0)
	for range 12 {
		defer s.open(request).Close()
		time.Sleep(2 * time.Millisecond)
	}
	time.Sleep(time.Second)
	return s.b.dials.Load()
}

func TestPoolOpenedAtOnce(t *testing.T) {
	for name, tt := range map[string]struct {
		roundTrip, dialTime time.Duration
		least, most         int64
	}{
		"a LAN":                {lanRoundTrip, 0, 4, 6},
		"a busy host on a LAN": {lanRoundTrip, 40 * time.Millisecond, 4, 6},
		"a slow link":          {40 * time.Millisecond, 40 * time.Millisecond, 0, 0},
		"a relay":              {0, 2 * time.Millisecond, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			balance(t, besideA, func(s *balanced) {
				s.b.setLink(tt.roundTrip, tt.dialTime)
				for _, pool := range []string{"the first pool", "the second pool", "the third pool"} {
					s.want("remote connections of "+pool, s.openPool(), tt.least, tt.most)
					time.Sleep(3 * time.Minute)
				}
			})
		})
	}
}

func TestPoolOfAGlobalJobStaysLocal(t *testing.T) {
	balance(t, besideA, func(s *balanced) {
		s.SetTraits(func(string) Traits { return Traits{IsGlobal: true} })
		s.want("remote connections", s.openPool(), 0, 0)
	})
}

func TestPoolFollowsTheRoute(t *testing.T) {
	balance(t, besideA, func(s *balanced) {
		s.b.setLink(0, 0)
		s.want("remote connections before the nodes are connected", s.openPool(), 0, 0)
		s.b.setLink(lanRoundTrip, 0)
		s.want("remote connections on a LAN", s.openPool(), 4, 6)
		s.b.setLink(0, 0)
		s.want("remote connections through a relay", s.openPool(), 0, 0)
	})
}

func TestFarReplicaServesWhenTheLocalOneCannot(t *testing.T) {
	balance(t, besideA, func(s *balanced) {
		s.b.setLink(0, 40*time.Millisecond)
		s.a.answerTime.Store(int64(time.Second))
		s.want("its requests when the local replica is slow", s.load(200, request).b, 150, 199)
		s.runOn("b")
		s.want("failures without a local replica", s.load(20, request).failed, 0, 0)
	})
}

func TestShortConnectionsStayLocal(t *testing.T) {
	balance(t, besideA, func(s *balanced) {
		s.want("requests of the other replica", s.load(100, request).b, 0, 0)
	})
}

func TestIdlePoolOverloadsNoNewReplica(t *testing.T) {
	balance(t, anywhere, func(s *balanced) {
		s.runOn("a")
		s.hold(100, request)
		s.runOn("a", "b")
		s.b.answerTime.Store(int64(time.Second))
		s.want("requests of the new and slow replica", s.load(500, request).b, 10, 50)
	})
}

func TestLocalTaskOfAGlobalJobComesFirstWhileItKeepsUp(t *testing.T) {
	balance(t, besideA, func(s *balanced) {
		s.SetTraits(func(string) Traits { return Traits{IsGlobal: true} })
		s.hold(50, nothing)
		s.hold(50, request)
		for range 6 {
			s.open(request)
		}
		s.hold(1, longPoll)
		s.want("connections of the other replica", s.b.dials.Load(), 0, 0)
		s.want("its requests", s.load(100, request).b, 0, 0)
		s.a.answerTime.Store(int64(time.Second))
		s.want("its requests when the local one is slow", s.load(200, request).b, 150, 199)
	})
}

func TestCanaryGetsItsShare(t *testing.T) {
	balance(t, anywhere, func(s *balanced) {
		s.runOn("a")
		s.hold(20, nothing)
		s.runOn("a", "b")
		s.SetTraits(func(string) Traits { return Traits{HasCanaries: true} })
		s.want("its clients", s.load(1000, request).b, 400, 600)
		s.b.hangs.Store(true)
		s.want("failures when it hangs", s.load(1000, request).failed, 1, 10)
	})
}

// A supervisor restarts the server on port 80, which takes six seconds. The container's metrics port stays open.
func TestClientWaitsForARestartingServer(t *testing.T) {
	balance(t, anywhere, func(s *balanced) {
		var isDown atomic.Bool
		s.cfg.Dial = func(ctx context.Context, c Client, node api.NodeID, task string, port uint16) (Conn, error) {
			if isDown.Load() {
				return nil, ErrClosed
			}
			return s.dialReplica(ctx, c, node, task, port)
		}
		current := new(table)
		listenOn := func(ports ...int) {
			web := api.NamedService{Job: "web", Ports: ports, Tasks: []api.ServiceTask{{Task: "a", Node: "a", Ready: true, Ports: ports}}}
			current = current.with(byJob(web), nil, time.Now())
			p := newPlan(current, s.book, netip.Addr{}, time.Now())
			p.endpoints[endpoint{}] = target{job: "web", port: 80}
			s.plan.Store(p)
			isDown.Store(ports[0] != 80)
		}

		listenOn(9100)
		listenOn(80, 9100)
		time.Sleep(time.Minute)
		listenOn(9100)
		time.AfterFunc(6*time.Second, func() { listenOn(80, 9100) })
		time.Sleep(2 * time.Second)
		s.want("failures", s.load(20, request).failed, 0, 0)
	})
}
