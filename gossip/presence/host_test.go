package presence_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/presence"
)

// startWithHosts starts n nodes with libp2p hosts, and waits until all are connected.
func startWithHosts(t *testing.T, n int) []*memberNode {
	t.Helper()
	var nodes []*memberNode
	for i := range n {
		cfg := memberWithHost(t)
		cfg.Profile = presence.ProfileLAN // Serf needs 6 s with it, so whatever is faster is the Detector
		nodes = append(nodes, startMember(t, cfg))
		if i > 0 {
			nodes[i].join(t, nodes[0])
		}
	}
	for _, a := range nodes {
		for _, b := range nodes {
			if a != b {
				within(t, 15*time.Second, "full mesh", func() bool { return a.connected(b.cfg.Host.ID()) })
			}
		}
	}
	return nodes
}

// TestMemberProcess is not a test, but the process that other tests start and kill. It joins the
// given address, prints its ID, and ends with its stdin.
func TestMemberProcess(t *testing.T) {
	join := os.Getenv("ORCH_TEST_JOIN")
	if join == "" {
		t.Skip("only run by other tests")
	}
	n := startMember(t, memberWithHost(t))
	testkit.Must(t, n.Join(t.Context(), []string{join}))
	fmt.Printf("node %s\n", n.cfg.ID)
	_, _ = io.Copy(io.Discard, os.Stdin)
}

// startProcess runs a node in another process, which ends with the test.
func startProcess(t *testing.T, join string) (id string, process *os.Process) {
	t.Helper()
	cmd := exec.Command(os.Args[0], "-test.run=^TestMemberProcess$")
	cmd.Env = append(os.Environ(), "ORCH_TEST_JOIN="+join)
	stdin, err := cmd.StdinPipe()
	testkit.Must(t, err)
	stdout, err := cmd.StdoutPipe()
	testkit.Must(t, err)
	testkit.Must(t, cmd.Start())
	t.Cleanup(func() {
		_ = stdin.Close()
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	if _, err := fmt.Fscanf(stdout, "node %s\n", &id); err != nil {
		t.Fatalf("the process did not start: %v", err)
	}
	return id, cmd.Process
}

func TestFastDeathOfAProcess(t *testing.T) {
	t.Parallel()
	for _, n := range []int{3, 1} {
		survivors := startWithHosts(t, n)
		id, process := startProcess(t, survivors[0].gossipAddr())
		pid, err := peer.Decode(id)
		testkit.Must(t, err)
		for _, s := range survivors {
			within(t, 15*time.Second, "connected to the process", func() bool {
				return s.statusOf(id) == "alive" && s.connected(pid) && s.DetectorWatches(id)
			})
		}
		start := time.Now()
		testkit.Must(t, process.Kill())
		for _, s := range survivors {
			within(t, 15*time.Second, "fast death", func() bool { dead, _, _ := s.Dead(id); return dead })
		}
		t.Logf("%d survivors: all know after %v", n, time.Since(start))
		for _, s := range survivors {
			if got := s.statusOf(id); got != "alive" {
				t.Errorf("Serf says %s: the verdict was not faster", got)
			}
		}
		if n == 1 && !survivors[0].Isolated() {
			t.Error("the last of two nodes is not isolated")
		}
	}
}

func TestLostConnectionIsMadeAgain(t *testing.T) {
	t.Parallel()
	nodes := startWithHosts(t, 3)
	a, b := nodes[0], nodes[1]
	testkit.Must(t, a.cfg.Host.Network().ClosePeer(b.cfg.Host.ID()))
	within(t, 5*time.Second, "connected again", func() bool { return a.connected(b.cfg.Host.ID()) })
	if dead, why, _ := a.Dead(b.cfg.ID); dead {
		t.Errorf("a node that listens counts as dead: %s", why)
	}
}

func TestCheckReachable(t *testing.T) {
	t.Parallel()
	helper := startMember(t, memberWithHost(t))
	good := startMember(t, memberWithHost(t))
	good.join(t, helper)
	if err := good.CheckReachable(t.Context(), helper.cfg.Host.ID()); err != nil {
		t.Errorf("a reachable node: %v", err)
	}
	closed := memberWithHost(t)
	closed.PeerPort = 1 // nothing listens there
	bad := startMember(t, closed)
	bad.join(t, helper)
	err := bad.CheckReachable(t.Context(), helper.cfg.Host.ID())
	want := "127.0.0.1 cannot reach this node at 127.0.0.1 (1/tcp refuses; the other ports work): open TCP 1 or set --advertise"
	if fmt.Sprint(err) != want {
		t.Errorf("got %v, want %s", err, want)
	}
	if err := good.CheckReachable(t.Context(), good.cfg.Host.ID()); err == nil {
		t.Error("a node can ask itself")
	}
}

func TestCheckReachableAsksABusyHelperAgain(t *testing.T) {
	t.Parallel()
	helper := startMember(t, memberWithHost(t))
	node := startMember(t, memberWithHost(t))
	node.join(t, helper)
	within(t, 10*time.Second, "connected", func() bool { return node.connected(helper.cfg.Host.ID()) })
	var busy []network.Stream
	refused := make(chan error, presence.TestMemberSlots+1)
	for range presence.TestMemberSlots + 1 {
		s, err := node.cfg.Host.NewStream(t.Context(), helper.cfg.Host.ID(), presence.TestDialbackProtocol)
		testkit.Must(t, err)
		if _, err := s.Write([]byte{0x80}); err != nil { // the beginning of a request
			t.Fatal(err)
		}
		busy = append(busy, s)
		go func() {
			_, err := s.Read(make([]byte, 1))
			refused <- err
		}()
	}
	<-refused // one stream too many: the node is handling all others
	soon, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	want := "timed out waiting for 127.0.0.1 to confirm that it can reach this node (either node may be overloaded; try again): "
	if err := node.CheckReachable(soon, helper.cfg.Host.ID()); !strings.HasPrefix(fmt.Sprint(err), want) {
		t.Errorf("with no time to wait: %v, want %s…", err, want)
	}
	result := make(chan error, 1)
	go func() { result <- node.CheckReachable(t.Context(), helper.cfg.Host.ID()) }()
	select {
	case err := <-result:
		t.Fatalf("while the helper answers others: %v", err)
	case <-time.After(500 * time.Millisecond):
	}
	for _, s := range busy {
		_ = s.Reset()
	}
	if err := <-result; err != nil {
		t.Errorf("once the helper has time: %v", err)
	}
}

func TestExplainDialback(t *testing.T) {
	self := members.Member{Addr: netip.MustParseAddr("192.168.1.9"), GossipPort: 7071, PeerPort: 7072}
	const o, r, u = members.ProbeOpen, members.ProbeRefused, members.ProbeUnclear
	tests := []struct {
		answer presence.DialbackResponse
		want   string
	}{
		{presence.DialbackResponse{GossipTCP: o, GossipUDP: o, PeerTCP: o}, "<nil>"},
		{presence.DialbackResponse{GossipTCP: o, GossipUDP: u, PeerTCP: o},
			"203.0.113.7 cannot reach this node at 192.168.1.9:7071/udp (tcp works): open UDP 7071 or set --advertise"},
		{
			presence.DialbackResponse{GossipTCP: o, GossipUDP: o, PeerTCP: r},
			"(7072/tcp refuses; the other ports work): open TCP 7072 or set --advertise",
		},
		{presence.DialbackResponse{GossipTCP: u, GossipUDP: u, PeerTCP: u},
			"(7071/tcp does not answer, 7071/udp does not answer, 7072/tcp does not answer): open TCP 7071, UDP 7071, TCP 7072"},
		{presence.DialbackResponse{}, "7071/tcp does not answer"},
	}
	for _, tt := range tests {
		if got := fmt.Sprint(presence.ExplainDialback("203.0.113.7", self, tt.answer)); !strings.Contains(got, tt.want) {
			t.Errorf("%+v: got %s, want %s", tt.answer, got, tt.want)
		}
	}
}

// readStream is a stream that returns what is in r.
type readStream struct {
	network.Stream
	r io.Reader
}

func (s readStream) Read(b []byte) (int, error) { return s.r.Read(b) }

// FuzzDialback checks any request for a dialback, and any answer.
func FuzzDialback(f *testing.F) {
	const o, r, u = members.ProbeOpen, members.ProbeRefused, members.ProbeUnclear
	for _, answer := range []presence.DialbackResponse{{GossipTCP: o, GossipUDP: o, PeerTCP: o}, {GossipTCP: o, GossipUDP: u, PeerTCP: r}} {
		b, err := json.Marshal(answer)
		testkit.Must(f, err)
		f.Add(frameOf(string(b)))
	}
	f.Add(frameOf(`{"boot":"b1"}`))
	f.Add(frameOf(`{"boot":"` + strings.Repeat("b", 4<<10) + `"}`))
	f.Add(frameOf(`{"gossip_tcp":"open"}`)[:9])
	self := members.Member{Addr: netip.MustParseAddr("192.168.1.9"), GossipPort: 7071, PeerPort: 7072}
	f.Fuzz(func(t *testing.T, b []byte) {
		if boot, err := presence.ReadDialback(readStream{r: bytes.NewReader(b)}); err == nil && len(boot) > 4<<10 {
			t.Errorf("a boot of %d bytes was read", len(boot))
		}
		a, err := presence.ReadDialbackAnswer(readStream{r: bytes.NewReader(b)})
		if err != nil {
			return
		}
		err = presence.ExplainDialback("203.0.113.7", self, a)
		if well := a == (presence.DialbackResponse{GossipTCP: o, GossipUDP: o, PeerTCP: o}); (err == nil) != well {
			t.Errorf("%+v: got %v", a, err)
		}
		if err != nil && (!errors.Is(err, presence.ErrUnreachable) || len(err.Error()) > 300) {
			t.Errorf("%+v: the error does not say what is wrong: %v", a, err)
		}
	})
}
