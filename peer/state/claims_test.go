package state_test

import (
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime"
)

func TestClaim(t *testing.T) {
	proven, unsigned, left, copied := runtime.Container{ID: "proven"}, runtime.Container{ID: "unsigned", Proof: runtime.Unsigned},
		runtime.Container{ID: "left", Proof: runtime.Unsigned}, runtime.Container{ID: "copied", Proof: runtime.Copied}
	all := []runtime.Container{proven, unsigned, left, copied}
	for _, tt := range []struct {
		name  string
		noted []string // nil if this driver was never listed
		named string   // the container that a record names
		own   []string
		note  []string
	}{
		{"the first list on data of the first release", nil, "unsigned", []string{"proven", "unsigned", "left", "copied"},
			[]string{"unsigned", "left", "copied"}},
		{"a later list", []string{"unsigned", "left"}, "unsigned", []string{"proven", "unsigned", "left"}, nil},
		{"no records", []string{}, "", []string{"proven"}, nil},
		{"an agent of the first release ran since", []string{}, "unsigned",
			[]string{"proven", "unsigned", "left"}, []string{"unsigned", "left"}},
		{"renamed", []string{}, "copied", []string{"proven", "copied"}, []string{"copied"}},
		{"renamed and then superseded", []string{"copied"}, "proven", []string{"proven", "copied"}, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			own, others, note := state.SplitClaimed(all, tt.noted, func(c runtime.Container) bool { return c.ID == tt.named })
			if got := ids(own); !slices.Equal(got, tt.own) || len(own)+len(others) != len(all) {
				t.Errorf("own containers are %q and others %q, want own %q", got, ids(others), tt.own)
			}
			if !slices.Equal(note, tt.note) {
				t.Errorf("containers to be noted are %q, want %q", note, tt.note)
			}
		})
	}
}

func ids(list []runtime.Container) (out []string) {
	for _, c := range list {
		out = append(out, c.ID)
	}
	return out
}
