package docker_test

import (
	"path/filepath"
	"testing"

	cerrdefs "github.com/containerd/errdefs"

	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestLabRemovesItsOwnContainers has containers that look like those of tasks: of a lab, of
// another one whose directory has a similar name, and of none. Close and Demolish remove those
// of their lab and no other.
func TestLabRemovesItsOwnContainers(t *testing.T) {
	rig.Parallel(t)
	engine := dockertest.Client(t)
	ctx := rig.Deadline(t, 3*rig.Patience)
	lock := func(dir string) map[string]string {
		return map[string]string{"orch.lock": filepath.Join(dir, "n1/data/lock"),
			"orch.task": "web.0", "orch.epoch": "7", "orch.node": "id"}
	}
	dir := filepath.Join(t.TempDir(), "lab")
	strangers := []string{sentinel(ctx, t, engine, lock(dir+"-other")), sentinel(ctx, t, engine, nil)}
	for name, end := range map[string]func(*lab.Lab) error{
		"closed": (*lab.Lab).Close,
		"demolished": func(l *lab.Lab) error {
			killed, err := lab.Demolish(ctx, l.Dir())
			if err == nil && killed != 1 {
				t.Errorf("Demolish = %d, want 1", killed)
			}
			return err
		},
	} {
		lab, err := lab.NewLab(lab.Config{Binary: "/bin/sh", Driver: "docker", Dir: dir})
		must(t, err)
		own := sentinel(ctx, t, engine, lock(lab.Dir()))
		list, err := lab.Containers(ctx)
		if err != nil || len(list) != 1 || list[0].ID != own || list[0].Task != "web.0" ||
			list[0].Epoch != 7 || list[0].Node != "id" || !list[0].Runs() {
			t.Errorf("Containers = %+v, %v, want the lab's own", list, err)
		}
		must(t, end(lab))
		if _, err := engine.ContainerInspect(ctx, own); !cerrdefs.IsNotFound(err) {
			t.Errorf("the container of the lab that was %s: %v, want that it is gone", name, err)
		}
	}
	for _, id := range strangers {
		intact(ctx, t, engine, id)
	}
}
