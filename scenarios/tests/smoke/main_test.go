// Package smoke_test has the few tests of real nodes that make test runs. One of them starts a container, if Docker is available.
package smoke_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

func TestMain(m *testing.M) { rig.Main(m) }

// must ends the test if there is an error.
var must = testkit.Must
