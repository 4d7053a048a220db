package logcopy

import (
	"errors"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
)

func TestOldestCopiesGoFirst(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "output")
	blocks := int64(10)
	open := func() *store {
		return &store{dir: dir, freeSpace: func() (int64, error) { return blocks * blockSize * freeShare, nil }}
	}
	s := open()
	put := func(slot, size int) error {
		return s.put(ID{Job: "sum-2", Incarnation: 7, Slot: slot, Epoch: 1, Node: "n1"}, time.Unix(int64(1000+slot), 0), make([]byte, size))
	}
	wantSlots := func(when string, want ...int) {
		t.Helper()
		var got []int
		for id := range open().all() {
			got = append(got, id.Slot)
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("%s: the disk has the copies %v, want %v", when, got, want)
		}
	}

	for _, slot := range []int{5, 1, 4, 2, 3} {
		testkit.Must(t, put(slot, blockSize+1))
	}
	wantSlots("at the limit", 1, 2, 3, 4, 5)

	s = open()
	testkit.Must(t, put(6, 1))
	wantSlots("after a restart and one more", 2, 3, 4, 5, 6)

	if err := put(0, 2*blockSize); !errors.Is(err, errNoSpace) {
		t.Errorf("an older copy: got %v, want %v", err, errNoSpace)
	}
	if err := put(7, 11*blockSize); !errors.Is(err, errNoSpace) {
		t.Errorf("a copy above the limit: got %v, want %v", err, errNoSpace)
	}
	wantSlots("after two refusals", 2, 3, 4, 5, 6)

	blocks = 4
	s.trim()
	wantSlots("on a fuller disk", 5, 6)
}
