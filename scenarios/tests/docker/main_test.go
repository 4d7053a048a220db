// Package docker_test tests real nodes with Docker engines, and whole machines in namespaces. The make targets run it inside a private
// engine, which reaches no registry.
package docker_test

import (
	"flag"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

func TestMain(m *testing.M) { rig.Main(m) }

// must ends the test if there is an error.
var must = testkit.Must

var stores = flag.Bool("stores", false, "run the tests of other image stores, a registry and other releases")

// needStoresFlag skips a test that is too slow for CI, unless -stores asks for it.
func needStoresFlag(t *testing.T) {
	t.Helper()
	if !*stores {
		t.Skip("takes long; make test-stores runs it")
	}
}
