package record

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/gossip"
)

// A record that decodes rules out the same nodes after a node has written it again.
func FuzzPlatforms(f *testing.F) {
	f.Add([]byte(`{"archs":["amd64"],"published":{"archs":["amd64"],"indexed":true},"possible":["a"],"proven":["b"]}`))
	f.Add([]byte(`{"archs":["amd64"]}`))
	f.Fuzz(func(t *testing.T, value []byte) {
		first, err := decodePlatforms(gossip.Record{Key: PlatformsPrefix + "1", Value: value})
		if err != nil {
			return
		}

		encoded, err := first.Record(time.Unix(1, 0))
		if err != nil {
			t.Fatal(err)
		}
		second, err := decodePlatforms(encoded)
		if err != nil || second.Excludes("a", "arm64") != first.Excludes("a", "arm64") {
			t.Errorf("got %+v (%v), want %+v", second, err, first)
		}
	})
}
