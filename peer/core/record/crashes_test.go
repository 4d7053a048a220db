package record_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

func TestRebootIsNoCrash(t *testing.T) {
	for interrupted, want := range map[bool]int{false: 1, true: 0} {
		var a record.Assignment
		a.NoteCrash(time.Unix(1e9, 0), &runtime.Container{State: runtime.Exited, ExitCode: 137, Interrupted: interrupted})
		if got := a.Crashes.Count; got != want {
			t.Errorf("interrupted %t: got %d crashes, want %d", interrupted, got, want)
		}
	}
}
