package docker_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// stepsAndPages has two steps and a service that share a new volume, without depends_on.
const stepsAndPages = `services:
  one: {image: "tiny:1", command: [cat, /pages/index.html], volumes: ["data:/data", "./pages:/pages:ro"]}
  two: {image: "tiny:1", command: [cat, /pages/index.html], volumes: ["data:/data", "./pages:/pages:ro"]}
  web: {image: "tiny:1", command: [cat, /pages/index.html, sleep], volumes: ["data:/data", "./pages:/pages:ro"]}
volumes: {data: {}}
`

// TestDockerDeployFromALaptop deploys from a machine that is no node, and has an engine of its own.
func TestDockerDeployFromALaptop(t *testing.T) {
	rig.ParallelLong(t)
	ctx := rig.Deadline(t, 3*rig.Patience) // three new engines share the machine
	net := rig.NewNetwork(t)
	vps1, vps2, laptop := net.Machine("vps1", "203.0.113.7/24"),
		net.Machine("vps2", "203.0.113.8/24"), net.Machine("laptop", "203.0.113.9/24")
	printed := func(m *rig.Machine, line string) string { return strings.TrimSpace(m.Types(ctx, line).Stdout) }
	vps1.Agent(ctx, "orch start --api 203.0.113.7:7070")
	vps2.Agent(ctx, "orch join 203.0.113.7 --token-file -", printed(vps1, "orch token"))
	rig.HaveImage(t, vps1.Host(), "tiny:1")
	rig.HaveImage(t, vps2.Host(), "tiny:1")
	dir := t.TempDir()
	must(t, os.Mkdir(filepath.Join(dir, "pages"), 0o755))
	for name, content := range map[string]string{
		"built.yaml": buildAndMount, "steps.yaml": stepsAndPages, "Dockerfile": "FROM scratch\nCOPY tiny /tiny\nENTRYPOINT [\"/tiny\"]\n",
		"tiny": testkit.Read(t, rig.TinyProgram(t)), "pages/index.html": "hello from the laptop", "site.conf": "port=80",
	} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o755))
	}
	with := func(token string) string {
		return "cd " + dir + " && ORCH_API=https://203.0.113.7:7070 ORCH_TOKEN=" + token + " orch "
	}
	admin, ci := with(printed(vps1, "orch token --api")), with(printed(vps1, "orch api-token create ci --role deploy --project ci"))

	rig.Says(t, "a build without the token of an admin", laptop.Types(ctx, ci+"deploy -p ci built.yaml").Stderr, "requires an admin token")
	laptop.Must(admin + "deploy -p steps steps.yaml")
	laptop.Must(ci + "deploy -p ci steps.yaml") // the same files as another project
	prints(laptop, ctx, ci+"logs ci-web", 1, "hello from the laptop")
	for _, volume := range []string{"ci_data", "steps_data"} {
		if got := printed(vps1, "docker volume ls -q") + "\n" + printed(vps2, "docker volume ls -q"); strings.Count(got, volume) != 1 {
			t.Errorf("the engines have the volumes %q, want %s once", got, volume)
		}
	}

	laptop.Must(admin + "deploy -p shop built.yaml")
	prints(laptop, ctx, admin+"logs shop-web", 2, "hello from the laptop") // one task on each node

	// After a change of the top layer, neither the upload nor the transfer between the nodes has the lower one.
	app := newLayeredApp(t)
	deploy := strings.Replace(admin, dir, app.dir, 1) + "deploy -p layers"
	app.write("version", "1")
	laptop.Must(deploy)
	app.write("version", "2")
	sendsLittle(laptop, deploy, vps1, vps2)
	prints(laptop, ctx, admin+"exec layers-web /tiny cat /version", 1, "2")

	laptop.Must("docker image prune --all --force")
	rig.Says(t, "the same without the image", laptop.Types(ctx, admin+"deploy -p shop built.yaml").Stderr, "is up to date")

	must(t, os.WriteFile(filepath.Join(dir, "pages/index.html"), []byte("hello again"), 0o755))
	laptop.Must(ci + "deploy -p ci steps.yaml")
	prints(laptop, ctx, ci+"exec ci-web /tiny cat /pages/index.html", 1, "hello again")
	laptop.Must(ci + "rollback -p ci")
	prints(laptop, ctx, ci+"exec ci-web /tiny cat /pages/index.html", 1, "hello from the laptop")
}
