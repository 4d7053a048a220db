package main

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func (f *fake) Secret(_ context.Context, name string) (api.Secret, error) {
	value, ok := f.secrets[name]
	if !ok {
		return api.Secret{}, api.Errorf(api.SecretNotFound, "no secret is named %s", name)
	}
	return api.Secret{Name: name, Version: "c1bd6cad3bef554c", Size: len(value), CreatedAt: base,
		UpdatedAt: base, Jobs: []string{"db"}}, nil
}

func (f *fake) Secrets(ctx context.Context) ([]api.Secret, error) {
	list := []api.Secret{}
	for _, name := range slices.Sorted(maps.Keys(f.secrets)) {
		s, _ := f.Secret(ctx, name) // it is there
		list = append(list, s)
	}
	return list, f.err
}

func (f *fake) SetSecret(_ context.Context, name string, value []byte) error {
	f.secrets[name] = string(value)
	return f.err
}

func (f *fake) RemoveSecret(ctx context.Context, name string) (api.Secret, error) {
	s, err := f.Secret(ctx, name)
	delete(f.secrets, name)
	return s, err
}

func TestSecretCommands(t *testing.T) {
	file := save(t, "port=5432")
	f := newCluster(nil)
	f.secrets = map[string]string{}
	for _, c := range []struct {
		line, stdin string
		code        int
		out, err    string // part of what it prints
	}{
		{"secret create pin", "hunter2\n", exit.Done, "pin\n", ""},
		{"secret create pin -", "hunter3\n", exit.Done, "pin\n", ""},
		{"secret create conf " + file, "", exit.Done, "conf\n", ""},
		{"secret create pin", "", exit.Usage, "", "the value is empty"},
		{"secret create a/b", "x", exit.Usage, "", "not the name of a secret"},
		{"secret create big", strings.Repeat("x", api.MaxSecretSize+1), exit.Usage, "", "more than 512000 bytes"},
		{"secret create pin " + file + ".no", "", exit.Usage, "", "no such file"},
		{"secret create", "x", exit.Usage, "", "orch secret create SECRET [FILE|-]"},
		{"login ghcr.io -u deploy --password-stdin", "s3cret\n", exit.Done, "", "all nodes pull from ghcr.io as deploy"},
		{"login https://index.docker.io/v1/ -u deploy --password-stdin", "s3cret", exit.Done, "", "docker.io"},
		{"login ghcr.io --password-stdin", "s3cret", exit.Usage, "", "-u USER"},
		{"login ghcr.io -u deploy", "s3cret", exit.Usage, "", "--password-stdin"},
		{"login a_b -u deploy --password-stdin", "s3cret", exit.Usage, "", "not the address of a registry"},
		{"secret ls", "", exit.Done, "login@ghcr.io", ""},
		{"logout ghcr.io", "", exit.Done, "", ""},
		{"logout ghcr.io", "", exit.NotFound, "", "the cluster has no login for ghcr.io"},
		{"secret rm pin nosuch", "", exit.NotFound, "pin\n", "cannot remove nosuch"},
	} {
		got := call(f, setup{stdin: c.stdin, args: strings.Fields(c.line)})
		if got.code != c.code || !strings.Contains(got.out, c.out) || !strings.Contains(got.err, c.err) {
			t.Errorf("%s: got %s, want exit %d, %q and %q", c.line, got.text(), c.code, c.out, c.err)
		}
		if all := got.text(); strings.Contains(all, "hunter") || strings.Contains(all, "s3cret") {
			t.Errorf("%s prints a secret: %s", c.line, all)
		}
	}
	want := map[string]string{"conf": "port=5432", "login@docker.io": `{"username":"deploy","password":"s3cret"}`}
	if !maps.Equal(f.secrets, want) {
		t.Errorf("the cluster has the secrets %q, want %q", f.secrets, want)
	}
}

// A project that is removed with its data takes along what orch deploy has stored for it.
func TestRemoveWithValues(t *testing.T) {
	f := exampleCluster()
	f.jobs[0].Labels = map[string]string{api.LabelProject: "shop"}
	f.jobs[0].Secrets = []api.SecretFile{{Secret: "shop_key"}, {Secret: "shared"}}
	f.secrets = map[string]string{"shop_key": "x", "shared": "y"}
	f.jobs[0].Volumes = []api.Volume{{Type: "volume", Source: "theirs", Target: "/theirs", External: true},
		{Type: "volume", Source: "own", Target: "/own"}}
	f.volumes = []api.VolumeCopy{{Name: "own", Jobs: []string{f.jobs[0].Name}}, {Name: "theirs", Jobs: []string{f.jobs[0].Name}}}
	got := call(f, setup{args: []string{"rm", "-d", "--volumes", f.jobs[0].Name}})
	if want := map[string]string{"shared": "y"}; got.code != exit.Done || !maps.Equal(f.secrets, want) {
		t.Errorf("got %s, and the secrets %q are left, want %q", got.text(), f.secrets, want)
	}
	if len(f.volumes) != 1 || f.volumes[0].Name != "theirs" || !strings.Contains(got.err, "theirs stays: it is external") {
		t.Errorf("got %s, and the volumes %+v are left, want only the external one", got.text(), f.volumes)
	}
}
