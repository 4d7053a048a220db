package rescan

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
)

func TestTake(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		var set Set
		addMany := func() {
			for i := range mostChanged + 1 {
				set.Add(strconv.Itoa(i))
			}
		}

		for _, step := range []struct {
			name   string
			do     func()
			listed int
			ids    []string
			all    bool
		}{
			{"the first listing", func() { set.Add("a") }, 1000, nil, true},
			{"a change", func() { set.Add("b") }, 1000, []string{"b"}, false},
			{"no change", func() { time.Sleep(49 * time.Second) }, 1000, nil, false},
			{"the periodic scan", func() { time.Sleep(time.Second) }, 1000, nil, true},
			{"the longest pause", func() { time.Sleep(time.Minute) }, 100000, nil, true},
			{"few containers", func() {}, PerSecond - 1, nil, true},
			{"many changes", addMany, 1000, nil, true},
			{"lost changes", set.AddAll, 1000, nil, true},
			{"a silent engine", func() { set.TrustsSilence = true; time.Sleep(59 * time.Second) }, 1, nil, false},
			{"a minute of silence", func() { time.Sleep(time.Second) }, 1, nil, true},
			{"an event among few containers", func() { set.Add("c") }, 1, nil, true},
			{"lost events", set.AddAll, 1, nil, true},
		} {
			step.do()
			if ids, all := set.Take(step.listed); !slices.Equal(ids, step.ids) || all != step.all {
				t.Errorf("%s: got %q and all=%t, want %q and %t", step.name, ids, all, step.ids, step.all)
			}
		}
	})
}
