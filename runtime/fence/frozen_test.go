package fence

import (
	"bytes"
	"slices"
	"testing"
)

func FuzzReadHeld(f *testing.F) {
	f.Add([]byte(`{"containers":[{"id":"one","v2":"/sys/fs/cgroup/one"}],"boot":"earlier"}`))
	f.Add([]byte(`{}containers":[{"id":"one"}]}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		if got := readFrozen(bytes.NewReader(slices.Concat([]byte("{}"), b))); got != nil {
			t.Errorf("a file that was overwritten with an empty list names %v, want nothing", got)
		}
		readFrozen(bytes.NewReader(b))
	})
}
