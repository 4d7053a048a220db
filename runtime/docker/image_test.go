package docker_test

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/client"
	logtest "github.com/sirupsen/logrus/hooks/test"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
)

// archive returns a tar archive of files.
func archive(t *testing.T, files map[string]string) *bytes.Buffer {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for name, text := range files {
		testkit.Must(t, w.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(text))}))
		_, err := io.WriteString(w, text)
		testkit.Must(t, err)
	}
	testkit.Must(t, w.Close())
	return &b
}

// importImage makes an image of files alone.
func importImage(t *testing.T, cli *client.Client, files map[string]string, changes ...string) string {
	t.Helper()
	tag := "orch-test/files:" + strings.ToLower(rand.Text()[:10])
	body, err := cli.ImageImport(t.Context(), image.ImportSource{
		Source: archive(t, files), SourceName: "-",
	}, tag, image.ImportOptions{Changes: changes})
	testkit.Must(t, err)
	defer body.Close()
	if said, err := io.ReadAll(body); err != nil || strings.Contains(string(said), `"error"`) {
		t.Fatalf("import: %s (%v)", said, err)
	}
	t.Cleanup(func() { dockertest.RemoveImage(t, cli, tag) })
	return tag
}

// TestVolumesOfTheImage uses an image with a volume. It goes with the container, unless the next one is to have it.
func TestVolumesOfTheImage(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	withVolume := r.derive(t, "VOLUME /data")
	spec := r.spec("web", "exit", "0")
	spec.Image = withVolume
	awaitImage(t, r.Driver, withVolume, true)
	c := r.run(t, spec)
	in, err := r.cli.ContainerInspect(t.Context(), c.ID)
	if err != nil || len(in.Mounts) != 1 {
		t.Fatalf("its mounts are %+v (%v), want one volume", in.Mounts, err)
	}
	testkit.Must(t, r.Remove(t.Context(), c.ID))
	if _, err := r.cli.VolumeInspect(context.Background(), in.Mounts[0].Name); !cerrdefs.IsNotFound(err) {
		t.Errorf("the volume %s is still there (%v)", in.Mounts[0].Name, err)
	}

	spec = r.spec("db", "env", "HOSTNAME", "sleep")
	spec.Image, spec.Keep = withVolume, true
	var hostnames []string
	for _, command := range []string{"touch", "cat"} {
		c := r.start(t, spec)
		if code := r.exec(t, c.ID, command, "/data/x"); code != 0 || !slices.Equal(c.AnonymousPaths, []string{"/data"}) {
			t.Errorf("%s in attempt %d, which keeps %q, ends with %d", command, spec.Labels.Epoch, c.AnonymousPaths, code)
		}
		hostnames = append(hostnames, r.awaitTexts(t, c.ID, 1)...)
		r.discard(t, c.ID)
		spec.Labels.Epoch++
	}
	if hostnames[0] != hostnames[1] {
		t.Errorf("the hostnames are %q, want the same twice", hostnames)
	}
	spec.Scratch = []string{"/data"}
	c = r.start(t, spec)
	if len(c.AnonymousPaths) > 0 {
		t.Errorf("with data that may be lost it keeps %q", c.AnonymousPaths)
	}
	r.discard(t, c.ID)
}

// TestImageForAnotherPlatform has an image for arm64 on a machine with another processor. The
// engine creates containers of it with a warning, since the machine might emulate arm64.
func TestImageForAnotherPlatform(t *testing.T) {
	for _, tt := range []struct {
		name, pull, machine string
		answer              string // of the registry
		pulls               int
		logged              string
	}{
		{"is replaced", "missing", "x86_64", `{"status":"done"}`, 1, ""},
		{
			"is used if there is no other", "missing", "x86_64", `{"error":"no matching manifest"}`, 1,
			"image ghcr.io/a/b:v1 on this node is for linux/arm64, and the node is linux/amd64",
		},
		{"is used if it must not be pulled", "never", "x86_64", `{}`, 0, ""},
		{"is used if it was just pulled", "always", "x86_64", `{"status":"done"}`, 1, ""},
		{"fits", "missing", "aarch64", `{}`, 0, ""},
		{"fits perhaps", "missing", "riscv64", `{}`, 0, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newFake(t)
			f.machine = tt.machine
			f.handle("GET /images/ghcr.io/a/b:v1/json", http.StatusOK, `{"Id":"sha256:1","Os":"linux","Architecture":"arm64"}`)
			f.handle("POST /images/create", http.StatusOK, tt.answer)
			f.handle("POST /containers/create", http.StatusCreated, fmt.Sprintf(`{"Id":%q,"Warnings":["not the host's platform"]}`, fakeID))
			f.runs()
			log, logged := logtest.NewNullLogger()
			d := f.open(t, docker.Config{Log: log})
			spec := f.spec()
			spec.Pull = tt.pull
			check := func(what string, err error) {
				t.Helper()
				if err != nil {
					t.Errorf("%s: %v", what, err)
				}
				if got := f.count("1.41 POST /images/create"); got != tt.pulls {
					t.Errorf("%s pulled %d times, want %d", what, got, tt.pulls)
				}
				var got []string
				for _, e := range logged.AllEntries() {
					got = append(got, e.Message)
				}
				if !strings.Contains(strings.Join(got, "\n"), tt.logged) {
					t.Errorf("%s logged %q, want %q", what, got, tt.logged)
				}
				logged.Reset()
			}
			_, err := d.Start(t.Context(), spec, nil)
			check("Start", err)
			f.forget()
			check("Prepare", d.Prepare(t.Context(), spec, nil))
		})
	}
}

// TestImageWithoutContent has an image of which the engine knows the name and no platform.
func TestImageWithoutContent(t *testing.T) {
	f := newFake(t)
	f.handle("POST /containers/create",
		http.StatusNotFound, `{"message":"image with reference ghcr.io/a/b:v1 was found but does not provide any platform"}`)
	f.handle("POST /images/create", http.StatusOK, `{"error":"manifest unknown"}`)
	if _, err := f.driver(t).Start(t.Context(), f.spec(), nil); err == nil || !strings.HasSuffix(err.Error(), "manifest unknown") {
		t.Errorf("Start: %v, want that it cannot be pulled", err)
	}
}

// TestNoImageForThePlatform has a registry with an image for other platforms only.
func TestNoImageForThePlatform(t *testing.T) {
	for _, said := range []string{
		"no matching manifest for linux/arm64/v8 in the manifest list entries", "no match for platform in manifest: not found",
		"manifest unknown",
	} {
		f := newFake(t)
		f.handle("POST /containers/create", http.StatusNotFound, `{"message":"No such image: ghcr.io/a/b:v1"}`)
		f.handle("POST /images/create", http.StatusOK, `{"error":"`+said+`"}`)
		_, err := f.driver(t).Start(t.Context(), f.spec(), nil)
		if got, want := errors.Is(err, runtime.ErrNoPlatform), said != "manifest unknown"; got != want ||
			!strings.Contains(err.Error(), said) {
			t.Errorf("%s: got %v, which says that there is none for the platform: %v, want %v", said, err, got, want)
		}
	}
}
