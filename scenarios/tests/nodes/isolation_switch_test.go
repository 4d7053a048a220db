package nodes_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// Neither the default nor a flag in the settings of a node may undo what a user has decided since.
func TestStartIsolatesOnlyANewCluster(t *testing.T) {
	rig.Parallel(t)
	for _, test := range []struct {
		env                    []string
		first, command, chosen string
	}{
		{nil, "isolated", "open", "open"},
		{[]string{"ORCH_ISOLATE=false"}, "open", "isolate --yes", "isolated"},
	} {
		ctx, l := rig.StartLab(t, 1, lab.Config{Driver: "process", Env: test.env})
		node := l.Nodes()[0]
		orch := rig.Typist(ctx, t, l, node)
		rig.Says(t, "a new cluster", orch(0, "network", "ls").Stderr, "the cluster is "+test.first)
		orch(0, "status")

		orch(0, strings.Fields("network "+test.command)...)
		must(t, l.Terminate(ctx, node))
		rig.BringBack(ctx, t, l, node)
		rig.Says(t, "the cluster after a restart", orch(0, "network", "ls").Stderr, "the cluster is "+test.chosen)
	}
}

// A first start on a full disk leaves the secret and the beginning of a table.
func TestStartAfterAFailedFirstStartIsolates(t *testing.T) {
	rig.Parallel(t)
	ctx, l := rig.StartLab(t, 1, lab.Config{Driver: "process"})
	node := l.Nodes()[0]
	must(t, l.Terminate(ctx, node))
	must(t, os.Truncate(filepath.Join(node.DataDir, identity.Table), 4096))
	must(t, os.RemoveAll(filepath.Join(node.DataDir, identity.Peers)))
	must(t, os.RemoveAll(filepath.Join(node.DataDir, identity.Containers)))

	rig.BringBack(ctx, t, l, node)
	rig.Says(t, "the new cluster", rig.Typist(ctx, t, l, node)(0, "network", "ls").Stderr, "the cluster is isolated")
}
