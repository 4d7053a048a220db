package docker_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// bulkSize is the size of the layer of a [layeredApp] that does not change. It is random, so that it cannot be compressed.
const bulkSize = 16 << 20

// A layeredApp is the directory of a project whose image has a large lower layer, and a file /version on top.
type layeredApp struct {
	t   testing.TB
	dir string
}

func newLayeredApp(t testing.TB) layeredApp {
	t.Helper()
	app := layeredApp{t, t.TempDir()}
	bulk := make([]byte, bulkSize)
	_, _ = rand.Read(bulk) // never fails

	app.write("bulk", string(bulk))
	app.write("tiny", testkit.Read(t, rig.TinyProgram(t)))
	app.write("Dockerfile", "FROM scratch\nCOPY tiny bulk /\nCOPY version /\nENTRYPOINT [\"/tiny\"]\n")
	app.write("compose.yaml", "services:\n  web: {build: ., command: [sleep], stop_grace_period: 1s, deploy: {update_config: {monitor: 1s}}}\n")
	return app
}

func (app layeredApp) write(name, content string) {
	app.t.Helper()
	must(app.t, os.WriteFile(filepath.Join(app.dir, name), []byte(content), 0o755))
}

// in returns a command line that runs in the directory.
func (app layeredApp) in(line string) string { return "cd " + app.dir + " && " + line }

// useBuildx lets the machine's docker command find the plugins of its Docker version.
func useBuildx(m *rig.Machine, flavor dockertest.Flavor) {
	m.T.Helper()
	installation, err := dockertest.Find(flavor)
	must(m.T, err)
	config, err := json.Marshal(map[string][]string{"cliPluginsExtraDirs": {filepath.Join(installation.Dir, "cli-plugins")}})
	must(m.T, err)
	m.Must("mkdir -p ~/.docker && cat >~/.docker/config.json && docker buildx version", string(config))
}

// received returns how many bytes the machine has received from the network, as the kernel counts them.
func received(m *rig.Machine) int64 {
	m.T.Helper()
	out, err := m.Shell(m.T.Context(), `awk '$1 == "eth0:" { print $2 }' /proc/net/dev`).Output()
	must(m.T, err)
	count, err := strconv.ParseInt(strings.TrimSpace(string(out)), 10, 64)
	must(m.T, err)
	return count
}

// mostReceived calls do, and returns the most bytes that one of the machines has received meanwhile.
func mostReceived(machines []*rig.Machine, do func()) (most int64) {
	var before []int64
	for _, m := range machines {
		before = append(before, received(m))
	}

	do()
	for i, m := range machines {
		most = max(most, received(m)-before[i])
	}
	return most
}

// sendsLittle runs a command line on a machine, and fails if one of the others receives as much as a tenth of a [layeredApp] meanwhile.
func sendsLittle(m *rig.Machine, line string, others ...*rig.Machine) (result rig.Outcome) {
	m.T.Helper()
	most := mostReceived(others, func() { result = m.Types(m.T.Context(), line) })
	if result.Code != 0 || most > bulkSize/10 {
		m.T.Errorf("%s$ %s: got exit code %d, and a node received %d bytes; want 0, and only the new layer", m.Name, line, result.Code, most)
	}
	return result
}

// runsVersion waits until the first task of a job runs on a machine, with that version of a [layeredApp].
func runsVersion(m *rig.Machine, ctx context.Context, job, version string) {
	m.T.Helper()
	m.Shows(ctx, fmt.Sprintf("docker exec $(docker ps -q --filter label=orch.job=%s) /tiny cat /version", job), "^"+version+"\n?$")
}

// TestDockerImageStores has a cluster with all three image stores that orch supports, and no registry.
func TestDockerImageStores(t *testing.T) {
	needStoresFlag(t)
	rig.ParallelLong(t)
	ctx := rig.Deadline(t, 4*rig.Patience)
	net := rig.NewNetwork(t)
	c8d := net.MachineWith(dockertest.Current, "c8d", "203.0.113.7/24")
	classic := net.MachineWith(dockertest.Classic, "classic", "203.0.113.8/24")
	oldest := net.MachineWith(dockertest.Oldest, "oldest", "203.0.113.9/24")
	useBuildx(c8d, dockertest.Current)
	c8d.Agent(ctx, "orch start")
	for _, m := range []*rig.Machine{classic, oldest} {
		m.Agent(ctx, "orch join 203.0.113.7 --token-file -", c8d.Types(ctx, "orch token").Stdout)
	}
	app := newLayeredApp(t)

	// A build of the same files has a new attestation, and so a new ID. Nothing is sent or replaced.
	app.write("version", "1")
	c8d.Must(app.in("orch deploy -p shop"))
	again := sendsLittle(c8d, app.in("orch deploy -p shop --build"), classic, oldest)
	rig.Says(t, "a deploy of the same files", again.Stderr, "is up to date")

	app.write("version", "2")
	sendsLittle(c8d, app.in("orch deploy -p shop"), classic, oldest)
	prints(c8d, ctx, "orch exec shop-web /tiny cat /version", 1, "2")
	c8d.Must("orch rm -p shop")

	// The second node has an old image under the tag. That must not replace one that was built a moment ago.
	const run = "orch run --stop-timeout 1s "
	rig.HaveImage(t, classic.Host(), "fresh:1")
	c8d.Must(app.in("docker build -q -t fresh:1 ."))
	c8d.Must(run + "--name fresh --pull never --constraint node.hostname==c8d fresh:1 sleep")
	runsVersion(c8d, ctx, "fresh", "2")

	// The job pins the ID that the classic store has. Another ID of the same content changes nothing.
	c8d.Must(app.in("docker build -q -t app:1 ."))
	sendsLittle(c8d, "orch image push app:1", classic, oldest)
	classic.Must(run + "--name app --constraint node.hostname==classic app:1 sleep")
	pinned := strings.TrimSpace(classic.Types(ctx, "docker image inspect --format '{{.Id}}' app:1").Stdout)
	prints(classic, ctx, "orch ps app --format '{{.Digest}}'", 1, pinned)
	rig.Says(t, "an update through another store", c8d.Types(ctx, "orch update app --image app:1").Stderr, "app is unchanged")
	rig.Says(t, "the list of outdated images", c8d.Types(ctx, "orch image outdated --all").Stdout, "current")

	// No registry answers, and the pushed build is the new image all the same.
	app.write("version", "3")
	c8d.Must(app.in("docker build -q -t app:1 ."))
	sendsLittle(c8d, "orch image push app:1", classic, oldest)
	c8d.Must("orch update app --image app:1")
	runsVersion(classic, ctx, "app", "3")

	// The job pins the ID of the containerd store, and the only node with that store dies.
	c8d.Must("orch update app --constraint node.hostname==c8d")
	c8d.Must("orch update app --constraint node.hostname!=oldest")
	runsVersion(c8d, ctx, "app", "3")
	c8d.Off()
	runsVersion(classic, ctx, "app", "3")
}

// TestDockerImageFromRegistry has two nodes with the containerd store, and a real registry on the first one.
func TestDockerImageFromRegistry(t *testing.T) {
	needStoresFlag(t)
	rig.Parallel(t)
	if _, err := exec.LookPath("docker-registry"); err != nil {
		t.Skip("needs the package docker-registry")
	}
	ctx := rig.Deadline(t, 3*rig.Patience)
	net := rig.NewNetwork(t)
	m1, m2 := net.MachineWith(dockertest.Current, "m1", "203.0.113.7/24"), net.MachineWith(dockertest.Current, "m2", "203.0.113.8/24")
	for _, m := range []*rig.Machine{m1, m2} {
		m.Stop()
		m.Configure(`{"insecure-registries": ["203.0.113.7:5000"]}`)
		m.Start()
	}
	m1.Agent(ctx, "orch start")
	m2.Agent(ctx, "orch join 203.0.113.7 --token-file -", m1.Types(ctx, "orch token").Stdout)

	m1.Must("cat >/run/registry.yml", "{version: 0.1, http: {addr: ':5000'}, storage: {filesystem: {rootdirectory: /var/lib/registry}}}")
	m1.Must("docker-registry serve /run/registry.yml >/dev/null 2>&1 & echo $! >/run/registry.pid")
	m1.Shows(ctx, "curl -s 203.0.113.7:5000/v2/", "{}")

	// A new image under the tag makes the job outdated, although the engine does not record which images it has pulled.
	const name = "203.0.113.7:5000/app:1"
	app := newLayeredApp(t)
	publish := func(version string) {
		app.write("version", version)
		m1.Must(app.in("docker build -q -t " + name + " . && docker push -q " + name))
	}
	publish("1")
	m2.Must("orch run --stop-timeout 1s --name app --constraint node.hostname==m2 " + name + " sleep")
	publish("2")
	rig.Says(t, "the list of outdated images", m2.Types(ctx, "orch image outdated -q").Stdout, "app")
	m2.Must("orch update app --image " + name)
	runsVersion(m2, ctx, "app", "2")

	// The registry goes down. The other node, which has lost the image, gets it from the first.
	m1.Must("kill $(cat /run/registry.pid) && docker image prune --all --force")
	m2.Must("orch update app --constraint node.hostname==m1")
	runsVersion(m1, ctx, "app", "2")
}

// TestDockerEngineUpgrade upgrades the engine of a node in an isolated cluster from Docker 20.10, as an upgrade of Debian does.
func TestDockerEngineUpgrade(t *testing.T) {
	needStoresFlag(t)
	rig.Parallel(t)
	ctx := rig.Deadline(t, 3*rig.Patience)
	m := rig.NewNetwork(t).MachineWith(dockertest.Oldest, "m1", "203.0.113.7/24")
	rig.HaveImage(t, m.Host(), "web:1")
	m.Agent(ctx, "orch start --isolate")
	m.Must("orch run --pull never --stop-timeout 1s --name web --replicas 2 web:1 who 80")

	m.Stop()
	m.Install(dockertest.Classic)
	m.Start()
	prints(m, ctx, "orch exec web.0 /tiny each tasks.web:80", 2, "web.")
}
