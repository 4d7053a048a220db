package presence_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/gossip/transport/memnet"
)

// startSim starts the named node on a simulated network, in virtual time. Its key, and so its ID, is
// derived from the name.
func startSim(t *testing.T, net *memnet.Net, name string, profile presence.Profile, seeds ...string) *memberNode {
	t.Helper()
	n := startMember(t, simConfig(t, net, name, profile, seeds...))
	n.name = name
	return n
}

func simConfig(t *testing.T, net *memnet.Net, name string, profile presence.Profile, seeds ...string) presence.Config {
	t.Helper()
	nd := net.Node(name)
	key, _, err := crypto.GenerateEd25519Key(simSeed(name))
	testkit.Must(t, err)
	h, err := nd.Host(key)
	testkit.Must(t, err)
	tr, err := nd.Transport()
	testkit.Must(t, err)
	cfg := memberConfig(h.ID().String())
	cfg.Bind, cfg.Advertise, cfg.Port, cfg.PeerPort = "", nd.Addr(), memnet.GossipPort, memnet.PeerPort
	cfg.Host, cfg.Transport, cfg.Dial = h, tr, nd.Dial
	cfg.Profile, cfg.Seeds = profile, seeds
	return cfg
}

// simSeed is an endless reader whose bytes are derived from a name.
type simSeed string

func (s simSeed) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = s[i%len(s)] + byte(i)
	}
	return len(p), nil
}

func startSims(t *testing.T, net *memnet.Net, count int, profile presence.Profile) []*memberNode {
	t.Helper()
	seed := fmt.Sprintf("%s:%d", net.Node("n00").Addr(), memnet.GossipPort)
	var nodes []*memberNode
	for i := range count {
		nodes = append(nodes, startSim(t, net, fmt.Sprintf("n%02d", i), profile, seed))
	}
	return nodes
}

// inCluster runs a test in virtual time, once all its nodes see each other. The seed is that of the network.
func inCluster(t *testing.T, seed int64, count int, profile presence.Profile, test func(*testing.T, *memnet.Net, []*memberNode)) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		net := memnet.New(seed)
		nodes := startSims(t, net, count, profile)
		within(t, 30*time.Second, "the nodes form a cluster", func() bool { return allSee(nodes, count) })
		test(t, net, nodes)
		stopSims(t, nodes)
	})
}

// stopSims stops all nodes, and waits until all their goroutines have ended. Otherwise synctest
// fails.
func stopSims(t *testing.T, nodes []*memberNode) {
	for _, n := range nodes {
		n.stop(t)
	}
	time.Sleep(5 * time.Minute)
}

func allSee(nodes []*memberNode, count int) bool {
	for _, n := range nodes {
		if n.alive() != count {
			return false
		}
	}
	return true
}

func TestSimDeathOfOneOfTen(t *testing.T) {
	inCluster(t, 1, 10, presence.ProfileLAN, func(t *testing.T, net *memnet.Net, nodes []*memberNode) {
		time.Sleep(10 * time.Second) // until all nodes are connected
		victim, rest := nodes[9], nodes[:9]
		net.Kill(victim.name)
		fast := within(t, time.Second, "fast death at all", func() bool {
			for _, n := range rest {
				if dead, _, _ := n.Dead(victim.cfg.ID); !dead {
					return false
				}
			}
			return true
		})
		victim.stop(t)
		slow := within(t, 30*time.Second, "Serf's death at all", func() bool { return allSee(rest, 9) })
		t.Logf("fast after %v, Serf after %v more", fast, slow)
		if fast > 100*time.Millisecond {
			t.Errorf("the death was known after %v, want at most 100ms", fast)
		}
		again := startSim(t, net, victim.name, presence.ProfileLAN, victim.cfg.Seeds...)
		within(t, 10*time.Second, "the restarted node is alive to all", func() bool {
			for _, n := range rest {
				if dead, _, _ := n.Dead(victim.cfg.ID); dead || members.Newest(n.Members())[victim.cfg.ID].Boot != again.cfg.Boot {
					return false
				}
			}
			return allSee(rest, 10)
		})
		nodes[9] = again // to be stopped with the others
	})
}

// Serf panics when it is shut down while it leaves. Here the caller of Leave gives up early.
func TestSimLeaveOutlivesItsCaller(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		nodes := startSims(t, memnet.New(3), 2, presence.ProfileFast)
		stays, goes := nodes[0], nodes[1]
		within(t, 10*time.Second, "both see 2", func() bool { return allSee(nodes, 2) })
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if err := goes.Leave(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("leave within a millisecond: got %v, want %v", err, context.DeadlineExceeded)
		}
		goes.stop(t)
		within(t, 10*time.Second, "the goodbye is heard", func() bool { return stays.statusOf(goes.cfg.ID) == "left" })
		stopSims(t, nodes)
	})
}

// TestSimLastOfFive kills four of five nodes at once. Serf then needs long to declare them failed.
// Until it does, the last node must not take any of them for alive again.
func TestSimLastOfFive(t *testing.T) {
	for _, profile := range []presence.Profile{presence.ProfileLAN, presence.ProfileFast} {
		inCluster(t, 5, 5, profile, func(t *testing.T, net *memnet.Net, nodes []*memberNode) {
			time.Sleep(10 * time.Second)
			last, gone := nodes[0], nodes[1:]
			for _, n := range gone {
				net.Kill(n.name)
			}
			seemsAlive := func(n *memberNode) bool {
				dead, _, _ := last.Dead(n.cfg.ID)
				return !dead && last.statusOf(n.cfg.ID) == "alive"
			}
			within(t, time.Second, "all four are dead", func() bool { return !slices.ContainsFunc(gone, seemsAlive) })
			slow := within(t, 2*time.Minute, "Serf's death of all", func() bool {
				if i := slices.IndexFunc(gone, seemsAlive); i >= 0 {
					t.Fatalf("%s seems to be alive again", gone[i].name)
				}
				return last.alive() == 1
			})
			t.Logf("%s: Serf says so after %v; usually within %v", profile, slow, profile.DetectionTime(5))
		})
	}
}

func TestSimPartitionHeals(t *testing.T) {
	testkit.Long(t)
	inCluster(t, 2, 10, presence.ProfileFast, func(t *testing.T, net *memnet.Net, nodes []*memberNode) {
		time.Sleep(5 * time.Second)
		left, right := nodes[:9], nodes[9:]
		net.Partition([]string{right[0].name})
		within(t, 5*time.Second, "the node that is alone is isolated", func() bool { return right[0].Isolated() })
		within(t, time.Minute, "both sides see only themselves", func() bool { return allSee(left, 9) && allSee(right, 1) })
		for _, n := range left {
			if dead, why, _ := n.Dead(right[0].cfg.ID); dead || n.Isolated() {
				t.Errorf("%s across a partition: dead=%v (%s), isolated=%v", n.name, dead, why, n.Isolated())
			}
		}
		time.Sleep(10 * time.Minute)
		net.Heal()
		took := within(t, 20*time.Second, "whole again", func() bool { return allSee(nodes, 10) })
		t.Logf("whole %v after the heal", took)
	})
}

// A verdict of the fast detector ends after the time that Serf needs, and is not repeated for the
// same boot.
func TestSimVerdictLapses(t *testing.T) {
	inCluster(t, 3, 4, presence.ProfileLAN, func(t *testing.T, net *memnet.Net, nodes []*memberNode) {
		time.Sleep(10 * time.Second)
		// The connection breaks, but the other node still listens.
		a, b := nodes[0], nodes[1]
		testkit.Must(t, a.cfg.Host.Network().ClosePeer(b.cfg.Host.ID()))
		for range 300 {
			if dead, why, _ := a.Dead(b.cfg.ID); dead {
				t.Fatalf("dead without a refusal: %s", why)
			}
			time.Sleep(10 * time.Millisecond)
		}
		// Its libp2p host closes, but its gossip goes on. All dials are refused, and Serf says that
		// it is alive.
		_ = b.cfg.Host.Close()
		within(t, time.Second, "refused and confirmed", func() bool { dead, _, _ := a.Dead(b.cfg.ID); return dead })
		hold := presence.ProfileLAN.DetectionTime(4)
		time.Sleep(hold + time.Second)
		for range 1000 {
			if dead, why, _ := a.Dead(b.cfg.ID); dead {
				t.Fatalf("dead again without a connection in between: %s", why)
			}
			time.Sleep(10 * time.Millisecond)
		}
		if got := a.statusOf(b.cfg.ID); got != "alive" {
			t.Errorf("Serf says %s, want alive", got)
		}
	})
}

// Serf passes new tags on to randomly chosen nodes. In a small cluster there are few such messages,
// so their number matters.
func TestSimTagsReachAll(t *testing.T) {
	inCluster(t, 6, 7, presence.ProfileLAN, func(t *testing.T, net *memnet.Net, nodes []*memberNode) {
		const rounds = 100
		missed := 0
		for round := range rounds {
			for _, n := range nodes {
				testkit.Must(t, n.SetTags(map[string]string{"round": fmt.Sprint(round)}))
			}
			time.Sleep(2500 * time.Millisecond) // sent once, and not yet repeated
			for _, n := range nodes {
				for _, m := range members.Newest(n.Members()) {
					if m.Tags["round"] != fmt.Sprint(round) {
						missed++
					}
				}
			}
		}
		if want := 6; missed > want { // usually none; about 20 with memberlist's default
			t.Errorf("%d of %d were not reached, want at most %d", missed, rounds*7*6, want)
		}
	})
}

func TestSimJoinIsQuickToGiveUp(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		net := memnet.New(4)
		mute := net.Node("mute")
		if _, err := mute.Listen(memnet.GossipPort); err != nil { // accepts connections, and never answers
			t.Fatal(err)
		}
		n := startSim(t, net, "n00", presence.ProfileLAN)
		for addr, want := range map[string]string{
			"10.9.9.9":            "cannot reach 10.9.9.9:7071: no answer",
			mute.Addr().String():  "it accepted a connection and did not answer",
			"10.9.9.9:1,10.9.9.8": "no answer",
		} {
			start := time.Now()
			err := n.Join(t.Context(), strings.Split(addr, ","))
			if !errors.Is(err, presence.ErrUnreachable) || !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%s: got %v, want %q", addr, err, want)
			}
			if took := time.Since(start); took > 10*time.Second {
				t.Errorf("%s: took %v, want less than 10s", addr, took)
			}
		}
		stopSims(t, []*memberNode{n})
	})
}

func TestSimReachableByTCPOnly(t *testing.T) {
	inCluster(t, 5, 2, presence.ProfileLAN, func(t *testing.T, net *memnet.Net, nodes []*memberNode) {
		a, b := nodes[0], nodes[1]
		if err := b.CheckReachable(t.Context(), a.cfg.Host.ID()); err != nil {
			t.Errorf("reachable: %v", err)
		}
		net.SetLoss(1)
		got := fmt.Sprint(b.CheckReachable(t.Context(), a.cfg.Host.ID()))
		want := "10.0.0.1 cannot reach this node at 10.0.0.2:7071/udp (tcp works): open UDP 7071 or set --advertise"
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}
