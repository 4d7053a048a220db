package docker_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// withHooks is a project whose hooks count their runs in a volume, which only root can write to. It takes the image and a release.
const withHooks = `services:
  web:
    image: %[1]s
    pull_policy: never
    user: "1000"
    command: [out, %[2]s, sleep]
    volumes: ["data:/data"]
    deploy: {update_config: {monitor: 1s}}
    pre_start: [{command: [count, /data/pre_start], user: "0"}]
    post_start: [{command: [/tiny, lookup, web, count, post_start], user: "0", working_dir: /data}]
    pre_stop: [{command: [/tiny, count, /data/pre_stop], user: "0"}]
volumes: {data: {}}
`

// TestDockerHooks deploys two releases of a service with all three hooks.
func TestDockerHooks(t *testing.T) {
	rig.ParallelLong(t)
	ctx, lab := rig.StartDocker(t, 1, lab.Config{})
	types := rig.Typist(ctx, t, lab, lab.Nodes()[0])
	project, file := strings.ToLower(filepath.Base(lab.Dir())), filepath.Join(lab.Dir(), "compose.yaml")
	for _, release := range []string{"first", "second"} {
		must(t, os.WriteFile(file, fmt.Appendf(nil, withHooks, rig.TinyTag(t), release), 0o644))
		types(0, "deploy", "-p", project, file)
	}
	for hook, want := range map[string]int{"pre_start": 2, "post_start": 2, "pre_stop": 1} {
		lines := types(0, "exec", "-u", "0", project+"-web", "/tiny", "cat", "/data/"+hook).Stdout
		if got := strings.Count(lines, "was here"); got != want {
			t.Errorf("%s has run %d times (%q), want %d", hook, got, lines, want)
		}
	}
	types(0, "rm", "-p", project, "--volumes")
	noneLeft(ctx, t, lab)
}
