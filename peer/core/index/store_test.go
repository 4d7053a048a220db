package index

import (
	"testing"

	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestEveryKindIsIndexed(t *testing.T) {
	for _, kind := range record.Kinds() {
		if got, want := stores[kind.Prefix] != nil, kind.Prefix != record.OriginKey; got != want {
			t.Errorf("stores has the kind %q: got %v, want %v", kind.Prefix, got, want)
		}
	}
}
