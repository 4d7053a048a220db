package state

import (
	"maps"
	"testing"

	"github.com/exitae337/orchestergo/peer/core"
)

func TestOffMembersKeepTheirSpelling(t *testing.T) {
	stored := map[string][]byte{"off-members": []byte("a\nb!\n")}
	if got, want := parseOffMembers(stored[offMembersValue]), (core.DownMembers{"a": false, "b": true}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
