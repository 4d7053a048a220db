package scenarios_test

import (
	"strings"
	"testing"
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
	parallel(t)
	ctx := deadline(t, 4*patience)
	a, b := twoMachines(ctx, t, "--allow", "host-mounts")
	const volume = "$(docker volume inspect -f '{{.Mountpoint}}' shop_queue)"
	b.must("mkdir -p /var/lib/shop && cd /var/lib/shop && cat >compose.yaml <<'END'" + reinstallFile + "END")
	b.must("cd /var/lib/shop && orch deploy")
	b.prints(ctx, "cat /var/lib/shop/data/runs "+volume+"/runs", 2, "")
	b.must("cp -a " + volume + " /var/lib/shop/backup")
	address := strings.Fields(a.types(ctx, "orch node inspect a --format '{{.Address}}'").stdout)[0]

	b.off()
	b.must("docker rm -f $(docker ps -aq) && docker network prune -f && docker volume rm $(docker volume ls -q) && rm -rf /var/lib/orch")
	b.must("docker volume create shop_queue && cp -a /var/lib/shop/backup/. " + volume)
	b.agent(ctx, "orch join "+address+" --allow host-mounts --token-file -", a.types(ctx, "orch token").stdout)

	a.prints(ctx, "orch ps --no-trunc", 1, "restore the data there, then run: orch move shop-db.0 b; then run on that node: orch deploy")
	a.prints(ctx, "orch ps --no-trunc", 1, "restore the data there, then run: orch move shop-queue.0 b")
	a.must("orch move shop-db.0 b && orch node rm b")
	a.must("orch move shop-queue.0 b")
	a.refuses(ctx, t, "orch move shop-cache.0 b", "--without-data") // nobody has put the cache back
	a.must("orch move shop-cache.0 b --without-data")
	b.must("cd /var/lib/shop && orch deploy")
	b.prints(ctx, "cat /var/lib/shop/data/runs "+volume+"/runs", 4, "")
	a.must(`orch volume rm shop_queue --node $(orch volume ls --no-trunc | ` +
		`sed -n 's/^shop_queue .*entry belongs to \([A-Za-z0-9]*\),.*/\1/p')`)
	a.prints(ctx, "orch volume ls", 1, "shop_queue")
	b.prints(ctx, "cat "+volume+"/runs", 2, "")
	a.eventually(ctx, "orch check --wait 0", func(s said) error { return lines(s.stderr, 1, "no violation, 3 bound") })
}
