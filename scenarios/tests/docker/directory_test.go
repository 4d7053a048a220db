package docker_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// directoryFile has a service that counts its runs in a volume of docker compose, and in two directories.
const directoryFile = `
services:
  db:
    image: tiny:1
    command: [count, /old/runs, count, /dir/runs, count, /more/runs, sleep]
    stop_grace_period: 1s
    volumes: ["old:/old", "dir:/dir", "./more:/more"]
    x-orch-copies: 0
volumes:
  old:
  dir: {driver_opts: {type: none, o: bind, device: /var/lib/shop/data}}
`

// TestDockerDirectory deploys a project that docker compose ran before. It finds its data, and moves with them.
func TestDockerDirectory(t *testing.T) {
	rig.Parallel(t)
	ctx := rig.Deadline(t, 3*rig.Patience)
	a, b := twoMachines(ctx, t, "--allow", "host-mounts")
	a.Must("mkdir -p /var/lib/shop/data && cd /var/lib/shop && cat >compose.yaml <<'END'" + directoryFile + "END")
	a.Must("docker volume create shop_old && docker run --rm -v shop_old:/old -v /var/lib/shop/data:/dir -v /var/lib/shop/more:/more tiny:1 count /old/runs count /dir/runs count /more/runs")
	a.Must("cd /var/lib/shop && orch deploy")
	runs := func(m *rig.Machine, want int) {
		t.Helper()
		for _, dir := range []string{"/var/lib/shop/data", "/var/lib/shop/more", "$(docker volume inspect -f '{{.Mountpoint}}' shop_old)"} {
			prints(m, ctx, "cat "+dir+"/runs", want, "")
		}
	}
	runs(a, 2)
	a.Must("orch move shop-db.0 b")
	runs(b, 3)
	a.Must("orch node drain b --timeout " + time.Minute.String())
	runs(a, 4)
}
