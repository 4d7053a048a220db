package jobview

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func TestUnknownMemoryIsNotZero(t *testing.T) {
	for memory, want := range map[api.Bytes]string{0: "-", 1 << 20: "1MiB"} {
		if got := ifMeasured(api.TaskStats{Memory: memory}, memory.String()); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
