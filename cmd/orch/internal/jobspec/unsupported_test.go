package jobspec

import (
	"maps"
	"testing"

	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// A key that deploy begins to honour needs a flag that does the same.
func TestUnsupportedFlagsHaveUnsupportedKeys(t *testing.T) {
	all := maps.Clone(unsupported)
	maps.Copy(all, mountKeys)
	all["-v with z"] = "volumes.bind.selinux"
	for name, key := range all {
		if text, _ := compose.Unsupported(key); key != "" && text == "" {
			t.Errorf("%s: got nothing to say of the key %s, want that it is ignored or refused", name, key)
		}
	}
}
