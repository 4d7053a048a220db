package rights_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/rights"
)

type jobs = []*api.Job

// clusterOf returns a cluster with these jobs, the oldest first.
func clusterOf(all jobs) *rights.Cluster {
	c := &rights.Cluster{}
	for i, j := range all {
		c.Jobs = append(c.Jobs, rights.Job{Versions: jobs{j}, Created: int64(i), Runs: j.Replicas > 0})
	}
	return c
}

func stopped(j *api.Job) { j.Replicas = 0 }

func port(number int, mode string) func(*api.Job) {
	return func(j *api.Job) { j.Ports = []api.Port{{Published: number, Target: 80, Mode: mode}} }
}

func serves(name string) func(*api.Job) {
	return func(j *api.Job) { j.Domains = []api.Domain{{Name: name, HTTP: true}} }
}

type storeCases map[string]struct {
	stored jobs
	next   *api.Job
	want   string
}

func (cases storeCases) run(t *testing.T) {
	token := ci
	token.Domains = []string{"shop.lan"}
	for what, tt := range cases {
		want(t, what, clusterOf(tt.stored).CheckStore(token, *tt.next), tt.want)
	}
}

func TestNamesOfOtherProjects(t *testing.T) {
	db, joined := job("shop", "db"), job("shop", "db", on("shared"))
	pg, blogDB := job("infra", "pg", on("shared", "db")), job("blog", "db", on("shared"))
	client := job("wiki", "app", on("shared,front,shop_default"))
	wiki := job("wiki", "app", on("shared,front"))
	host := func(j *api.Job) { j.Hostname = "mail.lan" }
	mx, vpn := job("blog", "mx", on("shared"), host), job("shop", "", func(j *api.Job) { j.Name = "vpn" })
	eu := jobs{job("shop-eu", "db")}
	storeCases{
		"an alias":                         {jobs{db, pg, wiki}, joined, "belongs to job infra-pg"},
		"an alias, by a new job":           {jobs{pg}, joined, "belongs to job infra-pg"},
		"an alias on another network":      {jobs{pg, wiki}, job("shop", "db", on("front")), "from job infra-pg"},
		"a service":                        {jobs{db, blogDB, wiki}, joined, "takes the name db from job blog-db"},
		"a stopped service":                {jobs{db, job("blog", "db", on("shared"), stopped), wiki}, joined, "blog-db"},
		"a service, from its own network":  {jobs{job("shop", "x"), blogDB, client}, job("shop", "x", on("shop_default", "DB")), "blog-db"},
		"a host name":                      {jobs{joined, mx, wiki}, job("shop", "db", on("shared"), host), "blog-mx"},
		"a job of a longer project":        {eu, job("shop", "x", on("shop_default", "shop-eu-db")), "project shop-eu"},
		"a container of a longer project":  {eu, job("shop", "x", on("shop_default", "eu_db_1")), "project shop-eu"},
		"the tasks of a service":           {jobs{blogDB}, job("shop", "x", on("shared", "tasks.db")), "may belong"},
		"one task":                         {jobs{blogDB}, job("shop", "x", on("shared", "0.tasks.db")), "may belong"},
		"the tasks of a service shop":      {jobs{job("blog", "shop")}, job("shop", "tasks"), "tasks.shop"},
		"the job that a sidecar waits for": {jobs{job("blog", "x", lentBy("vpn"))}, vpn, "blog-x"},

		"a service tasks":            {jobs{blogDB}, job("shop", "tasks"), ""},
		"separate networks":          {jobs{pg, blogDB, wiki}, db, ""},
		"each project has its own":   {jobs{db, blogDB, job("blog", "app", on("shared"))}, joined, ""},
		"a new service":              {jobs{blogDB, wiki}, joined, ""},
		"a younger service":          {jobs{blogDB, db, job("news", "db", on("shared")), wiki}, joined, ""},
		"a client on both networks":  {jobs{pg, client}, db, ""},
		"a name that it already has": {jobs{joined, pg, wiki}, job("shop", "db", on("shared,front"), newImage), ""},
	}.run(t)
}

// A stopped job answers no client, so the next holder of its name is the one that clients reach.
func TestStoppedHolderDoesNotHideTheRunningOne(t *testing.T) {
	db, joined := job("shop", "db"), job("shop", "db", on("shared"))
	running, wiki := job("blog", "db", on("shared")), job("wiki", "app", on("shared"))
	older, olderStopped := job("news", "db", on("shared")), job("news", "db", on("shared"), stopped)
	storeCases{
		"the oldest holder is stopped": {jobs{olderStopped, db, running, wiki}, joined, "takes the name db from job blog-db"},
		"the oldest holder runs":       {jobs{older, db, running, wiki}, joined, ""},
	}.run(t)
}

func TestWhatAJobMayHaveAgain(t *testing.T) {
	db, joined := job("shop", "db"), job("shop", "db", on("shared"))
	pg, blogDB, wiki := job("infra", "pg", on("shared", "db")), job("blog", "db", on("shared")), job("wiki", "app", on("shared"))
	batch := job("shop", "db", on("shared"), func(j *api.Job) { j.Type = api.BatchJob })
	aliased, qualified := job("shop", "x", on("shared", "db")), job("shop", "x", on("shop_default", "eu-db"))
	ingress := port(80, api.PortIngress)
	web := job("shop", "web", ingress)
	for what, tt := range map[string]struct {
		stored     jobs
		past, next *api.Job
		want       string
	}{
		"a service name":            {jobs{db, blogDB, wiki}, joined, joined, ""},
		"a service name, recreated": {jobs{pg, wiki}, joined, joined, ""},
		"a qualified name":          {jobs{job("shop-eu", "db")}, qualified, qualified, ""},
		"the port of a stopped job": {jobs{job("blog", "web", ingress, stopped)}, web, web, ""},

		"a name from another network": {jobs{db, pg, wiki}, db, joined, "infra-pg"},
		"a name that is now an alias": {jobs{db, pg, wiki}, joined, joined, "infra-pg"},
		"the name of a batch job":     {jobs{db, blogDB, wiki}, batch, joined, "blog-db"},
		"an alias that is taken":      {jobs{pg}, aliased, aliased, "infra-pg"},
		"the port of a domain":        {jobs{job("blog", "web", serves("blog.lan"), stopped)}, web, web, "serves a domain"},
	} {
		c := clusterOf(tt.stored)
		c.History = jobs{tt.past}
		want(t, what, c.CheckStore(ci, *tt.next), tt.want)
	}
}

func TestPortsOfOtherProjects(t *testing.T) {
	blog := func(edits ...func(*api.Job)) jobs { return jobs{job("blog", "web", edits...)} }
	shop := func(edits ...func(*api.Job)) *api.Job { return job("shop", "web", edits...) }
	host, ingress, domain := port(80, "host"), port(80, api.PortIngress), serves("blog.lan")
	storeCases{
		"a domain":                     {blog(domain), shop(host), "blog-web already serves a domain"},
		"HTTPS of a domain":            {blog(domain), shop(port(443, "host")), "port 443"},
		"a stopped domain":             {blog(domain, stopped), shop(host), "serves a domain"},
		"a stopped domain, by ingress": {blog(domain, stopped), shop(ingress), "serves a domain"},
		"an ingress port":              {blog(ingress), shop(host), "ingress port 80"},
		"a stopped ingress port":       {blog(ingress, stopped), shop(ingress), "ingress port 80"},
		"a stopped host port":          {blog(host, stopped), shop(ingress), "host port 80"},
		"a host port, by a domain":     {blog(host), shop(serves("shop.lan")), "host port 80"},

		"two domains":                {blog(domain, stopped), shop(serves("shop.lan")), ""},
		"two host ports":             {blog(host), shop(host), ""},
		"UDP":                        {blog(domain), shop(host, func(j *api.Job) { j.Ports[0].Protocol = "udp" }), ""},
		"a port that it already has": {append(blog(domain), shop(host)), shop(host, newImage), ""},
	}.run(t)

	for what, tt := range (storeCases{
		"a domain":       {append(blog(domain, stopped), shop(host, stopped)), shop(host), "serves a domain"},
		"a stopped port": {append(blog(ingress, stopped), shop(ingress, stopped)), shop(ingress), ""},
		"an alias": {
			jobs{shop(on("shared"), stopped), job("blog", "x", on("shared", "web")), job("wiki", "app", on("shared"))}, shop(on("shared")), "",
		},
		"a service": {jobs{shop(on("shared"), stopped), blog(on("shared"))[0], job("wiki", "app", on("shared"))}, shop(on("shared")), ""},
	}) {
		want(t, "start against "+what, clusterOf(tt.stored).CheckStart(ci, tt.next), tt.want)
	}
}

func TestAnonymousVolumesOfProtectedJobs(t *testing.T) {
	from := func(list string) func(*api.Job) { return label(api.LabelVolumesFrom, list) }
	vpn, web := job("shop", "vpn", hostNetwork), job("shop", "web")
	writer := job("shop", "x", from("shop-vpn"))
	storeCases{
		"volumes_from":       {jobs{vpn}, writer, "writes to the anonymous volumes of shop-vpn"},
		"both modes":         {jobs{vpn}, job("shop", "x", from("shop-vpn:ro,shop-vpn")), "shop-vpn"},
		"pre_start":          {jobs{vpn}, job("shop", "x", label(api.LabelPreStartOf, "shop-vpn")), "shop-vpn"},
		"through its writer": {jobs{vpn, writer}, job("shop", "y", from("shop-x")), "shop-vpn"},
		"what it mounts":     {jobs{web, job("shop", "vpn", hostNetwork, from("shop-web:ro"))}, job("shop", "web", newImage), "shop-vpn mounts"},

		"read-only":       {jobs{vpn}, job("shop", "x", from("shop-vpn:ro")), ""},
		"an ordinary job": {jobs{vpn, web}, job("shop", "x", from("shop-web")), ""},
		"unchanged":       {jobs{vpn, writer}, writer, ""},
	}.run(t)
	want(t, "an unknown version", example().CheckStore(ci, *job("shop", "x", from("shop-vague"))), "older version")
}

func TestApartGroupOfAProtectedJob(t *testing.T) {
	apart := func(j *api.Job) { j.Apart = "edge" }
	vpn, web, member := job("shop", "vpn", hostNetwork, apart), job("shop", "web"), job("shop", "web", apart)
	storeCases{
		"a job that joins": {jobs{vpn, web}, member, "could move that job"},
		"a member":         {jobs{vpn, member}, job("shop", "web", apart, newImage), ""},
		"a new job":        {jobs{vpn}, member, ""},
		"another project":  {jobs{job("blog", "vpn", hostNetwork, apart), web}, member, ""},
	}.run(t)
}
