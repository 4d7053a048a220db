package nodes_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestFloatingAddress has real kernels and agents go through the life of an address. Tests in virtual time have the durations.
func TestFloatingAddress(t *testing.T) {
	rig.Parallel(t)
	l := newFloatingLAN(t)
	first := l.nodes[0]
	l.router.must("ip addr add 192.168.7.60/24 dev lan")
	for address, want := range map[string]string{"192.168.7.60": "02:00:00:00:00:fe", "192.168.7.255": "broadcast", "10.9.9.9": "subnet"} {
		if out, err := first.types("orch address add " + address); err == nil || !strings.Contains(out, want) {
			t.Errorf("add %s: got %q, %v, want an error with %q", address, out, err, want)
		}
	}
	if out := first.must("orch address add " + floatingIP); !strings.Contains(out, " holds "+floatingIP+" on eth0; ") {
		t.Errorf("got %q, want the holder and the standbys", out)
	}
	for _, f := range l.faults() {
		former := l.settled()
		t.Logf("%s on %s", f.name, former.name)
		f.begin(former)
		l.holder(former)
		f.end(former)
	}

	t.Log("another program deletes the address")
	l.settled().must("ip addr flush to " + floatingIP)
	holder := l.settled()

	t.Log("a reload, after a DHCP client has made the floating address the first")
	holder.must(fmt.Sprintf("ip addr del 192.168.7.%d/24 dev eth0 && ip addr add 192.168.7.9/24 dev eth0", slices.Index(l.nodes, holder)+1))
	l.awaitOutput(holder, "orch nodes --filter status=ready --format '{{.Name}} {{.Address}}'", holder.name+" 192.168.7.9:7071")
	holder = l.settled()
	l.reload(holder)
	if got := l.settled(); got != holder {
		t.Errorf("got the holder %s after the reload, want %s", got.name, holder.name)
	}

	t.Log("the holder leaves")
	holder.must("orch leave")
	holder = l.holder(holder)
	holder.must("orch address rm " + floatingIP)
	for _, h := range l.nodes {
		l.awaitOutput(h, "ip -4 addr | grep -c "+floatingIP, "0")
	}
}

// TestFloatingAddressOnOneMachine has two interfaces in one LAN and three agents, of which one lacks a capability.
func TestFloatingAddressOnOneMachine(t *testing.T) {
	rig.Parallel(t)
	h := newHost(t, "n1")
	l := &floatingLAN{t: t}
	wire := rig.NewNetwork(t)
	h.plug(wire, "eth0", "192.168.7.1/24")
	h.plug(wire, "eth1", "192.168.7.2/24")
	h.runs("orch start", "")
	allList(t, []*host{h}, "n1 192.168.7.1:7071")
	if out := h.must("orch address add " + floatingIP); !strings.Contains(out, "warning: no standby node is available") {
		t.Errorf("got %q, want a warning", out)
	}
	for i, wrapper := range []string{"", "setpriv --bounding-set -net_raw --inh-caps -net_raw"} {
		h.must(fmt.Sprintf(`exec >/dev/null 2>&1; orch token --data-dir $ORCH_DATA_DIR |
			%s orch join 192.168.7.1 --token-file - --name n%d --ports 7%[2]d00 --api 127.0.0.1:7%[2]d00 --data-dir $ORCH_DATA_DIR/%[2]d &`,
			wrapper, i+2))
	}
	l.awaitOutput(h, "orch address ls --format '{{.Node}} {{.State}} {{.Reason}}'",
		"n1 holds n2 cannot another agent on the same host manages this address n3 cannot lacks CAP_NET_ADMIN or CAP_NET_RAW")
}

// BenchmarkFloatingAddress reports for how long a client that keeps its ARP cache cannot connect to a floating address: after each fault
// of the holder, when that fault ends (return), and at a reload. The client tries every 20 ms, which is the least gap.
func BenchmarkFloatingAddress(b *testing.B) {
	l := newFloatingLAN(b)
	l.nodes[0].must("orch address add " + floatingIP)
	gaps := map[string][]time.Duration{}
	measure := func(what string, do func()) { gaps[what] = append(gaps[what], l.gap(do)) }
	for b.Loop() {
		for _, f := range l.faults() {
			former := l.settled()
			var next *host
			measure(f.name, func() {
				f.begin(former)
				next = l.holder(former)
			})
			measure("return", func() {
				f.end(former)
				must(b, lab.Pause(b.Context(), 4*time.Second)) // a standby would have probed by now
			})
			if got := l.settled(); got != next {
				b.Errorf("%s: got the holder %s after the return of %s, want %s", f.name, got.name, former.name, next.name)
			}
		}
		measure("reload", func() { l.reload(l.holder()) })
	}
	for what, times := range gaps {
		reportTimes(b, what, times)
	}
}
