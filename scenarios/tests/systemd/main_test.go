// Package systemd_test installs, upgrades and recovers orch on machines with systemd and sshd, and runs the manual's guides there. It also
// has the other tests that take the image of Postgres from the host's own engine.
package systemd_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

func TestMain(m *testing.M) { rig.Main(m) }

// must ends the test if there is an error.
var must = testkit.Must
