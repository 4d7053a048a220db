package state

import (
	"slices"
	"syscall"
	"testing"

	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core/world"
)

func TestDiskChecks(t *testing.T) {
	type checks = []replica.DiskState
	idle := func(n int) checks { return make(checks, n) }
	rejecting := func(n int) checks { return slices.Repeat(checks{{Rejected: syscall.EROFS}}, n) }

	// A write is seen once when it starts, and then n times without progress.
	writing := func(progress uint64, n int) checks {
		return slices.Repeat(checks{{Progress: progress, Writing: true}}, 1+n)
	}

	for name, tt := range map[string]struct {
		series  []checks
		suspect bool
		fault   world.Fault
	}{
		"no writes":                     {series: []checks{idle(30)}},
		"a slow write":                  {series: []checks{idle(30), writing(1, 4)}},
		"slow writes in a row":          {series: []checks{writing(1, 4), writing(3, 4)}},
		"a stalled write":               {series: []checks{writing(1, 5)}, suspect: true},
		"a write that almost hangs":     {series: []checks{writing(1, 19)}, suspect: true},
		"a stalled write finishes":      {series: []checks{writing(1, 19), idle(1)}},
		"a write hangs":                 {series: []checks{writing(1, 20)}, fault: world.DiskHangs},
		"one rejection":                 {series: []checks{rejecting(1)}, suspect: true},
		"rejections with a break":       {series: []checks{rejecting(2), idle(1), rejecting(2)}, suspect: true},
		"three rejections":              {series: []checks{rejecting(3)}, fault: world.DiskRejects},
		"nine good checks after a hang": {series: []checks{writing(1, 20), idle(9)}, fault: world.DiskHangs},
		"ten good checks after a hang":  {series: []checks{writing(1, 20), idle(10)}},
		"ten good checks after errors":  {series: []checks{rejecting(3), idle(10)}},
		"a symptom delays the recovery": {series: []checks{rejecting(3), idle(9), rejecting(1), idle(9)}, fault: world.DiskRejects},
	} {
		var test diskTest
		for _, disk := range slices.Concat(tt.series...) {
			test.check(disk)
		}

		if got := test.result; got.Suspect != tt.suspect || got.Fault != tt.fault {
			t.Errorf("%s: got %+v, want suspect %t and fault %q", name, got, tt.suspect, tt.fault)
		}
	}
}
