package scenarios_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios"
	"github.com/exitae337/orchestergo/scenarios/testkit"
)

// asForDocker has what people write for Docker, and what Docker takes.
const asForDocker = `services:
  site:
    image: IMAGE
    pull_policy: never
    user: "${NOBODY}:${NOTHING}"
    command: [cat, /site.conf, cat, /certs/key, sleep]
    volumes: ["./site.conf:/site.conf:ro", "./certs:/certs:ro", "./data:/data", "d:/d", "/etc/localtime:/etc/localtime"]
    logging: {driver: json-file, options: {mode: non-blocking, max-buffer-size: 4m}}
    deploy: {labels: ["traefik.http.routers.site.tls.domains[0].main=example.org"]}
  alone:
    image: IMAGE
    pull_policy: never
    network_mode: none
    pids_limit: 99
    command: [cat, /proc/net/route, out, done, sleep]
volumes: {d: }
`

// mountsLive deploys a service that stays on its machine, changes the files that it mounts, and restarts it.
func mountsLive(t *testing.T, types func(int, ...string) scenarios.Output, dir, image string) {
	t.Helper()
	project, file := filepath.Base(dir)+"-live", filepath.Join(dir, "live.yaml")
	write := func(port string) { // as editors do: the file is a new one
		must(t, os.MkdirAll(filepath.Join(dir, "certs"), 0o755))
		for name, content := range map[string]string{"site.conf": "port=" + port, "certs/key": "key of " + port} {
			testkit.Write(t, filepath.Join(dir, "new"), content)
			must(t, os.Rename(filepath.Join(dir, "new"), filepath.Join(dir, name)))
		}
	}
	write("81")
	testkit.Write(t, file, strings.ReplaceAll(asForDocker, "IMAGE", image))
	says(t, "deploy", types(0, "deploy", "-p", project, file).Stderr, "site runs only on n1", "Traefik does not see these labels")
	says(t, "before the change", types(0, "logs", project+"-site").Stdout, "port=81", "key of 81")
	if got := types(0, "logs", project+"-alone").Stdout; !strings.Contains(got, "done") || strings.Contains(got, "eth0") {
		t.Errorf("a service without a network has the routes %s", got)
	}
	write("82")
	types(0, "restart", project+"-site")
	says(t, "after the change", types(0, "logs", project+"-site").Stdout, "port=82", "key of 82")
	types(0, "rm", "-p", project, "--volumes")
}
