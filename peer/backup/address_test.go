package backup

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestFloatingAddressIsRestoredOff(t *testing.T) {
	ip := netip.MustParseAddr("192.0.2.50")
	b := example(t)
	r, err := (&record.Address{IP: ip, Stamp: b.Records[0].Stamp}).Record(then)
	testkit.Must(t, err)
	b.Records = append(b.Records, r)
	w, _, report := rebuilt(t, b, newKey)
	if got := w.Index.Address(ip); got == nil || !got.Disabled {
		t.Errorf("got %+v, want an address that is off", got)
	}
	if want := []string{ip.String()}; !slices.Equal(report.Addresses, want) {
		t.Errorf("the report: got %q, want %q", report.Addresses, want)
	}
}
