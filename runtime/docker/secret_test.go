package docker_test

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
)

// TestSecrets starts tasks with secrets. Only the owner of a file can read it if its mode says so, and
// nothing else has the values.
func TestSecrets(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.OneSecretHelper()
	spec := r.spec("db", "cat", "/run/secrets/password", "cat", "/etc/db.conf", "sleep")
	spec.Options.User, spec.Options.ReadOnly = "7:7", true
	spec.Secrets = []runtime.SecretFile{
		{Path: "/run/secrets/password", Mode: 0o444, Value: []byte("hunter2")},
		{Path: "/etc/db.conf", UID: 7, Mode: 0o400, Value: []byte("port=5432")},
	}
	for run := range 2 { // the same container again, as after a crash
		c := r.start(t, spec)
		want := slices.Repeat([]string{"hunter2", "port=5432"}, run+1)
		if got := r.awaitTexts(t, c.ID, len(want)); !slices.Equal(got, want) {
			t.Errorf("the task reads %q, want %q", got, want)
		}
		in := r.inspect(t, c.ID)
		if b, err := json.Marshal(in); err != nil || strings.Contains(string(b), "hunter2") {
			t.Errorf("docker inspect shows the secret (%v): %s", err, b)
		}
		left, err := filepath.Glob(r.SecretsFolder() + "/*/*")
		if err != nil || len(left) > 0 {
			t.Errorf("the engine still has the files %q (%v)", left, err)
		}
		r.stop(t, c.ID)
	}

	spec.Labels.Epoch++
	spec.Secrets[1].UID = 8
	c := r.run(t, spec)
	if c.ExitCode != 2 {
		t.Errorf("a task that reads a file of another user exits with %d, want 2", c.ExitCode)
	}
	spec.Labels.Epoch++
	spec.Secrets[1].Path = "/proc/x" // the engine refuses that after it has the files
	if _, err := r.Start(t.Context(), spec, nil); err == nil || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("with a file in /proc: %v, want an error without the value", err)
	}
	if left, _ := filepath.Glob(r.SecretsFolder() + "/*/*"); len(left) > 0 {
		t.Errorf("after a start that has failed, the engine still has %q", left)
	}
}

// A node uses the cluster's login for a registry unless it has one of its own.
func TestLoginOfTheCluster(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("DOCKER_CONFIG", dir)
	f := newFake(t)
	given := f.refusesPulls(t)
	d := f.driver(t)
	spec := f.spec()
	spec.Pull = "always"
	var asked string
	d.UseLogins(func(registry string) (api.Login, bool) {
		asked = registry
		return api.Login{Username: "deploy", Password: "s3cret"}, true
	})
	for config, want := range map[string]string{
		`{}`:                                   "deploy",
		`{"credHelpers":{"ghcr.io":"nosuch"}}`: "deploy",
		`{"auths":{"ghcr.io":{"auth":"b3duOng="}}}`: "own",
	} {
		testkit.Write(t, filepath.Join(dir, "config.json"), config)
		if _, err := d.Start(t.Context(), spec, nil); err == nil || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: %v, want the engine's error without the password", config, err)
		}
		if auth := <-given; auth.Username != want {
			t.Errorf("%s: the engine is given the login of %q, want %q", config, auth.Username, want)
		}
	}
	if asked != "ghcr.io" {
		t.Errorf("the cluster was asked for the login for %q, want ghcr.io", asked)
	}
}
