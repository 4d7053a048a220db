// Package docker_test tests real nodes with Docker engines, and whole machines in namespaces. The make targets run it inside a private
// engine, which reaches no registry.
package docker_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

func TestMain(m *testing.M) { rig.Main(m) }

// must ends the test if there is an error.
var must = testkit.Must
