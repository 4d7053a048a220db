package docker_test

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"
	logtest "github.com/sirupsen/logrus/hooks/test"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
)

// imagesOf returns the images from a registry, with their tags by ID. One whose tag has moved has
// none.
func (r rig) imagesOf(t *testing.T, registry string) map[string]string {
	t.Helper()
	list, err := r.cli.ImageList(context.Background(), image.ListOptions{})
	testkit.Must(t, err)
	found := map[string]string{}
	for _, i := range list {
		// The containerd store drops all names of an image whose tag has moved, so only its label tells where it is from.
		if i.Labels[labelRegistry] == registry || strings.Contains(strings.Join(append(i.RepoDigests, i.RepoTags...), " "), registry+"/") {
			found[i.ID] = strings.TrimPrefix(strings.ReplaceAll(strings.Join(i.RepoTags, " "), registry+"/", ""), "<none>:<none>")
		}
	}
	return found
}

// tidy has d remove the images that are not needed.
func tidy(t *testing.T, d *docker.Driver, needed ...string) {
	t.Helper()
	for range 2 { // the first call notes since when nothing needs an image
		_, err := d.Tidy(t.Context(), needed, nil, time.Nanosecond)
		testkit.Must(t, err)
	}
}

// TestTidy has an engine pull images from a registry, by order of a node and of a person.
func TestTidy(t *testing.T) {
	cli := dockertest.Client(t)
	r := rig{cli: cli, cluster: dockertest.Cluster(t, cli)}
	registry := newRegistry(t, r)
	log, logged := logtest.NewNullLogger()
	cfg := docker.Config{Cluster: r.cluster, Node: node, Log: log, Pulled: filepath.Join(t.TempDir(), "images.json")}
	pull := func(name, policy string) {
		t.Helper()
		if err := newDriver(t, cfg).Prepare(t.Context(), runtime.Spec{Image: name, Pull: policy}, nil); err != nil {
			// each time another agent
			t.Fatalf("Prepare: %v", err)
		}
	}
	left := func(what string, want []string, needed ...string) {
		t.Helper()
		var freed int64
		for range 2 { // the first call notes since when nothing needs an image
			n, err := newDriver(t, cfg).Tidy(t.Context(), needed, nil, time.Nanosecond)
			testkit.Must(t, err)
			freed += n
		}
		before := len(logged.AllEntries())
		if got := slices.Sorted(maps.Values(r.imagesOf(t, registry.host))); !slices.Equal(got, want) {
			t.Errorf("%s: there are %q, want %q", what, got, want)
		}
		if (before > 0) != (freed > 0) {
			t.Errorf("%s: %d bytes were freed, and logged is %v", what, freed, logged.AllEntries())
		}
		logged.Reset()
	}

	byHand := registry.push("hand:1")
	body, err := cli.ImagePull(t.Context(), byHand, image.PullOptions{})
	testkit.Must(t, err)
	testkit.Await(t, "it is pulled", func() bool { _, err := cli.ImageInspect(t.Context(), byHand); return err == nil })
	body.Close()
	pull(byHand, "always")

	latest := registry.push("app:latest")
	pull(latest, "missing")
	left("a job needs it", []string{"app:latest", "hand:1"}, latest)

	registry.push("app:latest")
	pull(latest, "always")
	if got := r.imagesOf(t, registry.host); len(got) != 3 {
		t.Fatalf("there are %v, want also the image whose tag has moved", got)
	}
	left("the tag has moved", []string{"app:latest", "hand:1"}, latest)

	c, err := cli.ContainerCreate(t.Context(), &container.Config{
		Image: latest, Labels: map[string]string{"orch.cluster": r.cluster},
	}, nil, nil, nil, "")
	testkit.Must(t, err)
	left("a container has it", []string{"app:latest", "hand:1"})
	testkit.Must(t, cli.ContainerRemove(t.Context(), c.ID, container.RemoveOptions{RemoveVolumes: true}))
	left("nothing needs it", []string{"hand:1"})

	two := registry.push("two:1")
	pull(two, "missing")
	pull(registry.name("two:1", "two:2"), "missing")
	left("one of its two names is needed", []string{"hand:1", "two:1 two:2"}, two)
	left("none of its names is needed", []string{"hand:1"})

	tagged := registry.push("tagged:1")
	pull(tagged, "missing")
	testkit.Must(t, cli.ImageTag(t.Context(), tagged, registry.host+"/mine:1"))
	left("a person has given it a name", []string{"hand:1", "mine:1 tagged:1"})
}

// TestStandbyCopies marks images that a node has pulled, and checks which of them it may remove.
func TestStandbyCopies(t *testing.T) {
	cli := dockertest.Client(t)
	r := rig{cli: cli, cluster: dockertest.Cluster(t, cli)}
	registry := newRegistry(t, r)
	d := newDriver(t, docker.Config{Cluster: r.cluster, Node: node, Pulled: filepath.Join(t.TempDir(), "images.json")})
	found := map[string]runtime.Image{}
	var names []string
	pull := func(short string) {
		t.Helper()
		name := registry.push(short + ":1")
		testkit.Must(t, d.Prepare(t.Context(), runtime.Spec{Image: name}, nil))
		pulled, err := d.FindImage(t.Context(), name)
		testkit.Must(t, err)
		found[short] = pulled
		names = append(names, name)
	}

	pull("earlier")
	began := time.Now()
	for _, short := range []string{"standby", "pushed", "tagged", "used"} {
		pull(short)
	}
	testkit.Must(t, d.MarkStandby(t.Context(), names, began))

	testkit.Must(t, d.NameImage(t.Context(), found["pushed"], registry.host+"/pushed:1"))
	testkit.Must(t, cli.ImageTag(t.Context(), found["tagged"].ID, registry.host+"/tagged:mine"))
	config := &container.Config{Image: found["used"].ID, Labels: map[string]string{"orch.cluster": r.cluster}}
	c, err := cli.ContainerCreate(t.Context(), config, nil, nil, nil, "")
	testkit.Must(t, err)
	defer func() { _ = cli.ContainerRemove(t.Context(), c.ID, container.RemoveOptions{RemoveVolumes: true}) }()

	copies, err := d.ListStandby(t.Context(), names)
	if err != nil || len(copies) != 1 || !slices.Equal(copies[0].Names, names[1:2]) {
		t.Fatalf("got the copies %v (%v), want only %s", copies, err, names[1])
	}
	if got, err := d.FindImage(t.Context(), copies[0].Pinned); err != nil || !got.Standby {
		t.Errorf("got %+v (%v) for %s, want the standby copy", got, err, copies[0].Pinned)
	}

	for short, pulled := range found {
		if got, err := d.RemoveStandby(t.Context(), pulled.ID); err != nil || got != (short == "standby") {
			t.Errorf("%s: got removed %t (%v), want that only the standby copy is removed", short, got, err)
		}
	}
}

// TestTidyCannotSave has a file that cannot be written, as on a full disk.
func TestTidyCannotSave(t *testing.T) {
	f := newFake(t)
	var removed atomic.Bool
	f.mux.HandleFunc("GET /images/json", func(w http.ResponseWriter, _ *http.Request) {
		if f.saw("1.41 POST /images/create") && !removed.Load() {
			fmt.Fprintf(w, `[{"Id":%q,"RepoTags":["ghcr.io/a/b:v1"],"Size":1000,"SharedSize":-1}]`, one)
			return
		}
		fmt.Fprint(w, `[]`)
	})
	f.handle("POST /images/create", http.StatusOK, `{"status":"done"}`)
	f.handle("GET /images/ghcr.io/a/b:v1/json", http.StatusOK, fmt.Sprintf(`{"Id":%q}`, one))
	f.handle("GET /containers/json", http.StatusOK, `[]`)
	f.mux.HandleFunc("DELETE /images/"+one, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("force") != "" {
			t.Error("the engine is asked to remove it with force")
		}
		removed.Store(true)
		fmt.Fprint(w, `[]`)
	})
	d := f.open(t, docker.Config{Pulled: filepath.Join(t.TempDir(), "missing", "images.json")})
	testkit.Must(t, d.Prepare(t.Context(), runtime.Spec{Image: "ghcr.io/a/b:v1", Pull: "always"}, nil))
	for _, want := range []int64{0, 1000, 0} {
		if freed, err := d.Tidy(t.Context(), nil, nil, time.Nanosecond); err != nil || freed != want {
			t.Errorf("Tidy = %d, %v, want %d", freed, err, want)
		}
	}
}

// TestRemoveFiles has a node leave whose engine has files of orch deploy, some of another agent, and an image that was
// pulled.
func TestRemoveFiles(t *testing.T) {
	for others, want := range map[string]int{`[]`: 1, "[" + listed(fakeID, "12D3KooWOther", "running") + "]": 0} {
		f := newFake(t)
		f.handle("GET /containers/json", http.StatusOK, others)
		f.handle("GET /containers/"+fakeID+"/json", http.StatusOK,
			fmt.Sprintf(`{"Id":%q,"State":{"Status":"running"},"Config":{}}`, fakeID))
		f.handle("GET /images/json", http.StatusOK,
			fmt.Sprintf(
				`[{"Id":%q,"RepoTags":["orch-files:1"]},{"Id":%q,"RepoTags":["app:1"]},{"Id":"sha256:3","RepoTags":["orch-files:3"]}]`,
				one, two))
		f.handle("GET /images/orch-files:1/json", http.StatusOK, fmt.Sprintf(`{"Id":%q}`, one))
		f.handle("GET /images/app:1/json", http.StatusOK, fmt.Sprintf(`{"Id":%q}`, two))
		f.handle("DELETE /images/{id}", http.StatusOK, `[]`)
		d := f.open(t, docker.Config{Pulled: filepath.Join(t.TempDir(), "images.json")})
		for _, name := range []string{"orch-files:1", "app:1"} {
			testkit.Must(t, d.AdoptImage(t.Context(), name))
		}
		if err := d.RemoveFiles(t.Context()); err != nil {
			t.Errorf("RemoveFiles: %v", err)
		}
		if got := f.count("1.41 DELETE /images/" + one); got != want || f.saw("1.41 DELETE /images/"+two) ||
			f.saw("1.41 DELETE /images/sha256:3") {
			t.Errorf("with the tasks %.30s of others: calls were %q, want %d of its images of files removed", others, f.seen, want)
		}
	}
}
