package docker_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/docker/docker/api/types/container"
	volumetypes "github.com/docker/docker/api/types/volume"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker"
)

// permissiveRig returns a rig whose tasks may use volumes that orch did not create.
func permissiveRig(t *testing.T) rig {
	r := newRig(t)
	r.Driver = newDriver(t, docker.Config{Cluster: r.cluster, Node: node, Key: key, Allow: []string{api.AllowHostMounts}})
	return r
}

// runForeign starts a container without orch's labels, and returns its name.
func (r rig) runForeign(t *testing.T, suffix string, config container.Config, host container.HostConfig) string {
	t.Helper()
	name := r.cluster + "-" + suffix
	config.Cmd = []string{"sleep"}
	host.NetworkMode = "none"

	_, err := r.cli.ContainerCreate(t.Context(), &config, &host, nil, nil, name)
	testkit.Must(t, err)
	t.Cleanup(func() { // the test may have removed it already
		_ = r.cli.ContainerRemove(context.Background(), name, container.RemoveOptions{Force: true, RemoveVolumes: true})
	})
	testkit.Must(t, r.cli.ContainerStart(t.Context(), name, container.StartOptions{}))
	return name
}

func TestForeignWriters(t *testing.T) {
	t.Parallel()
	r := permissiveRig(t)
	ctx := t.Context()

	// The volume's files are in a directory, to which a link leads too.
	dir, link := t.TempDir(), filepath.Join(t.TempDir(), "link")
	testkit.Must(t, os.Symlink(dir, link))
	data := r.cluster + "-data"
	bound := map[string]string{"type": "none", "o": "bind", "device": dir}
	_, err := r.cli.VolumeCreate(ctx, volumetypes.CreateOptions{Name: data, DriverOpts: bound})
	testkit.Must(t, err)
	t.Cleanup(func() { testkit.Must(t, r.cli.VolumeRemove(context.Background(), data, true)) })

	plain := container.Config{Image: r.image}
	swarm := container.Config{Image: r.image, Labels: map[string]string{"com.docker.swarm.service.name": "shop_db"}}
	writes := container.HostConfig{Binds: []string{data + ":/d"}}
	always := container.HostConfig{Binds: writes.Binds, RestartPolicy: container.RestartPolicy{Name: container.RestartPolicyAlways}}
	atOnce := container.StopOptions{Timeout: new(0)}

	paused := r.runForeign(t, "paused", plain, writes)
	testkit.Must(t, r.cli.ContainerPause(ctx, paused))
	r.runForeign(t, "by-id", container.Config{Image: r.inspect(t, paused).Image}, writes)
	r.runForeign(t, "swarm", swarm, writes)
	r.runForeign(t, "link", plain, container.HostConfig{Binds: []string{link + ":/d"}})
	r.runForeign(t, "reader", plain, container.HostConfig{Binds: []string{data + ":/d:ro", t.TempDir() + ":/out"}})
	testkit.Must(t, r.cli.ContainerStop(ctx, r.runForeign(t, "stopped", plain, writes), atOnce))
	testkit.Must(t, r.cli.ContainerStop(ctx, r.runForeign(t, "always", plain, always), atOnce))

	spec := r.spec("own", "sleep")
	spec.Access.Volumes = []api.Volume{{Type: "volume", Source: data, Target: "/d"}}
	defer r.discard(t, r.start(t, spec).ID)

	for _, mount := range []api.Volume{{Type: "volume", Source: data, Target: "/d"}, {Type: "bind", Source: link, Target: "/d"}} {
		writers, err := r.ForeignWriters(ctx, []api.Volume{mount})
		testkit.Must(t, err)

		var got []string
		for _, w := range writers {
			got = append(got, fmt.Sprintf("%s %t %s", w.Name[len(r.cluster)+1:], w.Stopped, w.SwarmService))
			if w.Data != mount.Source || !w.Runs(r.image) || w.Runs("postgres") {
				t.Errorf("got %+v, want the image %s on %s", w, r.image, mount.Source)
			}
		}
		want := []string{"always true ", "by-id false ", "link false ", "paused false ", "swarm false shop_db"}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", mount.Source, got, want)
		}
	}
}

// Users are advised to mount the anonymous volume of a foreign container by name. It must then
// outlive the task, like any named volume.
func TestForeignAnonymousVolumeMountedByName(t *testing.T) {
	t.Parallel()
	r := permissiveRig(t)
	r.image = r.derive(t, "VOLUME /data")
	unlabeled := map[string]string{"orch.cluster": ""} // the image was made from a task
	foreign := r.runForeign(t, "redis", container.Config{Image: r.image, Labels: unlabeled}, container.HostConfig{})
	mounts := []api.Volume{{Type: "volume", Source: r.inspect(t, foreign).Mounts[0].Name, Target: "/data"}}

	writers, err := r.ForeignWriters(t.Context(), mounts)
	if err != nil || len(writers) != 1 || !runtime.IsAnonymousMount(writers[0].Mounts[0]) {
		t.Fatalf("got %+v and %v, want one writer with an anonymous volume", writers, err)
	}

	// The advised docker create --volumes-from protects the volume when its container is removed.
	keeper, err := r.cli.ContainerCreate(t.Context(), &container.Config{Image: r.image},
		&container.HostConfig{VolumesFrom: []string{foreign}}, nil, nil, "")
	testkit.Must(t, err)
	testkit.Must(t, r.cli.ContainerRemove(t.Context(), foreign, container.RemoveOptions{Force: true, RemoveVolumes: true}))
	testkit.Must(t, r.cli.ContainerRemove(t.Context(), keeper.ID, container.RemoveOptions{}))
	_, err = r.cli.VolumeInspect(t.Context(), mounts[0].Source)
	testkit.Must(t, err)

	spec := r.spec("redis", "sleep")
	spec.Access.Volumes = mounts
	task := r.start(t, spec)
	if len(task.AnonymousPaths) > 0 || len(task.Anonymous) > 0 {
		t.Errorf("got the anonymous volumes %v and %v, want none", task.AnonymousPaths, task.Anonymous)
	}
	r.discard(t, task.ID)
	if err := r.cli.VolumeRemove(t.Context(), mounts[0].Source, false); err != nil {
		t.Errorf("got %v, want the volume to outlive the task", err)
	}
}

func TestForeignWritersAreUnknownIfACallFails(t *testing.T) {
	responses := map[string]string{
		"GET /containers/json":   `[{"Id":"c","State":"running","Mounts":[{"Type":"volume","Name":"pg","RW":true}]}]`,
		"GET /volumes":           `{}`,
		"GET /containers/c/json": `{"Id":"c","Image":"i","State":{"Status":"running"},"HostConfig":{},"Config":{}}`,
		"GET /images/i/json":     `{}`,
		"GET /unused":            `{}`,
	}
	for failing := range responses {
		f := newFake(t)
		for route, body := range responses {
			if route == failing {
				f.handle(route, http.StatusInternalServerError, `{"message":"broken"}`)
			} else {
				f.handle(route, http.StatusOK, body)
			}
		}

		_, err := f.driver(t).ForeignWriters(t.Context(), []api.Volume{{Type: "volume", Source: "pg", Target: "/d"}})
		if want := failing != "GET /unused"; (err != nil) != want {
			t.Errorf("%s fails: got %v, want an error: %t", failing, err, want)
		}
	}
}
