package scenarios_test

import (
	"testing"
)

// TestDockerRemoveDirectoryWithCopies removes a project with its volumes, of which one stands for a directory and has a copy. The
// copy, which no list would show any more, has to go. The directory that the task has used belongs to its user, and stays.
func TestDockerRemoveDirectoryWithCopies(t *testing.T) {
	parallel(t)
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
	ctx := deadline(t, 3*patience)
	a, b := twoMachines(ctx, t, "--allow", "host-mounts")
	a.must("mkdir -p /var/lib/shop/data && cd /var/lib/shop && cat >compose.yaml <<'END'" + file + "END")

	a.must("cd /var/lib/shop && mount -t tmpfs none data")
	refused := a.types(ctx, "cd /var/lib/shop && orch deploy")
	says(t, "the refusal of a mount point", refused.stderr, "is a mount point", "/var/lib/shop/data/data")
	a.prints(ctx, "orch jobs -q; orch volume ls -q", 0, "shop")

	a.must("cd /var/lib/shop && umount data && orch deploy")
	a.prints(ctx, "orch volume ls", 1, "s old")
	b.prints(ctx, copies, 1, "orch-copy")

	a.must("orch rm -p shop --volumes")
	a.prints(ctx, "orch volume ls", 0, "shop")
	for _, m := range []*machine{a, b} {
		m.prints(ctx, copies, 0, "orch-copy")
		m.prints(ctx, "docker volume ls -q", 0, "shop")
	}
	a.prints(ctx, "cat /var/lib/shop/data/runs", 1, "was here")

	// The deleted copy is restored next to the directory.
	a.must("orch volume restore $(orch volume ls --deleted -q) --as restored && orch volume rm --purge $(orch volume ls --deleted -q)")
	b.must("test -d /var/lib/shop/restored")
	b.prints(ctx, "ls -A /var/lib/shop", 0, "orch-deleted")
}
