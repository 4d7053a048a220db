package scenarios_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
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
	parallelLong(t)
	ctx := deadline(t, 3*patience) // three new engines share the machine
	net := newNetwork(t)
	vps1, vps2, laptop := net.machine("vps1", "203.0.113.7/24"),
		net.machine("vps2", "203.0.113.8/24"), net.machine("laptop", "203.0.113.9/24")
	printed := func(m *machine, line string) string { return strings.TrimSpace(m.types(ctx, line).stdout) }
	vps1.agent(ctx, "orch start --api 203.0.113.7:7070")
	vps2.agent(ctx, "orch join 203.0.113.7 --token-file -", printed(vps1, "orch token"))
	haveImage(t, vps1.Host(), "tiny:1")
	haveImage(t, vps2.Host(), "tiny:1")
	dir := t.TempDir()
	must(t, os.Mkdir(filepath.Join(dir, "pages"), 0o755))
	for name, content := range map[string]string{
		"built.yaml": buildAndMount, "steps.yaml": stepsAndPages, "Dockerfile": "FROM scratch\nCOPY tiny /tiny\nENTRYPOINT [\"/tiny\"]\n",
		"tiny": testkit.Read(t, tinyProgram(t)), "pages/index.html": "hello from the laptop", "site.conf": "port=80",
	} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o755))
	}
	with := func(token string) string {
		return "cd " + dir + " && ORCH_API=https://203.0.113.7:7070 ORCH_TOKEN=" + token + " orch "
	}
	admin, ci := with(printed(vps1, "orch token --api")), with(printed(vps1, "orch api-token create ci --role deploy --project ci"))

	says(t, "a build without the token of an admin", laptop.types(ctx, ci+"deploy -p ci built.yaml").stderr, "requires an admin token")
	laptop.must(admin + "deploy -p steps steps.yaml")
	laptop.must(ci + "deploy -p ci steps.yaml") // the same files as another project
	laptop.prints(ctx, ci+"logs ci-web", 1, "hello from the laptop")
	for _, volume := range []string{"ci_data", "steps_data"} {
		if got := printed(vps1, "docker volume ls -q") + "\n" + printed(vps2, "docker volume ls -q"); strings.Count(got, volume) != 1 {
			t.Errorf("the engines have the volumes %q, want %s once", got, volume)
		}
	}

	laptop.must(admin + "deploy -p shop built.yaml")
	laptop.prints(ctx, admin+"logs shop-web", 2, "hello from the laptop") // one task on each node

	// After a change of the top layer, neither the upload nor the transfer between the nodes has the lower one.
	app := newLayeredApp(t)
	deploy := strings.Replace(admin, dir, app.dir, 1) + "deploy -p layers"
	app.write("version", "1")
	laptop.must(deploy)
	app.write("version", "2")
	laptop.sendsLittle(deploy, vps1, vps2)
	laptop.prints(ctx, admin+"exec layers-web /tiny cat /version", 1, "2")

	laptop.must("docker image prune --all --force")
	says(t, "the same without the image", laptop.types(ctx, admin+"deploy -p shop built.yaml").stderr, "is up to date")

	must(t, os.WriteFile(filepath.Join(dir, "pages/index.html"), []byte("hello again"), 0o755))
	laptop.must(ci + "deploy -p ci steps.yaml")
	laptop.prints(ctx, ci+"exec ci-web /tiny cat /pages/index.html", 1, "hello again")
	laptop.must(ci + "rollback -p ci")
	laptop.prints(ctx, ci+"exec ci-web /tiny cat /pages/index.html", 1, "hello from the laptop")
}
