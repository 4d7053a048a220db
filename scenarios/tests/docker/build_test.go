package docker_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// everyBuildKey is a project whose build writes what it was given to the file /report. The values come from the file, the shell and .env.
const everyBuildKey = `name: shop
services:
  base:
    build: {context: ., dockerfile_inline: "FROM scratch\nCOPY busybox /bin/\nRUN [\"/bin/busybox\", \"--install\", \"/bin\"]"}
  web:
    image: web
    build:
      context: src
      dockerfile: ../web.Dockerfile
      target: ${STAGE}
      additional_contexts: {base: "service:base", docs: ./docs}
      args: {FILE: "a b=$$c", SHELL_: null, DOTENV: null, BOTH: "${BOTH}", UNSET: null, EMPTY: "", FLAG: file, GONE: file, TOKEN: arg}
      secrets: [file, shell, dotenv, unset, {source: token, target: renamed}]
      ssh: [deploy=./key]
      labels: {from: "${DOTENV}", empty: ""}
      tags: ["web:${BOTH}"]
      extra_hosts: ["a=192.0.2.1", "a=192.0.2.2", "b=2001:db8::1"]
      network: none
      shm_size: 32m
      ulimits: {nofile: {soft: 1000, hard: 2000}, nproc: 3000}
      no_cache: true
secrets:
  file: {file: docs/index}
  shell: {environment: SHELL_}
  dotenv: {environment: DOTENV}
  unset: {environment: UNSET}
  token: {environment: TOKEN}
`

const reportingDockerfile = `FROM base AS wanted
ARG FILE SHELL_ DOTENV BOTH UNSET=default EMPTY=default FLAG GONE=default TOKEN
COPY --from=docs index /
RUN --mount=type=secret,id=file --mount=type=secret,id=shell --mount=type=secret,id=dotenv --mount=type=secret,id=unset \
    --mount=type=secret,id=renamed --mount=type=ssh,id=deploy \
    { env | grep -v OTEL | grep -v TRACE | sort; grep -r . /run/secrets /index | sort; grep -w '[ab]' /etc/hosts | sort; \
    ls /sys/class/net; df /dev/shm; ulimit -Sn; ulimit -Hn; ulimit -u; } >/report
FROM base
`

func TestDockerBuildsAsCompose(t *testing.T) {
	rig.Parallel(t)
	ctx := rig.Deadline(t, 3*rig.Patience)
	net := rig.NewNetwork(t)
	busybox, _ := needBusyboxAndCompose(t)
	m := net.MachineWith(dockertest.Current, "m1", "203.0.113.1/24")
	useBuildx(m, dockertest.Current)
	m.Agent(ctx, "orch start")

	app := layeredApp{t, t.TempDir()}
	for _, dir := range []string{"src", "docs"} {
		must(t, os.Mkdir(filepath.Join(app.dir, dir), 0o755))
	}
	app.write("busybox", string(busybox))
	app.write("docs/index", "docs\n")
	app.write(".env", "STAGE=wanted\nDOTENV=dotenv\nBOTH=dotenv\nTOKEN='two\nlines'\n")
	app.write("web.Dockerfile", reportingDockerfile)
	app.write("compose.yaml", everyBuildKey)
	m.Must(app.in("ssh-keygen -q -t ed25519 -N '' -f key"))

	// Both tools give a build the same inputs.
	reports := map[string]string{}
	for _, tool := range []string{"orch", "docker"} {
		m.Must(app.in("SHELL_=shell BOTH=shell " + tool + " compose build --build-arg FLAG=flag --build-arg GONE"))
		reports[tool] = m.Types(ctx, "docker run --rm --pull never --network none web:shell cat /report && "+
			`docker inspect --format '{{range $k, $v := .Config.Labels}}{{println $k $v}}{{end}}' web | grep -v ^com.docker.compose`).Stdout
		m.Must("docker rmi web web:shell")
	}
	if got, want := reports["orch"], reports["docker"]; got != want || !strings.Contains(got, "/run/secrets/dotenv:dotenv") {
		t.Errorf("the build got:\n%s\nwant, as with docker compose:\n%s", got, want)
	}

	// A failed step shows its output in a quiet build, with JSON progress, and with the legacy builder.
	app.write("src/compile", "echo main.c: syntax error; exit 1")
	app.write("compose.yaml", `services: {web: {build: {context: src, dockerfile_inline: "FROM shop-base\nCOPY compile /\nRUN sh /compile"}}}`)
	for _, line := range []string{"orch compose build -q", "orch compose --progress json build", "DOCKER_BUILDKIT=0 orch deploy"} {
		got := m.Types(ctx, app.in(line))
		if got.Code != 1 || got.Stdout != "" || !strings.Contains(got.Stderr, "main.c: syntax error") {
			t.Errorf("%s: got %+v, want exit code 1 and the compiler's error on stderr", line, got)
		}
	}

	// A service gets the new code of its base, whichever name sorts first, and also if orch cannot parse how the Dockerfile names it.
	app.write("compose.yaml", `name: shop
x-quick: &quick {command: [sleep, 1d], stop_grace_period: 0s, deploy: {update_config: {monitor: 1s}}}
services:
  app: {<<: *quick, build: {context: docs, dockerfile_inline: "FROM shop-code AS for-linux\nFROM for-$${TARGETOS}"}}
  web: {<<: *quick, image: shop-code, build: src}
  worker: {<<: *quick, build: src, secrets: [key], configs: [start]}
secrets: {key: {file: key}}
configs: {start: {file: start.sh}}
`)
	app.write("src/dockerfile", "FROM shop-base\nCOPY version /\n") // Docker accepts this name too
	app.write("start.sh", "#!/bin/sh\nstat -c '%a %u:%g' /start /run/secrets/key | xargs\n")
	m.Must(app.in("chmod 700 start.sh && chmod 600 key && chown 70:71 key"))

	for _, step := range []struct{ version, line string }{{"1", "orch deploy"}, {"2", "orch deploy"}, {"3", "orch compose up -d --build"}} {
		app.write("src/version", step.version)
		got := m.Types(ctx, app.in(step.line))
		if got.Code != 0 || strings.Count(got.Stderr, "building the image of") != 2 {
			t.Fatalf("%s: got %+v, want exit code 0 and one build for web and worker together", step.line, got)
		}
		prints(m, ctx, "orch exec shop-app cat /version", 1, step.version)
		prints(m, ctx, "orch exec shop-worker cat /version", 1, step.version)
	}

	// A config stays executable, and a secret keeps an owner that somebody has chosen.
	prints(m, ctx, "orch exec shop-worker /start", 1, "555 0:0 600 70:71")
}
