package docker_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// reinstallFile has a service that counts its runs in a directory, and two that count them in named volumes.
const reinstallFile = `
services:
  db:
    image: tiny:1
    command: [count, /data/runs, sleep]
    stop_grace_period: 1s
    volumes: ["./data:/data"]
  queue:
    image: tiny:1
    command: [count, /data/runs, sleep]
    stop_grace_period: 1s
    volumes: ["queue:/data"]
    deploy: {placement: {constraints: [node.hostname==b]}}
  cache:
    image: tiny:1
    command: [count, /data/runs, sleep]
    stop_grace_period: 1s
    volumes: ["cache:/data"]
    deploy: {placement: {constraints: [node.hostname==b]}}
volumes:
  queue:
  cache:
`

// TestDockerInstalledAnew installs a machine anew under its old name, puts its data back, and does what orch ps says.
func TestDockerInstalledAnew(t *testing.T) {
	rig.Parallel(t)
	ctx := rig.Deadline(t, 4*rig.Patience)
	a, b := twoMachines(ctx, t, "--allow", "host-mounts")
	const volume = "$(docker volume inspect -f '{{.Mountpoint}}' shop_queue)"
	b.Must("mkdir -p /var/lib/shop && cd /var/lib/shop && cat >compose.yaml <<'END'" + reinstallFile + "END")
	b.Must("cd /var/lib/shop && orch deploy")
	prints(b, ctx, "cat /var/lib/shop/data/runs "+volume+"/runs", 2, "")
	b.Must("cp -a " + volume + " /var/lib/shop/backup")
	address := strings.Fields(a.Types(ctx, "orch node inspect a --format '{{.Address}}'").Stdout)[0]

	b.Off()
	b.Must("docker rm -f $(docker ps -aq) && docker network prune -f && docker volume rm $(docker volume ls -q) && rm -rf /var/lib/orch")
	b.Must("docker volume create shop_queue && cp -a /var/lib/shop/backup/. " + volume)
	b.Agent(ctx, "orch join "+address+" --allow host-mounts --token-file -", a.Types(ctx, "orch token").Stdout)

	prints(a, ctx, "orch ps --no-trunc", 1, "restore the data there, then run: orch move shop-db.0 b; then run on that node: orch deploy")
	prints(a, ctx, "orch ps --no-trunc", 1, "restore the data there, then run: orch move shop-queue.0 b")
	a.Must("orch move shop-db.0 b && orch node rm b")
	a.Must("orch move shop-queue.0 b")
	refuses(a, ctx, t, "orch move shop-cache.0 b", "--without-data") // nobody has put the cache back
	a.Must("orch move shop-cache.0 b --without-data")
	b.Must("cd /var/lib/shop && orch deploy")
	prints(b, ctx, "cat /var/lib/shop/data/runs "+volume+"/runs", 4, "")
	a.Must(`orch volume rm shop_queue --node $(orch volume ls --no-trunc | ` +
		`sed -n 's/^shop_queue .*entry belongs to \([A-Za-z0-9]*\),.*/\1/p')`)
	prints(a, ctx, "orch volume ls", 1, "shop_queue")
	prints(b, ctx, "cat "+volume+"/runs", 2, "")
	eventually(a, ctx, "orch check --wait 0", func(s rig.Outcome) error { return rig.Lines(s.Stderr, 1, "no violation, 3 bound") })
}
