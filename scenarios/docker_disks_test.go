package scenarios_test

import (
	"context"
	"fmt"
	"regexp"
	"testing"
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

// shows repeats a command line on a machine until its output matches a pattern.
func (m *machine) shows(ctx context.Context, line, pattern string) {
	m.t.Helper()
	pollCommand(ctx, m.t, pattern, 2*engineTime, func(ctx context.Context) error {
		if out := m.types(ctx, line); !regexp.MustCompile(pattern).MatchString(out.stdout) {
			return fmt.Errorf("%s says:\n%s%s", line, out.stdout, out.stderr)
		}
		return nil
	})
}

// TestDockerDisks has the directory of a service behind a symbolic link, on a disk of its own. The disk is missing for a while. Later,
// another file system is mounted in the directory, and the service moves.
func TestDockerDisks(t *testing.T) {
	parallel(t)
	ctx := deadline(t, 3*patience)
	a, b := twoMachines(ctx, t, "--allow", "host-mounts")
	a.must("cd /var/lib && mkdir -p disk platter/real archive shop && ln -s real platter/photos && mount --bind platter disk")
	a.must("cd /var/lib/shop && cat >compose.yaml <<'END'" + photosFile + "END\norch deploy && orch update shop-db --copy-every 10s")
	a.shows(ctx, "orch volume ls", ` b .*copy, \d+s old`)

	a.must("orch stop shop-db && umount -l /var/lib/disk && orch restart -d shop-db")
	a.shows(ctx, "orch ps", `nothing is mounted at /var/lib/disk\b`)
	a.must("test ! -e /var/lib/disk/photos && mount --bind /var/lib/platter /var/lib/disk")
	a.prints(ctx, "cat /var/lib/disk/photos/runs", 2, "")

	a.must("cd /var/lib && echo old >archive/file && mkdir disk/photos/archive && mount --bind archive disk/photos/archive")
	says(t, "the move", a.types(ctx, "orch move shop-db.0 b").stderr, "excludes the file system mounted at /var/lib/disk/real/archive")
	b.prints(ctx, "cat /var/lib/disk/photos/runs", 3, "")
	a.shows(ctx, "orch ps", `has 0 of 1 copies.*another file system is mounted at /var/lib/disk/real/archive`)
	a.must("test -e /var/lib/disk/photos/archive/file -a -e /var/lib/disk/photos/runs")
	b.must("test ! -e /var/lib/disk/photos/archive/file")
}
