package docker_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/client"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

const buildAndMount = `services:
  web:
    build: .
    command: [cat, /pages/index.html, cat, /site.conf, sleep]
    volumes: ["./pages:/pages:ro", "./site.conf:/site.conf"]
    deploy: {replicas: 2, placement: {max_replicas_per_node: 1}}
`

// TestDockerDeploy runs a Compose file on two engines. One of them has never had the image that is built,
// nor the files that are mounted.
func TestDockerDeploy(t *testing.T) {
	rig.ParallelLong(t)
	second := bareEngine(t, dockertest.SecondConfig{})
	ctx, lab := rig.StartDocker(t, 2, lab.Config{
		Engines: map[string]string{"n2": second.Host()},
		Flags:   func(string) []string { return []string{"--allow", api.AllowHostMounts} },
	})
	types := rig.Typist(ctx, t, lab, lab.Nodes()[0])
	dir := filepath.Join(lab.Dir(), strings.ToLower(filepath.Base(lab.Dir())))
	must(t, os.MkdirAll(filepath.Join(dir, "pages"), 0o755))
	for name, content := range map[string]string{
		"compose.yaml": buildAndMount, "Dockerfile": "FROM scratch\nCOPY tiny /tiny\nENTRYPOINT [\"/tiny\"]\n",
		"tiny":             testkit.Read(t, rig.TinyProgram(t)),
		"pages/index.html": "hello from " + filepath.Base(dir), "site.conf": "port=80",
	} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o755))
	}
	job := filepath.Base(dir) + "-web"
	types(0, "deploy", "-f", filepath.Join(dir, "compose.yaml"))
	made, err := lab.Nodes()[0].Service().Job(ctx, job)
	must(t, err)
	t.Cleanup(func() { removeImages(context.WithoutCancel(ctx), lab, made.Images()) })
	if got := imagesOf(ctx, t, lab, job); len(got) != 2 {
		t.Errorf("it runs on the nodes %v, want both", got)
	}
	for _, task := range []string{job + ".0", job + ".1"} {
		awaitLog(ctx, t, types, task, "hello from "+filepath.Base(dir), "port=80")
	}
	rig.Says(t, "the same again", types(0, "deploy", "-f", filepath.Join(dir, "compose.yaml")).Stderr, "is up to date")
	mountsLive(ctx, t, types, dir, made.Image)
	deploysOneWriter(ctx, t, types, dir, made.Image, second.Client())
	deploysWhatEnds(ctx, t, lab, types, dir, made.Image)
	types(0, "rm", "-p", filepath.Base(dir), "--volumes")
	noneLeft(ctx, t, lab)
	secrets, err := lab.Nodes()[0].Service().Secrets(ctx)
	if err != nil || len(secrets) > 0 {
		t.Errorf("the cluster still keeps %+v (%v)", secrets, err)
	}
}

// awaitLog waits until the log of a job or task has all the words, and returns it. A task counts as running before it has
// written anything.
func awaitLog(ctx context.Context, t *testing.T, types func(int, ...string) lab.Output, name string, words ...string) (log string) {
	t.Helper()
	rig.Eventually(ctx, t, fmt.Sprintf("the log of %s says %q", name, words), rig.EngineTime, func(context.Context) error {
		log = types(0, "logs", name).Stdout
		if slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(log, w) }) {
			return fmt.Errorf("it is %q", log)
		}
		return nil
	})
	return log
}

// deploysOneWriter deploys a service with data while docker compose runs it on the other engine, and then gives
// it another name.
func deploysOneWriter(ctx context.Context, t *testing.T, types func(int, ...string) lab.Output, dir, image string, other *client.Client) {
	t.Helper()
	project := filepath.Base(dir) + "-data"
	file := filepath.Join(dir, "data.yaml")
	service := func(name string) {
		must(t, os.WriteFile(file,
			[]byte("services:\n  "+name+":\n    image: "+image+
				"\n    pull_policy: never\n    command: [count, /data/runs, sleep]\n    volumes: [\"runs:/data\"]\nvolumes: {runs: {}}\n"),
			0o644))
	}
	service("db")
	composed, err := other.ContainerCreate(ctx,
		&container.Config{Image: image, Cmd: []string{"sleep"}, Labels: map[string]string{"com.docker.compose.project": project}},
		&container.HostConfig{NetworkMode: "none", RestartPolicy: container.RestartPolicy{Name: "always"},
			Mounts: []mount.Mount{{Type: mount.TypeVolume, Source: project + "_runs", Target: "/data"}}}, nil, nil, project+"-db-1")
	must(t, err)
	must(t, other.ContainerStart(ctx, composed.ID, container.StartOptions{}))
	rig.Says(t, "beside docker compose", types(2, "deploy", "-p", project, file).Stderr,
		"docker compose container "+project+"-db-1, which is still running on n2", "docker compose")
	must(t, other.ContainerStop(ctx, composed.ID, container.StopOptions{}))
	rig.Says(t, "before the engine starts it again", types(2, "deploy", "-p", project, file).Stderr,
		"would restart with the Docker engine on n2")
	must(t, other.ContainerRemove(ctx, composed.ID, container.RemoveOptions{Force: true}))
	must(t, other.VolumeRemove(ctx, project+"_runs", true))

	types(0, "deploy", "-p", project, file)
	service("database")
	rig.Says(t, "under another name", types(2, "deploy", "-p", project, file).Stderr, "--prune")
	types(0, "deploy", "-p", project, file, "--prune")
	awaitLog(ctx, t, types, project+"-database", "run 2")
	types(0, "rm", "-p", project, "--volumes")
}

// whatEnds has a service that is healthy only when another one has done its work, a server that is never restarted and
// whose check cannot run, and one that asks it.
const whatEnds = `x-tiny: &tiny {image: IMAGE, pull_policy: never, volumes: ["shared:/data"], deploy: {placement: {constraints: [node.hostname==n1]}}}
services:
  late:
    <<: *tiny
    command: [count, /data/starts, sleep]
    healthcheck: {test: [CMD, /tiny, cat, /data/open], interval: 200ms, retries: 1, start_period: 5m}
  opens: {<<: *tiny, command: [touch, /data/open], depends_on: [server]}
  server: {<<: *tiny, command: [listen, "7000"], restart: "no", healthcheck: {test: [CMD, curl, localhost:7000]}}
  asks:
    <<: *tiny
    command: [get, "server:7000"]
    depends_on:
      late: {condition: service_healthy}
      opens: {condition: service_completed_successfully}
      server: {condition: service_started}
volumes: {shared: {}}
`

// deploysWhatEnds deploys services that end, and one that needs time to be healthy. Nothing restarts any of them.
func deploysWhatEnds(ctx context.Context, t *testing.T, l *lab.Lab, types func(int, ...string) lab.Output, dir, image string) {
	t.Helper()
	project, file := filepath.Base(dir)+"-ends", filepath.Join(dir, "ends.yaml")
	must(t, os.WriteFile(file, []byte(strings.ReplaceAll(whatEnds, "IMAGE", image)), 0o644))
	rig.Says(t, "a check without its program", types(0, "deploy", "-p", project, file).Stderr, "the image has no curl")
	// deploy returns once it runs
	rig.AwaitTask(ctx, t, l.Nodes()[0], project+"-asks.0", rig.EngineTime, func(now api.Task) bool { return now.State.Final() })
	rig.Says(t, "who asks the server", types(0, "logs", project+"-asks").Stdout, "hello")
	for service, want := range map[string]api.TaskState{"late": api.Running,
		"opens": api.Complete, "server": api.Running, "asks": api.Complete} {
		tasks, err := l.Nodes()[0].Service().Tasks(ctx, api.TaskFilter{Job: project + "-" + service})
		must(t, err)
		if len(tasks) != 1 || tasks[0].State != want || tasks[0].Restarts > 0 || tasks[0].Epoch != 1 {
			t.Errorf("%s: got %+v, want that its first attempt is %s", service, tasks, want)
		}
	}
	types(0, "rm", "-p", project, "--volumes")
	must(t, lab.Eventually(ctx, "the volume is gone", func() error { // the nodes delete it after that
		if _, err := l.Engine().VolumeInspect(ctx, project+"_shared"); !cerrdefs.IsNotFound(err) {
			return fmt.Errorf("the engine still has it (%w)", err)
		}
		return nil
	}))
}

// removeImages removes images and what they were built from, from the machine's engine.
func removeImages(ctx context.Context, lab *lab.Lab, names []string) {
	for _, name := range names {
		if in, err := lab.Engine().ImageInspect(ctx, name); err == nil {
			_, _ = lab.Engine().ImageRemove(ctx, in.ID, image.RemoveOptions{Force: true, PruneChildren: true})
		}
	}
}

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
func mountsLive(ctx context.Context, t *testing.T, types func(int, ...string) lab.Output, dir, image string) {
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
	rig.Says(t, "deploy", types(0, "deploy", "-p", project, file).Stderr, "site runs only on n1", "Traefik only reads container labels")
	awaitLog(ctx, t, types, project+"-site", "port=81", "key of 81")
	if got := awaitLog(ctx, t, types, project+"-alone", "done"); strings.Contains(got, "eth0") {
		t.Errorf("a service without a network has the routes %s", got)
	}
	write("82")
	types(0, "restart", project+"-site")
	awaitLog(ctx, t, types, project+"-site", "port=82", "key of 82")
	types(0, "rm", "-p", project, "--volumes")
}
