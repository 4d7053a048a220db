package api_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func TestNameInProject(t *testing.T) {
	for _, tt := range []struct{ job, project, want string }{
		{"shop-db", "shop", "db"},
		{"db", "shop", "db"},
		{"shop-db", "", "shop-db"},
		{"default-db", "", "db"},
		{"default-db", "default", "db"},
		{"shop--db", "shop", "shop--db"},
		{"shopdb", "shop", "shopdb"},
	} {
		job := webJob()
		job.Name, job.Labels = tt.job, map[string]string{api.LabelProject: tt.project}
		if got := job.NameInProject(); got != tt.want {
			t.Errorf("%s is called %q in the project %q, want %q", tt.job, got, tt.project, tt.want)
		}
	}
}

func TestFindService(t *testing.T) {
	all := []api.NamedService{{Name: "api", Job: "api"}, {Name: "db", Project: "blog", Job: "blog-db"}, {Name: "web", Project: "blog",
		Job: "web"}, {Name: "db", Project: "shop", Job: "shop-db"}, {Name: "web", Project: "shop", Job: "shop-web"}}
	for name, want := range map[string]string{"api": "api", "api.default": "api", "db.shop": "shop-db", "blog-db": "blog-db",
		"web": "web", "web.shop": "shop-web"} {
		if got, err := api.FindService(all, name); got.Job != want || err != nil {
			t.Errorf("%s is the job %q, %v, want %s", name, got.Job, err, want)
		}
	}
	for name, want := range map[string]struct {
		code api.Code
		hint string
	}{
		"db":       {api.AmbiguousName, "use one of db.blog, db.shop"},
		"db.other": {api.JobNotFound, "did you mean db.blog?"},
		"apis":     {api.JobNotFound, "did you mean api.default?"},
		"x":        {api.JobNotFound, "to list services, run: orch services"},
	} {
		var e *api.Error
		if _, err := api.FindService(all, name); !errors.As(err, &e) || e.Code != want.code || !strings.Contains(e.Hint, want.hint) {
			t.Errorf("%s: got %+v, want %s with the hint %q", name, e, want.code, want.hint)
		}
	}
}

func TestNeeds(t *testing.T) {
	for what, tt := range map[string]struct {
		job   api.Job
		needs []string
		want  string // "" if the job is valid
	}{
		"a process":     {procJob(), []string{"db", "shop-cache"}, ""},
		"a container":   {webJob(), []string{"db"}, "needs: only applies to the process driver"},
		"no name":       {procJob(), []string{"db", "db.shop"}, `needs/1: invalid service name "db.shop"`},
		"one variable":  {procJob(), []string{"my-db", "my_db"}, "needs/1: services my-db and my_db would both set the variable MY_DB_HOST"},
		"a digit first": {procJob(), []string{"2db"}, "needs/0: service 2db would set the variable 2DB_HOST"},
		"too many":      {procJob(), strings.Split(strings.Repeat("x ", 65), " ")[:65], "needs: must have at most 64"},
	} {
		tt.job.Needs = tt.needs
		if err := tt.job.Validate(); (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got %v, want %q", what, err, tt.want)
		}
	}
}

// A port that every node has is no part of a task, so changing it replaces none.
func TestIngressPortsReplaceNoTask(t *testing.T) {
	job := webJob()
	before := job.TemplateHash(0)
	job.Ports = []api.Port{{Target: 8080, Published: 80, Mode: api.PortIngress}}
	if err := job.Validate(); err != nil {
		t.Error(err)
	}
	if job.TemplateHash(0) != before {
		t.Error("a port with mode ingress changes the template of the tasks")
	}
}

func TestNetworks(t *testing.T) {
	job := func(project string, networks ...string) api.Job {
		j := api.NewJob()
		j.Name, j.Image = "a", "a"
		if project != "" {
			j.Labels[api.LabelProject] = project
		}
		j.SetNetworks(networks)
		return j
	}
	many := []string{} // as a proxy has them
	for i := range 40 {
		many = append(many, fmt.Sprintf("project%d_frontend", i))
	}
	again := job("shop", many...)
	again.SetNetworks([]string{"proxy"})
	for _, c := range []struct {
		job  api.Job
		want []string
	}{
		{job(""), []string{"default_default"}},
		{job("shop"), []string{"shop_default"}},
		{job("shop", "proxy"), []string{"proxy"}},
		{job("shop", "proxy", "shop_back"), []string{"proxy", "shop_back"}},
		{job("shop", many...), many},
		{again, []string{"proxy"}},
	} {
		if got := c.job.Networks(); !slices.Equal(got, c.want) || c.job.Validate() != nil {
			t.Errorf("the labels %v mean %q (%v), want %q", c.job.Labels, got, c.job.Validate(), c.want)
		}
	}
}
