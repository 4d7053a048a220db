package docker_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
)

// helperScript is a credential helper. What it does depends on the registry that it reads.
const helperScript = `#!/bin/sh
[ "$1" = get ] || exit 9
read -r server
case "$server" in
known.io) echo '{"ServerURL":"known.io","Username":"helped","Secret":"s3cret"}';;
home.io) echo "{\"Username\":\"${HOME:+home}\",\"Secret\":\"s3cret\"}";;
token.io) echo '{"Username":"<token>","Secret":"t0ken"}';;
https://index.docker.io/v1/) echo '{"Username":"hub","Secret":"s3cret"}';;
broken.io) echo 'the keychain is locked'; exit 1;;
words.io) echo 's3cret';;
hung.io) (while [ -e "$0" ]; do sleep 1; done) 2>&-; exit 1;;
*) echo 'credentials not found in native keychain'; exit 1;;
esac
`

// TestStaleLoginOfTheNode has a registry that denies the node's own login, and accepts that of the cluster. The image stores report the
// denial in different words.
func TestStaleLoginOfTheNode(t *testing.T) {
	cli := dockertest.Client(t)
	r := rig{cli: cli, cluster: dockertest.Cluster(t, cli)}
	registry := newRegistry(t, r)
	registry.mu.Lock()
	registry.password = "current"
	registry.mu.Unlock()

	dir := t.TempDir()
	t.Setenv("DOCKER_CONFIG", dir)
	testkit.Write(t, filepath.Join(dir, "config.json"), fmt.Sprintf(`{"auths":{%q:{"username":"u","password":"stale"}}}`, registry.host))
	d := newDriver(t, docker.Config{Cluster: r.cluster, Node: node})
	spec := runtime.Spec{Image: registry.push("app:1"), Pull: "missing"}

	if err := d.Prepare(t.Context(), spec, nil); !errors.Is(err, runtime.ErrRefused) {
		t.Errorf("with only the stale login: got %v, want %v", err, runtime.ErrRefused)
	}

	d.UseLogins(func(string) (api.Login, bool) { return api.Login{Username: "u", Password: "current"}, true })
	if _, err := d.Digest(t.Context(), spec.Image); err != nil {
		t.Errorf("Digest with the login of the cluster: %v", err)
	}
	if err := d.Prepare(t.Context(), spec, nil); err != nil {
		t.Errorf("Prepare with the login of the cluster: %v", err)
	}
}

// TestPublicImageWithWrongLogin has a registry that gives tokens to strangers but rejects a wrong password, as Docker Hub and ghcr.io do.
func TestPublicImageWithWrongLogin(t *testing.T) {
	cli := dockertest.Client(t)
	r := rig{cli: cli, cluster: dockertest.Cluster(t, cli)}
	registry := newRegistry(t, r)
	registry.mu.Lock()
	registry.hasTokens = true
	registry.mu.Unlock()

	t.Setenv("DOCKER_CONFIG", t.TempDir())
	d := newDriver(t, docker.Config{Cluster: r.cluster, Node: node})
	d.UseLogins(func(string) (api.Login, bool) { return api.Login{Username: "u", Password: "typo"}, true })
	spec := runtime.Spec{Image: registry.push("app:1"), Pull: "missing"}

	if _, err := d.Digest(t.Context(), spec.Image); err != nil {
		t.Errorf("Digest: %v", err)
	}
	if err := d.Prepare(t.Context(), spec, nil); err != nil {
		t.Errorf("Prepare: %v", err)
	}

	fails := func(image string, kind error, words string) {
		t.Helper()
		err := d.Prepare(t.Context(), runtime.Spec{Image: image, Pull: "missing"}, nil)
		if !errors.Is(err, kind) || !says(err, "refused the cluster's login") || !says(err, words) {
			t.Errorf("%s: got %v, want %q with the refused login and %q", image, err, kind, words)
		}
	}
	fails(registry.push("private:1"), runtime.ErrRefused, "orch login "+registry.host)
	fails(registry.push("popular:1"), runtime.ErrPullLimit, "to raise the limit: orch login "+registry.host)
}

func TestCredentialHelpers(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("DOCKER_CONFIG", dir)
	t.Setenv("HOME", "") // as for services of systemd
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	if err := os.WriteFile(filepath.Join(dir, "docker-credential-test"), []byte(helperScript),
		0o700); err != nil { //nolint:gosec // it is a program
		t.Fatal(err)
	}
	f := newFake(t)
	f.handle("POST /containers/create", http.StatusNotFound, `{"message":"No such image"}`)
	given := f.refusesPulls(t)
	const (
		store = `"credsStore":"test"`
		auths = `"auths":{"known.io":{"auth":"ZmlsZTpwYXNz"},"none.io":{"auth":"ZmlsZTpwYXNz"},"empty.io":{}}` // file:pass
	)
	for _, tt := range []struct {
		config, image string
		user          string // or the token
		words         string // at the end of the error, when there are no credentials
	}{
		{store, "known.io/a", "helped", ""},
		{store, "token.io/a", "t0ken", ""},
		{store, "home.io/a", "home", ""},
		{store, "nginx", "hub", ""},
		{store, "none.io/a", "", ""},
		{store + "," + auths, "empty.io/a", "", ""},
		{auths, "known.io/a", "file", ""},
		{store + "," + auths, "known.io/a", "helped", ""},
		{`"credHelpers":{"known.io":"test"},` + auths, "known.io/a", "helped", ""},
		{`"credHelpers":{"none.io":"test"},` + auths, "none.io/a", "", ""},
		{`"credHelpers":{"other.io":"test"}`, "known.io/a", "", ""},
		{
			`"credHelpers":{"known.io":"none"},` + store, "known.io/a", "",
			`"docker-credential-none": executable file not found in $PATH)`,
		},
		{store, "broken.io/a", "", "(no credentials: the Docker credential store failed: the keychain is locked)"},
		{store, "words.io/a", "", "looking for beginning of value)"},
		{`"auths":{"known.io":{"auth":"czNjcmV0"}}`, "known.io/a", "", "are not user:password in base64)"}, // s3cret
	} {
		testkit.Write(t, filepath.Join(dir, "config.json"), "{"+tt.config+"}")
		spec := f.spec()
		spec.Image = tt.image
		_, err := f.driver(t).Start(t.Context(), spec, nil)
		if err == nil || !strings.HasSuffix(err.Error(), tt.words) || strings.Contains(err.Error(), "s3cret") ||
			tt.words == "" && strings.Contains(err.Error(), "credentials") {
			t.Errorf("%s by %s: got the error %v, want %q", tt.image, tt.config, err, tt.words)
		}
		if auth := <-given; auth.Username+auth.IdentityToken != tt.user || auth.Username == "helped" && auth.Password != "s3cret" {
			t.Errorf("%s by %s: the engine was given %q, want %q", tt.image, tt.config, auth.Username+auth.IdentityToken, tt.user)
		}
	}

	testkit.Write(t, filepath.Join(dir, "config.json"), "{"+store+"}")
	spec := f.spec()
	spec.Image = "hung.io/a"
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	begun := time.Now()
	if _, err := f.driver(t).Start(ctx, spec, nil); !errors.Is(err, context.DeadlineExceeded) || time.Since(begun) > 10*time.Second {
		t.Errorf("with a helper that hangs: %v after %s, want the end of the context", err, time.Since(begun))
	}
}
