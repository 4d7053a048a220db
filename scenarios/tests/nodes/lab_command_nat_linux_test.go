package nodes_test

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestLabCommandNAT makes a cluster with orch lab up --nat, breaks it in each way, and heals it.
func TestLabCommandNAT(t *testing.T) {
	rig.Parallel(t)
	testkit.Integration(t)
	rig.NeedNetwork(t)
	ctx := rig.Deadline(t, 3*rig.Patience)
	binary, err := rig.OrchBinary()
	must(t, err)
	cache, err := os.MkdirTemp("", "lab") // the names of sockets must be short
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(cache) })
	lab := func(ctx context.Context, succeeds bool, args string) string {
		t.Helper()
		cmd := exec.CommandContext(ctx, binary, strings.Fields("lab "+args)...)
		cmd.Env = append(os.Environ(), "XDG_CACHE_HOME="+cache)
		out, err := cmd.CombinedOutput()
		if (err == nil) != succeeds {
			t.Fatalf("orch lab %s: got %v, want success: %t\n%s", args, err, succeeds, out)
		}
		return string(out)
	}

	rig.Says(t, "--nat with containers", lab(ctx, false, "up --nat --driver docker"), "cannot be used with")
	rig.Says(t, "orch lab up", lab(ctx, true, "up --nat"), "Started a 5-node cluster")
	t.Cleanup(func() { lab(context.WithoutCancel(ctx), true, "down") })
	must(t, rig.Lines(lab(ctx, true, "ls"), 2, "192.168.1.10 behind 203.0.113."))
	rig.Says(t, "a cut between the homes", lab(ctx, false, "cut n3/n5"), "through a relay")
	for _, fault := range []string{"slow n4 20ms", "kill n1", "freeze n3", "unplug n4", "cut n5"} {
		lab(ctx, true, fault)
	}
	must(t, rig.Lines(lab(ctx, true, "heal"), 5, " up "))
}
