package docker_test

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerComposeOptions checks from inside the containers what only a real engine does for orch compose.
func TestDockerComposeOptions(t *testing.T) {
	rig.Parallel(t)
	ctx, lab, second := startWithSecond(t, 1)
	node, engine := lab.Nodes()[0], second.Client()
	types := rig.Typist(ctx, t, lab, node)

	// The image has the variable MODE, the file /modules/lib, and a VOLUME.
	base := rig.Boxes(t, "web", 1, "sleep").Image
	config := &container.Config{Image: base, WorkingDir: "/modules", Cmd: []string{"touch", "lib"}, NetworkDisabled: true}
	plain, err := engine.ContainerCreate(ctx, config, nil, nil, nil, "")
	must(t, err)
	must(t, engine.ContainerStart(ctx, plain.ID, container.StartOptions{}))
	exited, failed := engine.ContainerWait(ctx, plain.ID, container.WaitConditionNotRunning)
	select {
	case <-exited:
	case err := <-failed:
		t.Fatal(err)
	}
	changes := []string{"ENV MODE=image", "VOLUME /state"}
	_, err = engine.ContainerCommit(ctx, plain.ID, container.CommitOptions{Reference: base + "-modules", Changes: changes})
	must(t, err)
	must(t, engine.ContainerRemove(ctx, plain.ID, container.RemoveOptions{}))

	file := filepath.Join(t.TempDir(), "compose.yaml")
	testkit.Write(t, file, fmt.Sprintf(`name: shop
x-all: &all {image: %s-modules, pull_policy: never, command: [sleep], deploy: {update_config: {monitor: 1s}}}
services:
  web: {<<: *all, volumes: [/modules, "data:/data"]}
  bare: {<<: *all, environment: [MODE], volumes: ["empty:/modules:nocopy"]}
volumes: {data: , empty: }
`, base))
	compose := func(args ...string) string {
		return types(0, append([]string{"compose", "-f", file}, args...)...).Stdout
	}
	inside := func(service string, steps ...string) string {
		entrypoint := inspect(ctx, t, engine, rig.TaskAt(ctx, t, node, "shop-"+service+".0").ContainerID).Config.Entrypoint[0]
		return compose(append([]string{"exec", "-T", service, entrypoint}, steps...)...)
	}

	compose("up", "-d")
	if got, want := inside("web", "env", "MODE")+inside("bare", "env", "MODE", "without", "/modules/lib"), "image\n\n"; got != want {
		t.Errorf("got the variables %q, want %q", got, want)
	}

	inside("web", "touch", "/modules/old", "touch", "/state/old", "touch", "/data/old")
	compose("up", "-dV", "web")
	inside("web", "without", "/modules/old", "without", "/state/old", "cat", "/modules/lib", "cat", "/data/old")
	rig.Says(t, "the deleted volumes", types(0, "volume", "ls", "--deleted").Stdout, "shop-web_modules@", "orch-shop-web-0-")

	// A one-off command is removed after a hangup. Under nohup, it would inherit an ignored SIGHUP unless this process handles the signal.
	if signal.Ignored(syscall.SIGHUP) {
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	binary, err := rig.OrchBinary()
	must(t, err)
	run := exec.CommandContext(ctx, binary, "compose", "--api", node.APIAddr(), "-f", file, "run", "--rm", "bare", "out", "begun", "sleep")
	stdout, err := run.StdoutPipe()
	must(t, err)
	must(t, run.Start())
	_, err = bufio.NewReader(stdout).ReadString('\n')
	must(t, err)
	must(t, run.Process.Signal(syscall.SIGHUP))
	if err := run.Wait(); err == nil {
		t.Error("the command succeeded after a hangup")
	}
	if got, want := types(0, "jobs", "-o", "name").Stdout, "shop-bare\nshop-web\n"; got != want {
		t.Errorf("got the jobs %q, want %q", got, want)
	}
}
