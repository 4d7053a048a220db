package record_test

import (
	"reflect"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestVolumeTransitions(t *testing.T) {
	type V = record.Volume
	const givenUp = record.PriorityGivenUp
	at, quorum, stamp := time.Unix(100, 0), &record.Quorum{}, gossip.Stamp{Major: 7}
	for _, tt := range []struct {
		name       string
		step       func(*V)
		role       record.VolumeRole
		from, want V
	}{
		{"promote", func(v *V) { v.Promote(3) }, record.RolePrimary,
			V{
				Priority: givenUp, Copy: true, Diverged: true, Unused: true, Damaged: true, AwaitsDemotion: true,
				LeftAt: at, SnapshotTime: at, Quorum: quorum, Incarnation: 5,
			},
			V{Priority: 3, MayBeEmpty: true, Incarnation: 5}},
		{"leave keeps the quorum", func(v *V) { v.MarkTasksMovedAway(at) }, record.RoleLeft,
			V{Quorum: quorum, Lost: true, SnapshotTime: at, NestedMounts: []string{"a"}}, V{Quorum: quorum, LeftAt: at}},
		{"begin demotion", func(v *V) { v.BeginDemotion(at) }, record.RoleDemoting,
			V{LeftAt: at}, V{LeftAt: at, AwaitsDemotion: true, SnapshotTime: at}},
		{"become replica", (*V).BecomeCopy, record.RoleCopy,
			V{LeftAt: at, AwaitsDemotion: true, MayBeEmpty: true, Quorum: quorum},
			V{LeftAt: at, Copy: true, Unused: true, Priority: givenUp}},
		{"end demotion after a migration", func(v *V) { v.EndDemotion(true) }, record.RoleCopy,
			V{Copy: true, SnapshotTime: at, Incarnation: 5}, V{Copy: true, Incarnation: 5}},
		{"end demotion after a failover", func(v *V) { v.EndDemotion(false) }, record.RoleDiverged,
			V{Copy: true, Stamp: stamp}, V{Copy: true, Diverged: true, Incarnation: 7, Stamp: stamp}},
		{"end demotion without a replica", func(v *V) { v.EndDemotion(false) }, record.RoleLeft,
			V{LeftAt: at, AwaitsDemotion: true, Stamp: stamp}, V{LeftAt: at, Stamp: stamp}},
		{"undo replica", (*V).UndoCopy, record.RoleLeft,
			V{LeftAt: at, Copy: true, Unused: true, Priority: givenUp}, V{LeftAt: at, Priority: givenUp}},
		{"reinstate", (*V).Reinstate, record.RolePrimary, V{LeftAt: at, AwaitsDemotion: true}, V{}},
		{"give up", (*V).GiveUp, record.RoleGivenUp, V{Priority: 2}, V{Priority: givenUp}},
		{"adopt replica", (*V).AdoptCopy, record.RoleCopy, V{}, V{Copy: true, Priority: givenUp}},
		{"succeed", func(v *V) { v.TakeOverFrom(&V{Priority: 2}) }, record.RolePrimary, V{}, V{Priority: 2}},
		{"succeed one given up", func(v *V) { v.TakeOverFrom(&V{Priority: givenUp}) }, record.RolePrimary, V{}, V{}},
		{"outrank", func(v *V) { v.Outrank(&V{Priority: 2}) }, record.RolePrimary, V{}, V{Priority: 3}},
		{"mark present", (*V).MarkPresent, record.RolePrimary, V{MayBeEmpty: true}, V{}},
		{"mark used", (*V).MarkUsed, record.RolePrimary, V{Unused: true}, V{}},
		{"mark unused", (*V).MarkUnused, record.RoleRemoved, V{Removed: true}, V{Removed: true, Unused: true}},
	} {
		got := tt.from
		tt.step(&got)
		if !reflect.DeepEqual(got, tt.want) || got.Role() != tt.role {
			t.Errorf("%s: got %s %+v, want %s %+v", tt.name, got.Role(), got, tt.role, tt.want)
		}
	}
}

func TestRoleOfOddVolume(t *testing.T) {
	for _, tt := range []struct {
		v    *record.Volume
		want record.VolumeRole
	}{
		{nil, record.RoleRemoved},
		{&record.Volume{Removed: true, Copy: true}, record.RoleRemoved},
		{&record.Volume{Copy: true, AwaitsDemotion: true}, record.RoleCopy},
		{&record.Volume{AwaitsDemotion: true, Priority: record.PriorityGivenUp}, record.RoleDemoting},
		{&record.Volume{Diverged: true}, record.RolePrimary},
	} {
		if got := tt.v.Role(); got != tt.want {
			t.Errorf("role of %+v: got %s, want %s", tt.v, got, tt.want)
		}
	}
}
