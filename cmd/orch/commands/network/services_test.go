package network_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// serving returns a cluster with three services, of which one has no task that answers.
func serving() *clitest.Fake {
	f := clitest.ExampleCluster()
	task := func(name, node string, ready bool) api.ServiceTask {
		return api.ServiceTask{Task: name, NodeName: node, Ready: ready, Ports: []int{80}}
	}
	f.ServiceList = []api.NamedService{
		{Name: "web", Job: "web", Ports: []int{}, Ingress: []api.Port{}, Tasks: []api.ServiceTask{task("web.0@1", "vps1", false)},
			Reason: "nobody answers: web.0@1 is paused"},
		{
			Name: "db", Project: "shop", Job: "shop-db", Ports: []int{5432, 9187}, UDPPorts: []int{514}, Ingress: []api.Port{},
			Tasks: []api.ServiceTask{task("shop-db.0@1", "vps1", true), task("shop-db.0@2", "home", false)},
		},
		{
			Name: "front", Project: "shop", Job: "front", Ports: []int{8080},
			Ingress: []api.Port{{Target: 8080, Published: 80, Protocol: "tcp", Mode: api.PortIngress}},
			Tasks:   []api.ServiceTask{task("front.0@1", "vps1", true), task("front.1@1", "home", true)},
		},
	}
	return f
}

func TestServices(t *testing.T) {
	for line, want := range map[string]string{
		"services":                        "services",
		"services db.shop":                "services-one",
		"services -f project=shop -o csv": "services-csv",
		"explain web":                     "explain-unanswered",
		"services -q":                     "web.default\ndb.shop\nfront.shop\n",
		"services -q -f project=default":  "web.default\n",
		"services front shop-db --format {{.Job}}:{{.Ports}}": "front:[8080]\nshop-db:[5432 9187]\n",
		"__completeNoDesc services d":                         "db.shop\n:4\n",
	} {
		got := clitest.Orch(serving(), strings.Fields(line)...)
		if !strings.Contains(want, "\n") {
			clitest.CheckGolden(t, want, got.Text())
		} else if got.Code != 0 || got.Out != want {
			t.Errorf("orch %s: got %s, want %q", line, got.Text(), want)
		}
	}
	clitest.Orch(serving(), "services", "dbs").Want(t, exit.NotFound, "did you mean db.shop?")
}

func TestFlagsForNamesAndPorts(t *testing.T) {
	all := func(published int) api.Port {
		return api.Port{Target: 8080, Published: published, Protocol: "tcp", Mode: api.PortIngress}
	}
	host := api.Port{Target: 81, Published: 81, Protocol: "tcp", Mode: "host"}
	for line, want := range map[string][]api.Port{
		"--ingress 80:8080 nginx":                        {all(80)},
		"-p mode=ingress,published=80,target=8080 nginx": {all(80)},
		"-p 81:81 --ingress 80:8080 nginx":               {host, all(80)},
		"-p published=81,target=81 nginx":                {host},
		"-p published=53,target=53,protocol=udp,mode=host,host_ip=::1 nginx": {{Target: 53, Published: 53,
			Protocol: "udp", Mode: "host", HostIP: "::1"}},
		"--driver process -p published=81,mode=host --needs db -- sleep":    {{Published: 81, Protocol: "tcp", Mode: "host"}},
		"--driver process -p 81 --needs db -l orch.project=x -- sleep":      {{Published: 81, Protocol: "tcp", Mode: "host"}},
		"-p mode=ingress,published=80,target=8080 --ingress 443:8080 nginx": {all(80), all(443)},
	} {
		f := clitest.NewCluster(nil)
		got := clitest.Orch(f, append([]string{"run", "-d", "--name", "web", "--project", "shop"}, strings.Fields(line)...)...)
		if got.Code != 0 || len(f.JobList) != 1 {
			t.Errorf("%s: got %s", line, got.Text())
			continue
		}
		job := f.JobList[0].Spec()
		sent, _ := json.Marshal(job.Ports)
		wanted, _ := json.Marshal(want)
		if string(sent) != string(wanted) || job.Project() != "shop" || (len(job.Needs) == 1) != strings.Contains(line, "--needs") {
			t.Errorf("%s: sent the ports %s, the project %q and the needs %q; want %s, shop", line, sent, job.Project(), job.Needs, wanted)
		}
	}
	for line, want := range map[string]string{
		"-p mode=ingress,published=80 nginx":                            "target is missing",
		"-p published=80,source=1 nginx":                                `"source": must be one of mode, published`,
		"-p mode=all,published=80,target=80 nginx":                      `invalid mode "all": must be host or ingress`,
		"-p mode=ingress,published=80,target=80,host_ip=10.0.0.1 nginx": "omit the address",
		"--ingress 10.0.0.1:80:80 nginx":                                "omit the address",
		"--ingress 80 nginx":                                            "expected HOST:TARGET",
		"--ingress 53:53/udp nginx":                                     "use host mode for udp",
		"--project Shop nginx":                                          `invalid --project "Shop"`,
		"--needs db nginx":                                              "containers already reach services by name",
	} {
		clitest.Orch(clitest.NewCluster(nil), append([]string{"run", "-d"}, strings.Fields(line)...)...).Want(t, exit.Usage, want)
	}
}

// An update changes only the ports, the project and the needs that its flags name.
func TestUpdateKeepsNamesAndPorts(t *testing.T) {
	f := clitest.ExampleCluster()
	f.JobList[1].Labels = map[string]string{api.LabelProject: "shop"}
	f.JobList[1].Ports = []api.Port{{Target: 8080, Published: 80, Protocol: "tcp", Mode: api.PortIngress}}
	if got := clitest.Orch(f, "update", "-d", "-e", "A=1", "web"); got.Code != 0 || f.JobList[1].Project() != "shop" || len(f.JobList[1].Ports) != 1 {
		t.Errorf("after a change of a variable: project %q, ports %v: %s", f.JobList[1].Project(), f.JobList[1].Ports, got.Text())
	}
	if got := clitest.Orch(f, "update", "-d", "--project", "", "web"); got.Code != 0 || f.JobList[1].Project() != "" {
		t.Errorf("--project with an empty name leaves the project %q: %s", f.JobList[1].Project(), got.Text())
	}
}
