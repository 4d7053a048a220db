package nodes_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestJoinWithoutAnAddress has machines join a cluster that they find in their network. The first
// node cannot know that the others will come over the second network, and tells an address that they
// do not reach.
func TestJoinWithoutAnAddress(t *testing.T) {
	rig.Parallel(t)
	shared := rig.NewNetwork(t)
	var hosts []*host
	for i, name := range []string{"d1", "d2", "d3", "d4"} {
		h := newHost(t, name)
		h.plug(rig.NewNetwork(t), "eth0", fmt.Sprintf("192.168.%d.9/24", i))
		h.must("ip route add default dev eth0")
		h.plug(shared, "eth1", fmt.Sprintf("10.0.0.%d/24", i+1))
		hosts = append(hosts, h)
	}
	first, other := hosts[0], hosts[3]
	first.runs("orch start --discover", "")
	allList(t, hosts[:1], "d1 192.168.0.9:7071")
	token := first.must("orch token --data-dir $ORCH_DATA_DIR")
	hosts[1].runs("orch join --discover --token-file -", token)
	allList(t, hosts[:2], "d1 10.0.0.1:7071", "d2 10.0.0.2:7071")

	hosts[2].runs("orch start", "") // an agent that is alone
	allList(t, hosts[2:3], "d3 192.168.2.9:7071")
	out := hosts[2].must("echo " + strings.TrimSpace(token) + " | orch join --token-file -")
	rig.Says(t, "orch join", out, "found 2 nodes of cluster ", "  10.0.0.1:7071  d1\n", "  10.0.0.2:7071  d2\n", "(3 nodes)")
	allList(t, hosts[:3], "d1 10.0.0.1:7071", "d2 10.0.0.2:7071", "d3 10.0.0.3:7071")

	other.runs("orch start", "")
	allList(t, hosts[3:], "d4 192.168.3.9:7071")
	foreign := other.must("orch token --data-dir $ORCH_DATA_DIR")
	out, err := first.types("echo " + strings.TrimSpace(foreign) + " | orch join --token-file -")
	if err == nil || !strings.Contains(out, "no node responded to mDNS within 4s (queried on eth0, eth1, lo)") ||
		!strings.Contains(out, "--discover") {
		t.Errorf("a cluster that does not answer: %q, %v", out, err)
	}
}

// TestStartByName starts all machines of a new cluster at once, with the same command line: a DNS name
// for all of them, and a token. Then all get other addresses while they are off, and another machine
// joins by the name.
func TestStartByName(t *testing.T) {
	rig.Parallel(t)
	shared := rig.NewNetwork(t)
	records := func(h *host, subnet int) {
		var lines []string
		for i := range 3 {
			lines = append(lines, fmt.Sprintf("10.%d.0.%d nodes.test", subnet, i+1))
		}
		h.must("printf '" + strings.Join(lines, `\n`) + `\n' >$ORCH_DATA_DIR/../hosts`)
	}
	token := strangeToken(t)
	var hosts []*host
	var before, after []string
	for i, name := range []string{"s1", "s2", "s3", "s4"} {
		h := newHost(t, name)
		h.plug(shared, "eth0", fmt.Sprintf("10.0.0.%d/8", i+1))
		records(h, 0)
		h.must("mount --bind $ORCH_DATA_DIR/../hosts /etc/hosts && echo nameserver 127.0.0.1 >$ORCH_DATA_DIR/../resolv && mount --bind $ORCH_DATA_DIR/../resolv /etc/resolv.conf")
		h.env = append(h.env, "ORCH_JOIN=dns:nodes.test", "ORCH_TOKEN_FILE="+token)
		hosts = append(hosts, h)
		before, after = append(before, fmt.Sprintf("%s 10.0.0.%d:7071", name, i+1)),
			append(after, fmt.Sprintf("%s 10.1.0.%d:7071", name, i+1))
	}
	late, hosts := hosts[3], hosts[:3]
	for _, h := range hosts {
		h.runs("orch start", "")
	}
	allList(t, hosts, before[:3]...)
	for _, h := range hosts {
		h.must("kill $(pidof orch)")
	}
	for i, h := range hosts {
		must(t, h.agent.Wait())
		h.must(fmt.Sprintf("ip addr flush dev eth0 && ip addr add 10.1.0.%d/8 dev eth0", i+1))
		records(h, 1)
	}
	for _, h := range hosts {
		h.runs("orch start", "")
	}
	allList(t, hosts, after[:3]...)
	records(late, 1)
	late.runs("orch join dns:nodes.test", "")
	allList(t, append(hosts, late), append(after[:3], before[3])...)
}
