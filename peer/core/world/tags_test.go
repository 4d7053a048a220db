package world_test

import (
	"encoding/json"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// FuzzResourcesTag decodes resources as a node gossips them. The result must stay the same when it
// is encoded again, as gossip and as JSON.
func FuzzResourcesTag(f *testing.F) {
	for _, tag := range []string{world.EncodeResources(api.Resources{CPUs: 1500, Memory: 1 << 30}),
		"", "1", "-1/5", "1000000000/1", "9223372036854775807/8796093022207", "9007199254740993/1"} {
		f.Add(tag)
	}
	f.Fuzz(func(t *testing.T, tag string) {
		r := world.DecodeResources(tag)
		if again := world.DecodeResources(world.EncodeResources(r)); again != r {
			t.Errorf("%q: %+v became %+v", tag, r, again)
		}
		b, err := json.Marshal(r)
		if err != nil {
			t.Fatal(err)
		}
		var again api.Resources
		if err := json.Unmarshal(b, &again); err != nil || again != r {
			t.Errorf("%q: %s as JSON became %s, %v", tag, r, again, err)
		}
	})
}
