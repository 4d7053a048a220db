package docker_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerWhatNodesAllow has one node that allows mounts of its files, and one that allows
// nothing. Tasks with such mounts run only on the first. What no node allows runs nowhere, and the
// error says why.
func TestDockerWhatNodesAllow(t *testing.T) {
	rig.Parallel(t)
	ctx, lab := rig.StartDocker(t, 2, lab.Config{Flags: func(node string) []string {
		if node == "n1" {
			return []string{"--allow", "host-mounts"}
		}
		return nil
	}})
	n1, n2 := lab.Nodes()[0], lab.Nodes()[1]
	dir := t.TempDir()
	testkit.Write(t, filepath.Join(dir, "file"), "")
	job := ownNetwork(rig.Boxes(t, "files", 3))
	job.Volumes = []api.Volume{{Source: dir, Target: "/data", ReadOnly: true}}
	rig.Place(ctx, t, lab, n2, job, rig.EngineTime)
	for _, task := range rig.TasksOf(ctx, t, n2, "files") {
		in := inspect(ctx, t, lab.Engine(), task.ContainerID)
		// orch's own
		in.Mounts = slices.DeleteFunc(in.Mounts, func(m container.MountPoint) bool { return m.Destination == "/etc/resolv.conf" })
		if len(in.Mounts) != 1 || in.Mounts[0].Source != dir || in.Mounts[0].RW || task.Node != n1.ID() {
			t.Errorf("%s is on %s with %+v, want %s on n1", task.ID, task.NodeName, in.Mounts, dir)
		}
	}
	const mounts = "does not allow host-mounts (missing from its --allow or ORCH_ALLOW)"
	explained, err := lab.Orch(ctx, "explain", "files.0", "--api", n2.APIAddr())
	must(t, err)
	rig.Says(t, "orch explain", explained.Stdout, "n2 "+mounts)

	for what, c := range map[string]struct {
		flags string
		code  int
		words []string
	}{
		"privileged": {"--privileged", 5, []string{"n1", "n2", ": does not allow privileged (missing from its --allow or ORCH_ALLOW)"}},
		"capabilities": {"--cap-add net_admin --cap-add net_raw",
			5, []string{"n1", "n2", ": does not allow capabilities,net-raw (missing from its --allow or ORCH_ALLOW)"}},
		"the socket": {"-v /var/run/docker.sock:/s", 5,
			[]string{"n1: does not allow engine-socket (", "n2: does not allow engine-socket,host-mounts ("}},
	} {
		words := append(append([]string{"run", "--api", n1.APIAddr(), "--pull", "never"}, strings.Fields(c.flags)...), rig.TinyTag(t), "sleep")
		out, err := lab.Orch(ctx, words...)
		must(t, err)
		if out.Code != c.code {
			t.Errorf("%s: exit code %d, want %d: %s", what, out.Code, c.code, out.Stderr)
		}
		rig.Says(t, what, out.Stderr, c.words...)
	}
}
