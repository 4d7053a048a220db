package presence_test

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/presence"
)

const (
	stateStart = "\x06\x83\xa4Join\xc2" // of an exchange of states
	probeStart = "\x00\x82\xa4Node\xa4"
)

// gossipMessage returns the first message of a stream as memberlist sends it, encrypted, with size
// bytes.
func gossipMessage(t *testing.T, key []byte, start string, size int) []byte {
	t.Helper()
	block, err := aes.NewCipher(key)
	testkit.Must(t, err)
	gcm, err := cipher.NewGCM(block)
	testkit.Must(t, err)
	sizeAndType := binary.BigEndian.AppendUint32([]byte{10}, uint32(size))
	plain := make([]byte, size-1-gcm.NonceSize()-gcm.Overhead())
	copy(plain, start)
	nonce := make([]byte, gcm.NonceSize())
	_, _ = rand.Read(nonce)
	b := append([]byte("\xf4\x04orch"), sizeAndType...)
	b = append(append(b, 1), nonce...)
	return gcm.Seal(b, nonce, plain, append(sizeAndType, "orch"...))
}

// Strangers can send as much as they like without filling the memory.
func TestStrangersTakeNoMemory(t *testing.T) {
	node := startMember(t, memberConfig("a"))
	base := heap()
	for _, size := range []int{20<<20 - 1, 7 << 20} { // the limits of memberlist and of the gate
		message := gossipMessage(t, memberKey(2), stateStart, size)
		sent := make(chan net.Conn)
		for range 16 {
			c, err := net.Dial("tcp", node.gossipAddr())
			testkit.Must(t, err)
			defer c.Close()
			go func() {
				_, _ = c.Write(message[:len(message)-1]) // fails if the node closes the stream, as it may
				sent <- c
			}()
		}
		for range 16 {
			<-sent
		}
		if now := heap(); now > base+uint64(len(message))+16<<20 {
			t.Errorf("16 messages of %d MiB without the key take %d MiB", size>>20, (now-base)>>20)
		}
	}
	startMember(t, memberConfig("b")).join(t, node)
}

// sendTo opens a stream to the gossip port of a node until the test ends, and sends a message.
func sendTo(t *testing.T, node *memberNode, message []byte) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", node.gossipAddr())
	testkit.Must(t, err)
	t.Cleanup(func() { _ = c.Close() })
	_, err = c.Write(message)
	testkit.Must(t, err)
	return c
}

// A node of another cluster gets an answer, even to a large message.
func TestStrangersAreAnswered(t *testing.T) {
	node := startMember(t, memberConfig("a"))
	c := sendTo(t, node, gossipMessage(t, memberKey(2), stateStart, 1<<20))
	if answer, err := io.ReadAll(c); err != nil || len(answer) == 0 || answer[0] != 10 {
		t.Errorf("the answer is %q, %v; want an encrypted message", answer, err)
	}
}

// The answers of memberlist are read completely: to a state, to a probe, and to a message that it
// cannot decrypt.
func TestAnswersOfMembersAreRead(t *testing.T) {
	node := startMember(t, memberConfig("a"))
	for what, message := range map[string][]byte{
		"a state": gossipMessage(t, memberKey(1), stateStart+"\xa5Nodes\x00\xacUserStateLen\x00", 100),
		"a probe": gossipMessage(t, memberKey(1), "\x00\x82\xa4Node\xa0\xa5SeqNo\x05", 100),
		"a fault": gossipMessage(t, memberKey(2), stateStart, 100),
	} {
		c := sendTo(t, node, message)
		r, err := presence.AnsweredStream(c, memberKey(1))
		testkit.Must(t, err)
		got, err := io.ReadAll(r)
		if err != nil || len(got) <= 34 || len(got) != 5+int(binary.BigEndian.Uint32(got[1:])) {
			t.Errorf("the answer to %s is cut off after %d bytes, %v", what, len(got), err)
		}
	}
}

// Another program may listen at the address of a former node, and send an endless answer.
func TestStrangersWhoAnswerTakeNoMemory(t *testing.T) {
	l := testkit.Listen(t)
	node := startMember(t, memberConfig("a"))
	message := gossipMessage(t, memberKey(2), stateStart, 20<<20-1)
	base := heap()
	sent, over := make(chan struct{}), make(chan struct{})
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				if _, err := io.ReadFull(c, make([]byte, 40)); err != nil {
					return // the node only checked whether the port is open
				}
				_, _ = c.Write(message[len("\xf4\x04orch") : len(message)-1]) // an answer has no label
				close(sent)
				<-over
			}()
		}
	}()
	joined := make(chan error)
	go func() { joined <- node.Join(t.Context(), []string{l.Addr().String()}) }()
	<-sent
	if now := heap(); now > base+8<<20 {
		t.Errorf("an answer of 20 MiB takes %d MiB", (now-base)>>20)
	}
	close(over)
	if err := <-joined; !errors.Is(err, presence.ErrUnreachable) {
		t.Errorf("joining a stranger: %v, want %v", err, presence.ErrUnreachable)
	}
}

// caller is a connection from a given address.
type caller struct {
	net.Conn
	addr string
}

func (c caller) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(c.addr))
}

// atGate runs a test with a gate for four streams, at most three from one address.
func atGate(t *testing.T, test func(t *testing.T, g presence.TestGate, call func(addr string) net.Conn)) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		g, err := presence.NewTestGate(memberKey(1), 4, 3)
		testkit.Must(t, err)
		defer g.Close()
		test(t, g, func(addr string) net.Conn {
			near, far := net.Pipe()
			t.Cleanup(func() { _ = near.Close() })
			g.Take(caller{far, addr})
			synctest.Wait()
			return near
		})
	})
}

// open reports whether the other side has not closed c yet.
func open(c net.Conn) bool {
	_ = c.SetReadDeadline(time.Now().Add(time.Millisecond))
	_, err := c.Read(make([]byte, 1))
	return err != io.EOF
}

func TestGateClosesTheOldestStranger(t *testing.T) {
	atGate(t, func(t *testing.T, g presence.TestGate, call func(string) net.Conn) {
		a1, a2, a3 := call("192.0.2.1:1"), call("192.0.2.1:2"), call("192.0.2.1:3")
		b1 := call("192.0.2.2:1")
		a4 := call("192.0.2.1:4")
		if open(a1) || !open(a2) || !open(a3) || !open(b1) || !open(a4) {
			t.Error("above the limit of an address: want only its oldest stream closed")
		}
		c1 := call("192.0.2.3:1")
		if open(a2) || !open(a3) || !open(b1) || !open(a4) || !open(c1) {
			t.Error("above the total limit: want only the oldest stream closed")
		}
		time.Sleep(5 * time.Second)
		if open(a3) || open(b1) || open(a4) || open(c1) {
			t.Error("a silent stream is still open after 5 s")
		}
	})
}

func TestGateKeepsStreamsWithTheKey(t *testing.T) {
	atGate(t, func(t *testing.T, g presence.TestGate, call func(string) net.Conn) {
		var friends []net.Conn
		for _, start := range []string{stateStart, probeStart, stateStart} {
			c := call("192.0.2.1:1")
			message := gossipMessage(t, memberKey(1), start, 1000)
			go func() { _, _ = c.Write(message) }()
			passed := <-g.Passed()
			got := make([]byte, len(message))
			if _, err := io.ReadFull(passed, got); err != nil || string(got) != string(message) {
				t.Errorf("memberlist reads something else than was sent: %v", err)
			}
			friends = append(friends, passed)
		}
		if open(call("192.0.2.1:2")) {
			t.Error("a fourth stream from an address is let in, want 3")
		}
		_ = friends[0].Close()
		if !open(call("192.0.2.1:2")) {
			t.Error("the place of a closed stream cannot be used again")
		}
	})
}

// A stranger can record the beginning of a stream and send it again. All such streams together get
// no more memory than states of members may take.
func TestGateBoundsStates(t *testing.T) {
	atGate(t, func(t *testing.T, g presence.TestGate, call func(string) net.Conn) {
		send := func(addr string, size int) {
			c := call(addr)
			message := gossipMessage(t, memberKey(1), stateStart, size)
			go func() { _, _ = c.Write(message) }()
		}
		next := func() net.Conn {
			synctest.Wait()
			select {
			case c := <-g.Passed():
				return c
			default:
				return nil
			}
		}
		send("192.0.2.1:1", 5<<20)
		first := next()
		if first == nil {
			t.Fatal("a state of 5 MiB is not accepted")
		}
		send("192.0.2.1:2", 4<<20)
		if next() != nil {
			t.Error("states of 9 MiB are accepted at once")
		}
		send("192.0.2.2:1", 1000)
		if next() == nil {
			t.Error("a small message has to wait for large ones")
		}
		_ = first.Close()
		if next() == nil {
			t.Error("the second state is not accepted after the first")
		}
	})
}

// heap returns the number of bytes in use.
func heap() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}
