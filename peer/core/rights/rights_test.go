package rights_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/rights"
)

var (
	ci   = api.Token{Name: "ci", Role: api.DeployRole, Projects: []string{"shop"}}
	bind = map[string]string{"type": "none", "o": "bind", "device": "/etc"}
)

func job(project, service string, edits ...func(*api.Job)) *api.Job {
	j := api.NewJob()
	j.Name, j.Image, j.Labels[api.LabelProject] = project+"-"+service, "x", project
	for _, edit := range edits {
		edit(&j)
	}
	return &j
}

func mount(v api.Volume) func(*api.Job) {
	return func(j *api.Job) { v.Target = "/" + v.Source; j.Volumes = append(j.Volumes, v) }
}

func volume(name string) func(*api.Job) { return mount(api.Volume{Type: "volume", Source: name}) }

func readOnly(name string) func(*api.Job) {
	return mount(api.Volume{Type: "volume", Source: name, ReadOnly: true})
}

func secret(name string) func(*api.Job) {
	return func(j *api.Job) { j.Secrets = append(j.Secrets, api.SecretFile{Secret: name}) }
}

func lentBy(name string) func(*api.Job) { return func(j *api.Job) { j.NetworkMode = "job:" + name } }

func on(network string, aliases ...string) func(*api.Job) {
	return func(j *api.Job) { j.SetNetworks([]string{network}); j.Aliases = aliases }
}

func hostMount(j *api.Job)   { mount(api.Volume{Type: "bind", Source: "/srv"})(j) }
func hostNetwork(j *api.Job) { j.HostNamespaces = []string{"network"} }
func newImage(j *api.Job)    { j.Image = "y" }

var cron = []func(*api.Job){hostMount, secret("shop_script"), readOnly("shop_scripts")}

// example returns a cluster whose jobs an admin has made.
func example() *rights.Cluster {
	c := &rights.Cluster{
		OwnPorts: []int{7070}, Projects: []string{"shop_us"},
		Secrets: map[string]string{"shop_eu_key": "shop_eu", "shop_db_key": "shop"},
	}
	c.Volumes = map[string]rights.Volume{
		"shop_old": {Foreign: true}, "shop_adopted": {Foreign: true},
		"shop_etc":     {Definitions: []api.Volume{{Type: "volume", Driver: "local", Options: bind}}},
		"shop_eu_data": {Project: "shop_eu"}, "shop_db_data": {Project: "shop"}, "shop_part7": {Project: "other"},
		"shop-eu_data": {}, "shop-web_tmp": {Project: "shop"},
	}
	for _, j := range []*api.Job{
		job("shop", "cron", cron...),
		job("shop", "writer", volume("shop_scripts"), volume("shop_inbox")),
		job("shop", "vpn", hostNetwork),
		job("shop", "db", volume("shop_adopted"), readOnly("ledger_data"), on("proxy", "db.example.org")),
		job("shop", "etc", readOnly("shop_etc")),
		job("shop", "lender"),
		job("shop", "guest", lentBy("shop-lender"), hostMount),
		job("ledger", "api", volume("ledger_data"), func(j *api.Job) { j.Ports = []api.Port{{Published: 443, Target: 443}} }),
	} {
		c.Jobs = append(c.Jobs, rights.Job{Versions: []*api.Job{j}, Runs: true})
	}
	c.Jobs = append(c.Jobs,
		rights.Job{Versions: []*api.Job{job("shop", "tamed"), job("shop", "tamed", hostNetwork)}},
		rights.Job{Versions: []*api.Job{job("shop", "vague")}, HasUnknownVersion: true},
		rights.Job{Versions: []*api.Job{job("shop", "ending", hostMount, volume("shop_left"))}, Gone: true})
	return c
}

// want checks that err is a refusal with that text, or nil if the text is "".
func want(t *testing.T, what string, err error, text string) {
	t.Helper()
	if text == "" && err != nil || text != "" && (api.CodeOf(err) != api.Forbidden || !strings.Contains(err.Error(), text)) {
		t.Errorf("%s: got %v, want the refusal %q", what, err, text)
	}
}

func TestMayStore(t *testing.T) {
	for what, tt := range map[string]struct {
		job  *api.Job
		want string
	}{
		"an admin's job as it is": {job("shop", "cron", cron...), ""},
		"more tasks of it":        {job("shop", "cron", append(cron, func(j *api.Job) { j.Replicas = 3 })...), ""},
		"it on another node": {
			job("shop", "cron", append(cron, func(j *api.Job) { j.Constraints = []string{"node.hostname==n2"} })...),
			"cannot change job shop-cron",
		},
		"a harmless job in its place":    {job("shop", "cron"), "cannot change job shop-cron"},
		"a job whose old task has more":  {job("shop", "tamed", newImage), "requires host-namespaces"},
		"the network of a job with more": {job("shop", "new", lentBy("shop-vpn")), "shares its network with shop-vpn"},
		"that of an old task with more":  {job("shop", "new", lentBy("shop-tamed")), "requires host-namespaces"},
		"that of an unknown task":        {job("shop", "new", lentBy("shop-vague")), "older version"},
		"the lender of a job with more":  {job("shop", "lender", newImage), "shares its network with shop-guest"},

		"write what a job with more reads": {
			job("shop", "new", volume("shop_scripts")), "writes to volume shop_scripts, which shop-cron mounts",
		},
		"read it":                         {job("shop", "new", readOnly("shop_scripts"), secret("shop_script")), ""},
		"write to its writer":             {job("shop", "new", volume("shop_inbox")), "job shop-writer writes to volume shop_scripts"},
		"write to a task that ends":       {job("shop", "new", volume("shop_left")), "shop-ending"},
		"a volume that orch did not make": {job("shop", "new", volume("shop_old")), "was created outside orch"},
		"one that the project uses":       {job("shop", "new", volume("shop_adopted")), ""},
		"one that shows the node":         {job("shop", "new", readOnly("shop_etc")), "exposes host files"},
		"read what the project reads":     {job("shop", "new", readOnly("ledger_data")), ""},
		"write what the project reads":    {job("shop", "new", volume("ledger_data")), "job ledger-api uses volume ledger_data"},
		"a volume that notes another":     {job("shop", "new", volume("shop_eu_data")), "belongs to project shop_eu"},
		"a new one of a longer project":   {job("shop", "new", volume("shop_us_data")), "belongs to project shop_us"},
		"one that notes the project":      {job("shop", "new", volume("shop_db_data"), secret("shop_db_key")), ""},
		"a foreign one by its slot":       {job("shop", "new", volume("shop_part{{.Task.Slot}}")), "shop_part7 belongs to project other"},
		"unnamed volumes":                 {job("shop", "web", volume("shop-web_tmp"), volume("shop-web_var_cache")), ""},
		"one that only looks so":          {job("shop", "eu", volume("shop-eu_data")), "does not belong"},
		"a secret that notes another":     {job("shop", "new", secret("shop_eu_key")), "belongs to project shop_eu"},

		"join a network":               {job("shop", "api", on("ledger_default", "shop-api-1", "api.shop", "storefront")), ""},
		"any alias on its own":         {job("shop", "new", on("shop_back", "example.org", "api")), ""},
		"a service of another project": {job("shop", "new", on("ledger_default", "API.ledger")), "cannot use the name api.ledger"},
		"its short name":               {job("shop", "new", on("ledger_default", "api")), "belongs to job ledger-api"},
		"the name of its container":    {job("shop", "new", on("proxy", "ledger_api_1")), "belongs to project ledger"},
		"its job as a service":         {job("shop", "ledger-api", on("proxy")), "belongs to project ledger"},
		"a public name":                {job("shop", "new", on("proxy", "example.org")), "internet host"},
		"an alias that an admin gave":  {job("shop", "db", newImage, on("proxy", "db.example.org")), ""},
		"it on another network":        {job("shop", "db", on("ledger_default", "db.example.org")), "internet host"},
	} {
		want(t, what, example().CheckStore(ci, *tt.job), tt.want)
	}
}

func TestMaySetSecret(t *testing.T) {
	for name, text := range map[string]string{"shop_new": "", "shop_db_key": "",
		"shop_script": "job shop-cron requires host-mounts", "shop_eu_key": "project shop_eu", "shop_us_key": "project shop_us"} {
		want(t, name, example().CheckSetSecret(ci, name), text)
	}
}

// What a token allows is no reason to refuse.
func TestAllowances(t *testing.T) {
	who, c := ci, example()
	who.Allow = []string{api.AllowHostMounts}
	want(t, "the secret", c.CheckSetSecret(who, "shop_script"), "")
	want(t, "the volumes", c.CheckStore(who, *job("shop", "new", volume("shop_scripts"), volume("shop_old"), volume("shop_etc"))), "")
	want(t, "the network", c.CheckStore(who, *job("shop", "new", lentBy("shop-vpn"))), "requires host-namespaces")
}
