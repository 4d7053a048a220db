package core_test

import (
	"crypto/sha256"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/status"
)

func TestTokens(t *testing.T) {
	s := newSafe(t)
	hash := sha256.Sum256([]byte("a"))
	add := func(name string, expires time.Duration, hash [32]byte) error {
		r, err := s.Editor().CreateToken(api.TokenRequest{Name: name, Role: api.ReadRole, Expires: api.Duration(expires)}, hash, s.now)
		s.take(r)
		return err
	}
	if err := add("ci", time.Hour, hash); err != nil {
		t.Fatal(err)
	}
	if got, ok := s.TokenOf(hash, s.now); !ok || got.Name != "ci" || got.Role != api.ReadRole {
		t.Errorf("the new token is %+v, %v; want ci, which may read", got, ok)
	}
	if _, ok := s.TokenOf(sha256.Sum256([]byte("b")), s.now); ok {
		t.Error("another value is taken for a token")
	}
	if got := api.CodeOf(add("ci", 0, hash)); got != api.TokenExists {
		t.Errorf("a second token of that name: %q, want %q", got, api.TokenExists)
	}

	s.now = s.now.Add(time.Hour)
	if _, ok := s.TokenOf(hash, s.now); ok {
		t.Error("the token works although it has expired")
	}
	if all := status.Tokens(s.World(s.now)); len(all) != 1 || !all[0].Expired {
		t.Errorf("the tokens are %+v, want ci, which has expired", all)
	}
	next := sha256.Sum256([]byte("c"))
	if err := add("ci", 0, next); err != nil {
		t.Errorf("an expired token cannot be replaced: %v", err)
	}
	if _, ok := s.TokenOf(next, s.now.AddDate(10, 0, 0)); !ok {
		t.Error("a token without a term does not work for ever")
	}

	r, err := s.Editor().RemoveToken("ci", s.now)
	if err != nil {
		t.Fatal(err)
	}
	s.take(r)
	if _, ok := s.TokenOf(next, s.now); ok || len(status.Tokens(s.World(s.now))) != 0 {
		t.Error("the token is still there after its removal")
	}
	if _, err := s.Editor().RemoveToken("ci", s.now); api.CodeOf(err) != api.TokenNotFound {
		t.Errorf("a second removal: %v, want %s", err, api.TokenNotFound)
	}
}

// A record that this release cannot read makes the token useless: the version before may allow more than the present one.
func TestUnreadableToken(t *testing.T) {
	s := newSafe(t)
	hash := sha256.Sum256([]byte("a"))
	r, err := s.Editor().CreateToken(api.TokenRequest{Name: "ci", Role: api.AdminRole}, hash, s.now)
	if err != nil {
		t.Fatal(err)
	}
	s.take(r)
	later := *r
	later.Stamp.Minor++
	later.Value = []byte(`{"role":["of a later release"]}`)
	s.take(&later)
	if _, ok := s.TokenOf(hash, s.now); ok {
		t.Error("the token works by its earlier record")
	}
}

// job returns a job of a project.
func jobOf(project, name string) api.Job {
	j := api.NewJob()
	j.Name, j.Image, j.Labels = name, "x", map[string]string{api.LabelProject: project}
	return j
}

func TestDeployersKeepToTheirProjects(t *testing.T) {
	s := newSafe(t)
	blog := jobOf("blog", "blog-db")
	blog.Volumes, blog.Secrets = []api.Volume{{Type: "volume", Source: "posts", Target: "/data"}}, []api.SecretFile{{Secret: "shop_shared"}}
	shop := jobOf("shop", "shop-web")
	shop.Volumes, shop.Secrets = []api.Volume{{Type: "volume", Source: "old", Target: "/data"}}, []api.SecretFile{{Secret: "legacy"}}
	for _, j := range []api.Job{blog, shop, jobOf("", "lonely")} {
		create(t, s.Core, s.table, j, s.now)
	}
	with := func(change func(*api.Job)) api.Job {
		j := jobOf("shop", "shop-new")
		change(&j)
		return j
	}
	mount := func(v api.Volume) func(*api.Job) {
		return func(j *api.Job) { v.Target = "/x"; j.Volumes = []api.Volume{v} }
	}
	secret := func(name string) func(*api.Job) {
		return func(j *api.Job) { j.Secrets = []api.SecretFile{{Secret: name}} }
	}
	ci := api.Token{Name: "ci", Role: api.DeployRole, Projects: []string{"shop"}}
	mounts := ci
	mounts.Allow = []string{api.AllowHostMounts}
	var o api.WriteOptions
	for _, test := range []struct {
		what string
		who  api.Token
		ch   change.Change
		want api.Code // "" if it is allowed
	}{
		{"a job of the project", ci, change.Create(with(func(*api.Job) {}), o), ""},
		{"a job of another project", ci, change.Create(jobOf("blog", "x"), o), api.Forbidden},
		{"a job without a project", ci, change.Create(jobOf("", "x"), o), api.Forbidden},
		{"a job that reads", api.Token{Role: api.ReadRole}, change.Create(jobOf("shop", "x"), o), api.Forbidden},
		{"a name that the other project would use", ci, change.Create(jobOf("shop", "blog-web"), o), api.Forbidden},
		{"the name of a job of the other project", ci, change.Replace(jobOf("shop", "blog-db"), o), api.Forbidden},
		{"the same, as a new job", ci, change.Create(jobOf("shop", "blog-db"), o), api.Forbidden},
		{"a job that goes to another project", ci, change.Replace(jobOf("blog", "shop-web"), o), api.Forbidden},
		{"stop its job", ci, change.Stop("shop-web", o), ""},
		{"stop another job", ci, change.Stop("blog-db", o), api.Forbidden},
		{"remove another job", ci, change.Remove("lonely", o), api.Forbidden},

		{"a volume of the project", ci, change.Create(with(mount(api.Volume{Type: "volume", Source: "shop_data"})), o), ""},
		{"a volume that the project uses", ci, change.Create(with(mount(api.Volume{Type: "volume", Source: "old"})), o), ""},
		{"a volume of another project", ci, change.Create(with(mount(api.Volume{Type: "volume", Source: "posts"})), o), api.Forbidden},
		{"a volume of nobody", ci, change.Create(with(mount(api.Volume{Type: "volume", Source: "data"})), o), api.Forbidden},
		{"a directory of the node", ci, change.Create(with(mount(api.Volume{Type: "bind", Source: "/etc"})), o), api.Forbidden},
		{"a directory that the token allows", mounts, change.Create(with(mount(api.Volume{Type: "bind", Source: "/etc"})), o), ""},
		{"the socket of the engine", mounts,
			change.Create(with(mount(api.Volume{Type: "bind", Source: "/run/docker.sock"})), o), api.Forbidden},
		{"the network of the node", ci, change.Create(with(func(j *api.Job) { j.HostNamespaces = []string{"network"} }), o), api.Forbidden},
		{"the network of another job", ci, change.Create(with(func(j *api.Job) { j.NetworkMode = "job:blog-db" }), o), api.Forbidden},
		{"the network of one that may come", ci,
			change.Create(with(func(j *api.Job) { j.NetworkMode = "job:blog-vpn" }), o), api.Forbidden},
		{"the network of its job", ci, change.Create(with(func(j *api.Job) { j.NetworkMode = "job:shop-web" }), o), ""},
		{"a plain process", ci,
			change.Create(with(func(j *api.Job) { j.Driver, j.Image, j.Command = "process", "", []string{"sh"} }), o), api.Forbidden},

		{"a secret of the project", ci, change.Create(with(secret("shop_key")), o), ""},
		{"a secret that the project uses", ci, change.Create(with(secret("legacy")), o), ""},
		{"a secret of another project", ci, change.Create(with(secret("shop_shared")), o), api.Forbidden},
		{"a secret of nobody", ci, change.Create(with(secret("key")), o), api.Forbidden},
	} {
		test.ch.By = &test.who
		next, err := s.Editor().Next(test.ch, s.now)
		if got := api.CodeOf(err); got != test.want || err == nil && next == nil {
			t.Errorf("%s: %v, want %q", test.what, err, test.want)
		}
	}
}

func TestHistoryNamesTheToken(t *testing.T) {
	s := newSafe(t)
	create(t, s.Core, s.table, jobOf("shop", "shop-web"), s.now)
	for replicas, token := range []string{"ci", "", "boss", "ci"} {
		ch := change.Scale("shop-web", replicas+2, api.WriteOptions{Key: string(rune('a' + replicas))})
		ch.By = &api.Token{Name: token, Role: api.AdminRole}
		put(t, s.Core, s.table, ch, s.now)
	}
	var got []string
	for _, g := range status.History(s.World(s.now), s.Job("shop-web")) {
		got = append(got, g.Token)
	}
	if want := []string{"ci", "boss", "", "ci", ""}; !slices.Equal(got, want) {
		t.Errorf("the tokens of the generations are %q, want %q", got, want)
	}
	if keys := len(s.Job("shop-web").Keys); keys != 5 {
		t.Errorf("the record has %d entries, want one for each of the 4 keys, and one for the token", keys)
	}
}
