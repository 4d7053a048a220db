package peertest

import (
	"strings"
	"sync"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

// shortTests has the names of the top-level tests that have called [Short].
var shortTests sync.Map

// Short lets the clusters of a top-level test run under go test -short, which skips all others. One quick test of each feature calls it,
// to show that the feature's parts are connected. Its rules belong in table tests.
func Short(t *testing.T) { shortTests.Store(t.Name(), true) }

// skipIfLong skips the test under go test -short, unless its top-level test has called [Short].
func skipIfLong(t *testing.T) {
	t.Helper()
	topLevel, _, _ := strings.Cut(t.Name(), "/")
	if _, isShort := shortTests.Load(topLevel); !isShort {
		testkit.Long(t)
	}
}
