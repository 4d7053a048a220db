package docker_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
)

// Two IDs or digests of images, for engines that tests fake.
const (
	one = "sha256:1111111111111111111111111111111111111111111111111111111111111111"
	two = "sha256:2222222222222222222222222222222222222222222222222222222222222222"
)

// TestDigest has a tag that moves from one image to another.
func TestDigest(t *testing.T) {
	cli := dockertest.Client(t)
	r := rig{cli: cli, cluster: dockertest.Cluster(t, cli)}
	registry := newRegistry(t, r)
	d := newDriver(t, docker.Config{Cluster: r.cluster, Node: node, Pulled: filepath.Join(t.TempDir(), "images.json")})
	digest := func(image string) string {
		t.Helper()
		got, err := d.Digest(t.Context(), image)
		testkit.Must(t, err)
		return got
	}
	prepare := func(image string) error {
		return d.Prepare(t.Context(), runtime.Spec{Image: image, Pull: "missing"}, nil)
	}

	app := registry.push("app:1")
	first := digest(app)
	registry.push("app:1")
	second := digest(app)
	if !strings.HasPrefix(first, "sha256:") || first == second {
		t.Fatalf("the digests are %q and %q, want two", first, second)
	}
	for _, one := range []string{first, second} {
		if pinned := app + "@" + one; d.HasImage(pinned) {
			t.Errorf("HasImage(%s) is true before the pull", pinned)
		} else if err := prepare(pinned); err != nil {
			t.Errorf("Prepare: %v", err)
		} else {
			awaitImage(t, d, pinned, true)
		}
	}

	// An engine that has pulled the tag has the digest too, also after the tag has moved.
	two := registry.push("two:1")
	testkit.Must(t, prepare(two))
	pinned := two + "@" + digest(two)
	registry.push("two:1")
	testkit.Must(t, d.Prepare(t.Context(), runtime.Spec{Image: two, Pull: "always"}, nil))
	registry.close()
	if err := prepare(pinned); err != nil {
		t.Errorf("the registry is down, and the image is here: Prepare: %v", err)
	}
	awaitImage(t, d, pinned, true)
	found, err := d.FindImage(t.Context(), pinned)
	testkit.Must(t, err)
	c, err := cli.ContainerCreate(t.Context(), &container.Config{
		Image: found.ID, Labels: map[string]string{"orch.cluster": r.cluster},
	}, nil, nil, nil, "")
	if err != nil {
		t.Fatalf("the engine cannot use %s: %v", pinned, err)
	}
	testkit.Must(t, cli.ContainerRemove(t.Context(), c.ID, container.RemoveOptions{RemoveVolumes: true}))
	tidy(t, d, pinned)
	if got := r.imagesOf(t, registry.host); len(got) != 1 {
		t.Errorf("there are %q, want only the one that a job needs", got)
	}
	awaitImage(t, d, pinned, true)
	if got, err := d.Digest(t.Context(), two); err == nil {
		t.Errorf("the registry is down: Digest = %q, want an error", got)
	}
}

// TestDigestOfAnImageMadeHere has an engine with an image of the name, and a registry too.
func TestDigestOfAnImageMadeHere(t *testing.T) {
	const digest = "sha256:0000000000000000000000000000000000000000000000000000000000000001"
	for digests, want := range map[string]string{
		`[]`: "", `["other/b@` + digest + `"]`: "", `["127.0.0.1:1/a/b@` + digest + `"]`: two,
	} {
		f := newFake(t)
		f.handle("GET /images/127.0.0.1:1/a/b:v1/json", http.StatusOK, fmt.Sprintf(`{"Id":%q,"RepoDigests":%s}`, one, digests))
		f.handle("GET /distribution/127.0.0.1:1/a/b:v1/json", http.StatusOK, fmt.Sprintf(`{"Descriptor":{"digest":%q}}`, two))
		if got, err := f.driver(t).Digest(t.Context(), "127.0.0.1:1/a/b:v1"); err != nil || got != want {
			t.Errorf("the image has the digests %s: Digest = %q, %v, want %q", digests, got, err, want)
		}
	}
}

// TestImageOfContainerd has engines that give each image a digest, whether or not it came from a registry.
func TestImageOfContainerd(t *testing.T) {
	const name = "127.0.0.1:1/a/b"
	const unknown = "an error"
	for _, tt := range []struct {
		what, version, identity string
		registry                int    // its status for this very image
		pushed                  bool   // with orch image push
		want                    string // the digest
	}{
		{"pulled", "1.53", `{"Pull":[{"Repository":"127.0.0.1:1/a/b"}]}`, http.StatusNotFound, false, two},
		{"pulled, recorded without the port", "1.53", `{"Pull":[{"Repository":"127.0.0.1/a/b"}]}`, http.StatusNotFound, false, two},
		{"pulled under another name", "1.53", `{"Pull":[{"Repository":"127.0.0.1/a/c"}]}`, http.StatusOK, false, ""},
		{"built", "1.53", `{"Build":[{"Ref":"x"}]}`, http.StatusOK, false, ""},
		{"imported", "1.54", `null`, http.StatusOK, false, ""},
		{"pulled, with an older engine", "1.52", `null`, http.StatusOK, false, two},
		{"built, with an older engine", "1.51", `null`, http.StatusNotFound, false, ""},
		{"no answer", "1.51", `null`, http.StatusInternalServerError, false, unknown},
		{"no answer about a pushed image", "1.51", `null`, http.StatusInternalServerError, true, one},
	} {
		f := newFake(t)
		f.version = tt.version
		f.handle("GET /images/{name...}",
			http.StatusOK, fmt.Sprintf(`{"Id":%q,"RepoDigests":[%q],"Identity":%s}`, one, name+"@"+one, tt.identity))
		f.handle("POST /images/"+one+"/tag", http.StatusCreated, "")
		f.handle("GET /distribution/"+name+":v1/json", http.StatusOK, fmt.Sprintf(`{"Descriptor":{"digest":%q}}`, two))
		f.handle("GET /distribution/"+name+"@"+one+"/json", tt.registry, `{"message":"not here"}`)
		d := f.driver(t)

		found, err := d.FindImage(t.Context(), name+":v1")
		testkit.Must(t, err)
		if slices.ContainsFunc(f.seen, func(call string) bool { return strings.Contains(call, "/distribution/") }) {
			t.Errorf("%s: FindImage has asked the registry", tt.what)
		}
		if tt.pushed {
			testkit.Must(t, d.NameImage(t.Context(), found, name+":v1"))
		}

		got, err := d.Digest(t.Context(), name+":v1")
		if err != nil {
			got = unknown
		}
		if got != tt.want {
			t.Errorf("%s: Digest = %q, %v, want %q", tt.what, got, err, tt.want)
		}
		if found, err := d.FindImage(t.Context(), name+":v1"); err != nil || len(found.Digests) > 0 != (tt.want == two) {
			t.Errorf("%s: FindImage = %+v, %v, want a digest: %v", tt.what, found, err, tt.want == two)
		}
	}
}

// TestDigestFallsBackToTheEngine has a registry that treats the agent and the engine differently.
func TestDigestFallsBackToTheEngine(t *testing.T) {
	const hangs = 0
	for name, tt := range map[string]struct {
		agent, engine int    // the status that each gets
		want          string // "" for an error
	}{
		"downloads are limited":             {http.StatusOK, http.StatusTooManyRequests, one},
		"only the engine has a proxy":       {hangs, http.StatusOK, two},
		"only the engine has a certificate": {http.StatusForbidden, http.StatusOK, two},
		"no such tag behind a proxy":        {hangs, http.StatusNotFound, ""},
		"everything is limited":             {http.StatusTooManyRequests, http.StatusTooManyRequests, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			mute := httptest.NewUnstartedServer(nil) // never completes a TLS handshake
			defer mute.Close()
			registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if tt.agent == hangs {
					http.Redirect(w, r, "https://"+mute.Listener.Addr().String(), http.StatusTemporaryRedirect)
					return
				}
				w.Header().Set("Docker-Content-Digest", one)
				w.WriteHeader(tt.agent)
			}))
			defer registry.Close()

			f := newFake(t)
			f.handle("GET /distribution/{name...}", tt.engine, fmt.Sprintf(`{"Descriptor":{"digest":%q},"message":"no"}`, two))
			got, err := f.driver(t).Digest(t.Context(), registry.Listener.Addr().String()+"/app:1")
			if got != tt.want || (err != nil) != (tt.want == "") {
				t.Errorf("got %q, %v, want %q", got, err, tt.want)
			}
		})
	}
}
