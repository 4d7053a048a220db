// Package nodes_test starts real nodes that run plain processes. It uses them through their command line and HTTP API, kills them, cuts
// their network and fills their disks.
//
// A test belongs here only if it needs what a real system has: signals, processes, disks, network stacks, or another release of orch.
// Package peer runs whole nodes in virtual time, and package sim simulates their decisions.
package nodes_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

func TestMain(m *testing.M) { rig.Main(m) }

// must ends the test if there is an error.
var must = testkit.Must
