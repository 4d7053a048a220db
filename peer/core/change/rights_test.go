package change_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
)

// jobOf returns a job of a project.
func jobOf(project, name string) api.Job {
	j := api.NewJob()
	j.Name, j.Image, j.Labels = name, "x", map[string]string{api.LabelProject: project}
	return j
}

func TestDeployersKeepToTheirProjects(t *testing.T) {
	s := nodetest.New(t)
	blog := jobOf("blog", "blog-db")
	blog.Volumes, blog.Secrets = []api.Volume{{Type: "volume", Source: "posts", Target: "/data"}}, []api.SecretFile{{Secret: "shop_shared"}}
	shop := jobOf("shop", "shop-web")
	shop.Volumes, shop.Secrets = []api.Volume{{Type: "volume", Source: "old", Target: "/data"}}, []api.SecretFile{{Secret: "legacy"}}
	for _, j := range []api.Job{blog, shop, jobOf("", "lonely")} {
		nodetest.Create(t, s.Core, s.Replica, j, s.Now)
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
		next, err := s.Editor().Next(test.ch, s.Now)
		if got := api.CodeOf(err); got != test.want || err == nil && next == nil {
			t.Errorf("%s: %v, want %q", test.what, err, test.want)
		}
	}
}
