package docker_test

import (
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerRemoveDirectoryWithCopies removes a project with its volumes, of which one stands for a directory and has a copy. The
// copy, which no list would show any more, has to go. The directory that the task has used belongs to its user, and stays.
func TestDockerRemoveDirectoryWithCopies(t *testing.T) {
	rig.Parallel(t)
	const file = `
services:
  db:
    image: tiny:1
    command: [count, /data/runs, sleep]
    stop_grace_period: 1s
    volumes: ["./data:/data"]
    x-orch-copies: 1
  reader:
    image: tiny:1
    command: [sleep]
    stop_grace_period: 1s
    volumes: ["./data:/data:ro"]
`
	const copies = "find /var/lib/shop -name '.*.orch-copy' -prune"
	ctx := rig.Deadline(t, 3*rig.Patience)
	a, b := twoMachines(ctx, t, "--allow", "host-mounts")
	a.Must("mkdir -p /var/lib/shop/data && cd /var/lib/shop && cat >compose.yaml <<'END'" + file + "END")

	a.Must("cd /var/lib/shop && mount -t tmpfs none data")
	refused := a.Types(ctx, "cd /var/lib/shop && orch deploy")
	rig.Says(t, "the refusal of a mount point", refused.Stderr, "is a mount point", "/var/lib/shop/data/data")
	prints(a, ctx, "orch jobs -q; orch volume ls -q", 0, "shop")

	a.Must("cd /var/lib/shop && umount data && orch deploy")
	prints(a, ctx, "orch volume ls", 1, "s old")
	prints(b, ctx, copies, 1, "orch-copy")

	a.Must("orch rm -p shop --volumes")
	prints(a, ctx, "orch volume ls", 0, "shop")
	for _, m := range []*rig.Machine{a, b} {
		prints(m, ctx, copies, 0, "orch-copy")
		prints(m, ctx, "docker volume ls -q", 0, "shop")
	}
	prints(a, ctx, "cat /var/lib/shop/data/runs", 1, "was here")

	// The deleted copy is restored next to the directory.
	a.Must("orch volume restore $(orch volume ls --deleted -q) --as restored && orch volume rm --purge $(orch volume ls --deleted -q)")
	b.Must("test -d /var/lib/shop/restored")
	prints(b, ctx, "ls -A /var/lib/shop", 0, "orch-deleted")
}
