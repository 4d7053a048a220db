package docker_test

import (
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// photosFile has a service that counts its runs in a directory of which the other machine has a copy.
const photosFile = `
services:
  db:
    image: tiny:1
    command: [count, /data/runs, sleep]
    stop_grace_period: 1s
    volumes: ["/var/lib/disk/photos:/data"]
    x-orch-copies: 1
`

// TestDockerDisks has the directory of a service behind a symbolic link, on a disk of its own. The disk is missing for a while. Later,
// another file system is mounted in the directory, and the service moves.
func TestDockerDisks(t *testing.T) {
	rig.Parallel(t)
	ctx := rig.Deadline(t, 3*rig.Patience)
	a, b := twoMachines(ctx, t, "--allow", "host-mounts")
	a.Must("cd /var/lib && mkdir -p disk platter/real archive shop && ln -s real platter/photos && mount --bind platter disk")
	a.Must("cd /var/lib/shop && cat >compose.yaml <<'END'" + photosFile + "END\norch deploy && orch update shop-db --copy-every 10s")
	a.Shows(ctx, "orch volume ls", ` b .*copy, \d+s old`)

	a.Must("orch stop shop-db && umount -l /var/lib/disk && orch restart -d shop-db")
	a.Shows(ctx, "orch ps", `nothing is mounted at /var/lib/disk\b`)
	a.Must("test ! -e /var/lib/disk/photos && mount --bind /var/lib/platter /var/lib/disk")
	prints(a, ctx, "cat /var/lib/disk/photos/runs", 2, "")

	a.Must("cd /var/lib && echo old >archive/file && mkdir disk/photos/archive && mount --bind archive disk/photos/archive")
	rig.Says(t, "the move", a.Types(ctx, "orch move shop-db.0 b").Stderr, "excludes the file system mounted at /var/lib/disk/real/archive")
	prints(b, ctx, "cat /var/lib/disk/photos/runs", 3, "")
	a.Shows(ctx, "orch ps", `has 0 of 1 copies.*another file system is mounted at /var/lib/disk/real/archive`)
	a.Must("test -e /var/lib/disk/photos/archive/file -a -e /var/lib/disk/photos/runs")
	b.Must("test ! -e /var/lib/disk/photos/archive/file")
}
