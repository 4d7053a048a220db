package replica_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// attack is a node, and a hostile peer that has the secret.
type attack struct {
	t    *testing.T
	node *testNode
	evil host.Host
	boot string // of the hostile peer, as its pushes say
}

// newAttack starts both, and lets the hostile peer complete a sync, so that its pushes are
// accepted.
func newAttack(t *testing.T, set func(*replica.Config)) *attack {
	a := &attack{t: t, node: newNode(t, set), evil: p2ptest.New(t), boot: "evil"}
	p2ptest.Connect(t, a.evil, a.node.host)
	a.sync()
	return a
}

// sync runs a correct sync of an empty table, begun by the hostile peer.
func (a *attack) sync() {
	a.t.Helper()
	empty := gossip.NewTable(testRules)
	session, hello := empty.StartSync(time.Now(), gossip.SyncArgs{Peer: a.node.host.ID().String(), Boot: a.boot})
	s := a.stream(replica.SyncProtocol)
	defer s.Close()
	testkit.Must(a.t, s.Send(hello))
	for over := false; !over; {
		var m gossip.SyncMessage
		testkit.Must(a.t, s.Receive(&m))
		out, err := session.Step(time.Now(), m)
		testkit.Must(a.t, err)
		for _, m := range out.Send {
			testkit.Must(a.t, s.Send(m))
		}
		over = out.Complete
	}
	testkit.Await(a.t, "the hostile peer to have synced", func() bool { return a.node.Synced(a.evil.ID()) })
}

var frameLimits = wire.Limits{Bytes: wire.MaxFrame, Elements: 1 << 16}

func (a *attack) stream(id protocol.ID) *p2p.Stream {
	a.t.Helper()
	s, err := p2p.OpenStream(a.t.Context(), a.evil, a.node.host.ID(), frameLimits, id)
	testkit.Must(a.t, err)
	a.t.Cleanup(func() { _ = s.Reset() })
	return s
}

// unhurt checks that the node still works with an honest peer, and that the attack has left neither
// memory nor goroutines behind.
func (a *attack) unhurt(base usage) {
	a.t.Helper()
	honest := newNode(a.t, nil)
	p2ptest.Connect(a.t, honest.host, a.node.host)
	job := jobRecord("honest", 7, uint64(time.Now().UnixNano()), "h")
	testkit.Await(a.t, "an honest peer to sync", func() bool { return honest.Synced(a.node.host.ID()) })
	testkit.Must(a.t, honest.Put(a.t.Context(), job))
	testkit.Await(a.t, "an honest peer to be heard", func() bool { return hasRecord(a.node, job) })
	if err := honest.stop(); err != nil {
		a.t.Error(err)
	}
	_ = honest.host.Close()
	var now usage
	ok := func() bool { now = used(); return now.goroutines <= base.goroutines+20 && now.heap <= base.heap+32<<20 }
	for deadline := time.Now().Add(30 * time.Second); !ok(); <-time.After(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			a.t.Fatalf("afterwards %d goroutines and %d KiB, before %d and %d",
				now.goroutines, now.heap>>10, base.goroutines, base.heap>>10)
		}
	}
}

type usage struct {
	goroutines int
	heap       uint64
}

func used() usage {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return usage{runtime.NumGoroutine(), m.HeapAlloc}
}

// ask sends a frame as it is, and reads the answer.
func ask[T string | []byte](t *testing.T, s *p2p.Stream, frame T, answer any) {
	t.Helper()
	testkit.Must(t, s.SendBytes([]byte(frame)))
	testkit.Must(t, s.Receive(answer))
}

// A peer that opens too many streams is refused, and the others can still open theirs.
func TestStreamLimitOfOnePeer(t *testing.T) {
	a := newAttack(t, nil)
	base := used()
	for id, each := range map[protocol.ID]int{replica.SyncProtocol: 2, replica.PushProtocol: 16} {
		// The streams are handled concurrently, so the node may refuse any of them. It answers none
		// of the others.
		var held []network.Stream
		testkit.Await(t, "one stream too many to be refused", func() bool {
			for _, s := range held {
				_ = s.Reset()
			}
			held = nil
			said := make(chan string, each+1)
			for range each + 1 {
				s := a.stream(id)
				held = append(held, s)
				testkit.Must(t, s.SetReadDeadline(time.Now().Add(testkit.Soon)))
				_, _ = s.Write([]byte{0x80}) // the beginning of a frame; if this fails, so does the read
				go func() {
					b, _ := s.NextBytes()
					said <- string(b)
				}()
			}
			return strings.Contains(<-said, fmt.Sprintf("busy: too many concurrent streams (limit: %d per peer", each))
		})
		a.unhurt(usage{1 << 20, base.heap})
		for _, s := range held {
			_ = s.Reset()
		}
	}
	a.unhurt(base)
}

func TestFloodOfPushes(t *testing.T) {
	testkit.Long(t)
	a := newAttack(t, nil)
	base := used()
	deaf := make([]network.Stream, 64)
	for i := range deaf { // their answers are never read
		s := a.stream(replica.PushProtocol)
		deaf[i] = s
		_ = s.SetWriteDeadline(time.Now().Add(2 * time.Second))
		go func() {
			job := jobRecord("flood", 7, 1, "e")
			job.Value = make([]byte, 300<<10)
			for v := uint64(1); v < 20; v++ {
				job.Stamp.Minor = v
				if s.SendBytes(replica.EncodePush(a.boot, true, job)) != nil {
					return
				}
			}
		}()
	}
	a.unhurt(usage{1 << 20, base.heap})
	for _, s := range deaf {
		_ = s.Reset()
	}
	a.unhurt(base)
}

func TestEndlessStreams(t *testing.T) {
	testkit.Long(t)
	a := newAttack(t, nil)
	base := used()
	for name, junk := range map[string][]byte{"no frame at all": bytes.Repeat([]byte{0xff}, 64<<10),
		"spaces": bytes.Repeat([]byte(" "), 64<<10)} {
		for _, id := range []protocol.ID{replica.SyncProtocol, replica.PushProtocol} {
			s := a.stream(id)
			_ = s.SetWriteDeadline(time.Now().Add(30 * time.Second))
			err := error(nil)
			for err == nil {
				_, err = s.Write(junk)
			}
			if !errors.Is(err, network.ErrReset) {
				t.Errorf("%s on %s: %v, want a reset", name, id, err)
			}
		}
	}
	a.unhurt(base)
}

// Nonsense in a sync ends that sync, and does not affect others.
func TestNonsenseInASync(t *testing.T) {
	testkit.Long(t)
	a := newAttack(t, nil)
	base := used()
	hello := gossip.SyncMessage{Hello: &gossip.Hello{Min: 1, Max: 9, Boot: "evil", Digest: "?", Heard: map[string]int64{}}, Last: true}
	for i := range 5000 {
		hello.Hello.Heard[fmt.Sprint("nobody", i)] = 1 << 62
	}
	long := strings.Repeat("k", gossip.MaxKey+1)
	tests := map[string]string{
		"bits of other buckets": `{"picked":"AAAA","last":true}`,
		"a key that is none":    `{"heads":[{"k":"` + long + `","s":{"a":1,"w":"e"}}],"last":true}`,
		"a stamp that is none":  `{"wants":[{"k":"` + long + `"}],"last":true}`,
		"another type":          `{"heads":{"k":1},"last":true}`,
		"no JSON":               `{"heads":`,
		"very many keys":        `{"heads":[0` + strings.Repeat(",0", 1<<17) + `],"last":true}`,
		"very many, in frames":  "",
	}
	for name, frame := range tests {
		t.Run(name, func(t *testing.T) {
			s := a.begun(hello)
			defer s.Reset()
			frames := 1
			if frame == "" {
				frames, frame = 40, `{"heads":[{"k":"x"}`+strings.Repeat(`,{"k":"x"}`, 1<<14)+`]}`
			}
			for range frames {
				if err := s.SendBytes([]byte(frame)); err != nil {
					break
				}
			}
			var said gossip.SyncMessage
			err := s.Receive(&said)
			if err != nil && !errors.Is(err, network.ErrReset) || err == nil && !strings.Contains(said.Error, "sync protocol") {
				t.Errorf("the answer is %+v, %v; want an error or the end", said, err)
			}
		})
	}
	a.unhurt(base)
	if n := len(a.node.Meta().Heard); n > 1100 {
		t.Errorf("Meta.Heard has %d nodes, want few", n)
	}
}

// begun returns the stream of a sync in which the node has answered the hello.
func (a *attack) begun(hello gossip.SyncMessage) *p2p.Stream {
	a.t.Helper()
	for {
		s := a.stream(replica.SyncProtocol)
		_ = s.SetDeadline(time.Now().Add(30 * time.Second))
		testkit.Must(a.t, s.Send(hello))
		var reply gossip.SyncMessage
		testkit.Must(a.t, s.Receive(&reply))
		if reply.Hello != nil {
			return s
		}
		if !strings.Contains(reply.Error, "busy") { // busy with earlier streams that are just ending
			a.t.Fatalf("the answer to a hello is %+v", reply)
		}
		_ = s.Reset()
	}
}

// Changes for a peer that accepts streams but never reads do not pile up.
func TestPeerThatNeverReads(t *testing.T) {
	testkit.Long(t)
	a := newAttack(t, nil)
	for _, id := range []protocol.ID{replica.PushProtocol, replica.SyncProtocol} {
		a.evil.SetStreamHandler(id, func(network.Stream) {})
	}
	base := used()
	job := jobRecord("web", 7, 1, "n")
	ctx, cancel := context.WithCancel(t.Context())
	for v := uint64(1); v <= 400; v++ {
		job.Key = fmt.Sprint("j/web", v%3)
		job.Value, job.Stamp.Minor = make([]byte, 200<<10), v
		testkit.Must(t, a.node.PutAsync(job))
		if v%4 == 0 { // the caller gives up soon, but its push goes on for a while
			safe := jobRecord("durable", 7, v, "n")
			go func() { _, _ = a.node.Replicate(ctx, 2, safe) }()
		}
	}
	cancel()
	if now := used(); now.heap > base.heap+64<<20 {
		t.Errorf("%d MiB are held for a peer that never reads", (now.heap-base.heap)>>20)
	}
	a.unhurt(base)
}
