package identity_test

import (
	"reflect"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/identity"
)

func TestHardwareDiffers(t *testing.T) {
	const one, two, three = "02:00:00:00:00:01", "02:00:00:00:00:02", "02:00:00:00:00:03"
	d, stored := openDir(t, t.TempDir()), identity.Hardware{UUID: "4c4c4544-0042-3510-8054-b4c04f4d3732", MACs: []string{one, two}}
	if d.Hardware().Differs(stored) {
		t.Error("a directory of an earlier release is from other hardware, want that this is not known")
	}
	testkit.Must(t, d.SetHardware(stored))
	if got := d.Hardware(); !reflect.DeepEqual(got, stored) {
		t.Fatalf("got %+v, want %+v", got, stored)
	}
	for _, tt := range []struct {
		now  identity.Hardware
		want bool
	}{
		{stored, false},
		{identity.Hardware{}, false},
		{identity.Hardware{MACs: []string{two, three}}, false},
		{identity.Hardware{UUID: stored.UUID, MACs: []string{three}}, true},
		{identity.Hardware{UUID: "another", MACs: stored.MACs}, true},
	} {
		if got := tt.now.Differs(stored); got != tt.want {
			t.Errorf("%+v differs: got %t, want %t", tt.now, got, tt.want)
		}
	}
}

// FuzzNotes damages the files that note a clone, a lost table and the hardware. The first two count whatever they have.
func FuzzNotes(f *testing.F) {
	f.Add("192.0.2.1:7071\nwords\n")
	f.Add("2026-01-01T00:00:00Z\n")
	f.Add("\n02:00:00:00:00:01\n")
	f.Fuzz(func(t *testing.T, content string) {
		d := openDir(t, t.TempDir())
		for _, name := range []string{"clone", identity.TableLost, "hardware"} {
			testkit.Write(t, d.File(name), content)
		}
		_, clone := d.CloneOf()
		if _, lost := d.Lost(); !clone || !lost {
			t.Errorf("clone is %t and lost is %t, want both", clone, lost)
		}
		if h := d.Hardware(); h.Differs(h) {
			t.Errorf("%+v differs from itself", h)
		}
	})
}
