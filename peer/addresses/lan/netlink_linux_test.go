package lan

import (
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api/testkit"
)

// enterLAN moves the test into a new network namespace, whose interface eth0 has an address and a default route.
func enterLAN(t *testing.T) {
	t.Helper()
	testkit.EnterNetwork(t)
	testkit.NeedPrograms(t, "ip")

	setup := exec.Command("ip", "-batch", "-")
	setup.Stdin = strings.NewReader(`address flush dev lo
link add eth0 index 7 type veth peer name eth1
link set eth0 up
address add 192.0.2.2/24 dev eth0
route add default via 192.0.2.1
route add 198.51.100.0/24 via 192.0.2.3
`)
	if out, err := setup.CombinedOutput(); err != nil {
		t.Fatalf("ip: %v: %s", err, out)
	}
}

func TestListRouters(t *testing.T) {
	enterLAN(t)
	want := []netip.Addr{netip.MustParseAddr("192.0.2.1")}
	if got, err := listRouters(); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
}

func TestAssignAndUnassign(t *testing.T) {
	enterLAN(t)
	permanent := ownAddress{Prefix: netip.MustParsePrefix("192.0.2.2/24"), index: 7}
	floating := ownAddress{Prefix: netip.MustParsePrefix("192.0.2.9/32"), index: 7, floating: true}
	wantAddresses := func(when string, want ...ownAddress) {
		t.Helper()
		if got, err := listAddresses(); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %v, %v, want %v", when, got, err, want)
		}
	}

	// Both calls are idempotent.
	p := &port{ip: floating.Addr(), index: floating.index}
	for range 2 {
		testkit.Must(t, p.Assign(time.Hour))
		wantAddresses("after Assign", permanent, floating)
	}
	for range 2 {
		testkit.Must(t, p.Unassign())
		wantAddresses("after Unassign", permanent)
	}

	p.ip = permanent.Addr()
	testkit.Must(t, p.Unassign())
	wantAddresses("after Unassign of the machine's own address", permanent)

	p.index = 99
	if err := p.Assign(time.Hour); err == nil || err.Error() != unix.ENODEV.Error() {
		t.Errorf("without the interface: got %v, want %v", err, unix.ENODEV)
	}
}
