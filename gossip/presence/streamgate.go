package presence

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/exitae337/orchestergo/gossip/transport/pathmtu"
	"github.com/exitae337/orchestergo/gossip/transport/relay"
)

// Anybody can connect to the gossip port. memberlist reads the whole first message of a stream, up
// to 20 MiB, before it knows whether the sender has the key. So this node reads the first bytes of
// every stream itself, and limits what it passes on to memberlist.
//
// The limits allow for a cluster of 500 nodes that all start at once behind one address, that of a
// router or of one machine. Each node then has about two streams to this one: to check whether the
// port is open, and to exchange the lists of members (states). A state has about 750 bytes for each
// node, and 75 for each boot of the last half hour.
const (
	maxGateStreams        = 2048            // open at once
	maxGateStreamsPerAddr = 1024            // of these, from one address
	maxStateBytes         = 8 << 20         // size of all states being received at once: 20 of 500 nodes; others wait
	smallMessage          = 4 << 10         // larger messages count as states; probes and the state of a node without a cluster are smaller
	gateTimeout           = 5 * time.Second // from the connection until memberlist gets the stream; memberlist then allows as much again
)

// streamGate decides which incoming streams memberlist gets. The beginning of a stream must show
// that the sender has the key. A node shows this at once. Until then, a stream takes only a few
// KiB, and if there are too many such streams, the oldest is closed; so silent strangers cannot
// keep nodes out.
type streamGate struct {
	maxStreams        int // open at once
	maxStreamsPerAddr int // of these, from one address
	key               cipher.Block
	states            *semaphore.Weighted // maxStateBytes in all
	passed            chan net.Conn       // streams for memberlist
	ctx               context.Context     // ends with close
	cancel            context.CancelFunc
	wg                sync.WaitGroup

	// admitRelayed is [relay.Relay.Admit], or nil. It is set before the first stream.
	admitRelayed func(net.Conn) (take func(), err error)

	next    atomic.Pointer[cipher.Block] // the key that the cluster may use next
	sawNext atomic.Bool                  // a stream has shown that key

	mu   sync.Mutex    // guards open
	open []*gateStream // oldest first
}

// gateStream is an incoming stream that is open, whether memberlist has it already or not.
type gateStream struct {
	net.Conn
	from    netip.Addr
	hasKey  bool      // the sender has shown that it has the key; guarded by streamGate.mu
	in      io.Reader // for memberlist: what the gate has read, and then the rest
	release func()    // gives back what the stream occupies
	take    func()    // passes the connection to the relay, or ends a probe; nil for a stream of memberlist
}

func newStreamGate(key []byte) (*streamGate, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	g := &streamGate{
		maxStreams: maxGateStreams, maxStreamsPerAddr: maxGateStreamsPerAddr,
		key: block, states: semaphore.NewWeighted(maxStateBytes), passed: make(chan net.Conn),
	}
	g.ctx, g.cancel = context.WithCancel(context.Background())
	return g, nil
}

// close closes the streams that are being checked, and waits for their goroutines.
func (g *streamGate) close() {
	g.cancel()
	g.wg.Wait()
}

// expect sets the key that the cluster may use next. Anything but a key of AES is none.
func (g *streamGate) expect(key []byte) {
	if block, err := aes.NewCipher(key); err == nil {
		g.next.Store(&block)
		return
	}
	g.next.Store(nil)
	g.sawNext.Store(false)
}

// accept starts to check a new connection. It does not block.
func (g *streamGate) accept(c net.Conn) {
	s := &gateStream{Conn: c}
	if a, err := netip.ParseAddrPort(c.RemoteAddr().String()); err == nil {
		s.from = a.Addr().Unmap()
	}
	s.release = sync.OnceFunc(func() { g.remove(s) })
	if !g.add(s) {
		_ = c.Close()
		return
	}
	g.wg.Go(func() {
		if !g.admit(s) {
			_ = s.Close()
		}
	})
}

// add registers a stream. If there are too many, from its address or in all, it closes the oldest
// one whose sender has not shown the key. If there is none, it returns false.
func (g *streamGate) add(s *gateStream) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	same := 0
	for _, o := range g.open {
		if o.from == s.from {
			same++
		}
	}
	if same >= g.maxStreamsPerAddr || len(g.open) >= g.maxStreams {
		i := slices.IndexFunc(g.open, func(o *gateStream) bool {
			return !o.hasKey && (o.from == s.from || same < g.maxStreamsPerAddr)
		})
		if i < 0 {
			return false
		}
		_ = g.open[i].Conn.Close() // this also ends its admit
		g.open = slices.Delete(g.open, i, i+1)
	}
	g.open = append(g.open, s)
	return true
}

func (g *streamGate) remove(s *gateStream) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if i := slices.Index(g.open, s); i >= 0 {
		g.open = slices.Delete(g.open, i, i+1)
	}
}

// admit checks a stream and hands it to memberlist or the relay. If it returns false, the caller must close the
// stream.
func (g *streamGate) admit(s *gateStream) bool {
	ctx, cancel := context.WithTimeout(g.ctx, gateTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { _ = s.Conn.Close() })
	defer stop()
	if g.check(ctx, s) != nil || !stop() {
		return false
	}
	if s.take != nil {
		s.release() // the relay has its own limits
		s.take()
		return true
	}
	select {
	case g.passed <- s:
		return true
	case <-ctx.Done():
		return false
	}
}

// check reads the head of a stream. If the sender has the key, it reserves memory for the first
// message. After an error, the stream must be closed.
func (g *streamGate) check(ctx context.Context, s *gateStream) error {
	label := make([]byte, len(streamLabel))
	if _, err := io.ReadFull(s.Conn, label); err != nil {
		return err
	}
	if string(label) == relay.Label && g.admitRelayed != nil {
		var err error
		s.take, err = g.admitRelayed(s.Conn)
		return err
	}
	if string(label) == pathmtu.Label {
		s.take = func() { _ = s.Conn.Close() }
		return pathmtu.Answer(s.Conn)
	}
	if string(label) != streamLabel {
		return errNotGossip
	}
	head, size, err := readMessageHead(s.Conn)
	if err != nil {
		return err
	}
	known := hasKey(g.key, head)
	if !known {
		if next := g.next.Load(); next != nil && hasKey(*next, head) {
			g.sawNext.Store(true)
		}
		truncateMessage(head)
	}
	s.in = io.MultiReader(bytes.NewReader(label), bytes.NewReader(head), s.Conn)
	if !known {
		// memberlist replies when it cannot decrypt a message. That is how a node learns that it
		// has the token of another cluster. It reads the reply only after sending its whole
		// message, so the rest is read and thrown away.
		_, err := io.CopyN(io.Discard, s.Conn, size-sealedSize)
		return err
	}
	g.mu.Lock()
	s.hasKey = true
	g.mu.Unlock()
	if size <= smallMessage {
		return nil
	}
	if err := g.states.Acquire(ctx, size); err != nil {
		return err
	}
	release := s.release
	s.release = sync.OnceFunc(func() {
		g.states.Release(size)
		release()
	})
	return nil
}

// Read implements net.Conn.
func (s *gateStream) Read(b []byte) (int, error) { return s.in.Read(b) }

// Close implements net.Conn.
func (s *gateStream) Close() error {
	defer s.release()
	return s.Conn.Close()
}
