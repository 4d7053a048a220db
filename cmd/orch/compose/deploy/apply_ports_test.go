package deploy_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// portsFile returns a Compose file with a service for each of NAME or NAME=PORT.
func portsFile(services ...string) string {
	text := "services:\n"
	for _, s := range services {
		name, port, some := strings.Cut(s, "=")
		text += fmt.Sprintf("  %s:\n    image: x\n", name)
		if some {
			text += fmt.Sprintf("    ports: [\"%s:80\"]\n", port)
		}
	}
	return text
}

// strictCluster is a [clitest.ObedientCluster] that fails the test if two jobs ever have the same port, or a write is stale.
func strictCluster(t *testing.T) *clitest.Fake {
	f := clitest.ObedientCluster("")
	put := f.OnPut
	f.OnPut = func(job api.Job, o api.WriteOptions) api.Written {
		f.Mu.Lock()
		for _, other := range f.JobList {
			if other.Name == job.Name && !o.Meets(other.ETag) {
				t.Errorf("%s is written with %+v, and has the ETag %s", job.Name, o, other.ETag)
			}
			for _, p := range job.Ports {
				if other.Name != job.Name && other.HasIngress(p.Published) && other.Status.State != api.JobStopped {
					t.Errorf("%s is written with port %d, which %s has", job.Name, p.Published, other.Name)
				}
			}
		}
		f.Mu.Unlock()
		return put(job, o)
	}
	return f
}

func TestDeployTakesNoPort(t *testing.T) {
	clitest.Shop(t, portsFile("wiki"))
	f := strictCluster(t)
	runDeploy(t, f).Want(t, exit.Done)
	testkit.Write(t, "edge.yaml", portsFile("proxy=443"))
	runDeploy(t, f, "-p", "edge", "edge.yaml").Want(t, exit.Done)
	testkit.Write(t, "compose.yaml", portsFile("cache", "wiki=443"))
	for _, args := range [][]string{{}, {"--dry-run"}, {"--prune"}} {
		runDeploy(t, f, args...).Want(t, exit.Refused, "nothing was changed",
			"ingress port 443: already in use by edge-proxy").WantCalls(t, "")
	}
	i, err := f.Find("edge-proxy")
	testkit.Must(t, err)
	f.JobList[i].Status = &api.Status{State: api.JobStopped}
	runDeploy(t, f).Want(t, exit.Done, "2 of 2 services changed")
}

func TestDeployPassesAPortOn(t *testing.T) {
	clitest.Shop(t, portsFile("a=80", "b=81"))
	f := strictCluster(t)
	runDeploy(t, f).Want(t, exit.Done)
	has := func(name string, port int) {
		t.Helper()
		if i, err := f.Find(name); err != nil || !f.JobList[i].HasIngress(port) {
			t.Errorf("%s does not have port %d: %v", name, port, err)
		}
	}
	testkit.Write(t, "compose.yaml", portsFile("a=81", "b=80"))
	runDeploy(t, f, "--dry-run").Want(t, exit.Done).WantCalls(t, "")
	runDeploy(t, f).Want(t, exit.Done, "2 of 2 services changed")
	has("shop-a", 81)
	has("shop-b", 80)

	testkit.Write(t, "compose.yaml", portsFile("a=80", "b"))
	runDeploy(t, f).Want(t, exit.Done, "2 of 2 services changed")
	has("shop-a", 80)

	testkit.Write(t, "compose.yaml", portsFile("b", "c=80"))
	runDeploy(t, f).Want(t, exit.Refused, "already in use by shop-a", "to remove it and reuse its port, use --prune").WantCalls(t, "")
	runDeploy(t, f, "--prune").Want(t, exit.Done, "Removed job shop-a")
	has("shop-c", 80)
}

func TestUpdateRemovesPorts(t *testing.T) {
	for _, tt := range []struct {
		flags []string
		want  string
	}{
		{[]string{"--ingress", ""}, "81"},
		{[]string{"-p", ""}, "80 443"},
		{[]string{"-p", "", "--ingress", ""}, ""},
		{[]string{"--port-rm", "443"}, "80 81"},
		{[]string{"--port-rm", "81,80"}, "443"},
	} {
		f := clitest.ExampleCluster()
		i, err := f.Find("web")
		testkit.Must(t, err)
		f.JobList[i].Ports = []api.Port{{Target: 80, Published: 80, Mode: api.PortIngress}, {Target: 80, Published: 81},
			{Target: 80, Published: 443, Mode: api.PortIngress}}
		clitest.Orch(f, append([]string{"update", "-d", "web"}, tt.flags...)...).Want(t, exit.Done)
		if got := strings.Join(output.Texts(f.JobList[i].Ports, api.Port.HostPort), " "); got != tt.want {
			t.Errorf("%q leaves the ports %q, want %q", tt.flags, got, tt.want)
		}
		clitest.Orch(f, "update", "-d", "web", "--port-rm", "8080").Want(t, exit.Usage,
			"--port-rm 8080: must be a published port of the job")
	}
}

func TestDeployPassesADomainOn(t *testing.T) {
	const domain = "x-orch-domains: [shop.lan]"
	clitest.Shop(t, "services: {web: {image: x, "+domain+"}}")
	f := clitest.ObedientCluster("")
	runDeploy(t, f).Want(t, exit.Done)
	holders := func() (names string) {
		for _, j := range f.JobList {
			if j.HasDomain("shop.lan") {
				names += j.Name + " "
			}
		}
		return names
	}
	put := f.OnPut
	f.OnPut = func(job api.Job, o api.WriteOptions) api.Written {
		w := put(job, o)
		f.Mu.Lock()
		defer f.Mu.Unlock()
		if holders() == "" {
			t.Errorf("after a write of %s, no job has the domain", job.Name)
		}
		return w
	}
	testkit.Write(t, "compose.yaml", "services: {web: {image: x}, proxy: {image: x, depends_on: [web], "+domain+"}}")
	runDeploy(t, f).Want(t, exit.Done, "2 of 2 services changed")
	if got, want := holders(), "shop-proxy "; got != want {
		t.Errorf("%q have the domain, want %q", got, want)
	}
	testkit.Write(t, "compose.yaml", "services: {web: {image: x}, front: {image: x, "+domain+"}}")
	runDeploy(t, f, "--prune").Want(t, exit.Done, "Removed job shop-proxy")
	if got, want := holders(), "shop-front "; got != want {
		t.Errorf("%q have the domain, want %q", got, want)
	}
}

func TestDeployPrintsItsPorts(t *testing.T) {
	clitest.Shop(t, portsFile("web=8080"))
	f := strictCluster(t)
	f.NodeList[0].Self, f.NodeList[0].Address = true, "192.0.2.1:7071"
	f.ServiceList = []api.NamedService{{Job: "shop-web", Ingress: []api.Port{{Published: 8080}}, Tasks: []api.ServiceTask{{Ready: true}}}}
	runDeploy(t, f).Want(t, exit.Done, "shop-web is published at http://192.0.2.1:8080")

	f.NodeList[0].PublishOn = "127.0.0.1"
	runDeploy(t, f).Want(t, exit.Done, "shop-web is published at http://127.0.0.1:8080 (the default address of node")
}

func publishedBy(t *testing.T, f *clitest.Fake, job string) int {
	t.Helper()
	i, err := f.Find(job)
	testkit.Must(t, err)
	return f.JobList[i].Ports[0].Published
}

func TestDeployKeepsAFreePort(t *testing.T) {
	clitest.Shop(t, portsFile("a=8000-8009", "b=0"))
	f := strictCluster(t)
	runDeploy(t, f, "-p", "staging").Want(t, exit.Done)
	runDeploy(t, f).Want(t, exit.Done)
	if got := publishedBy(t, f, "shop-a"); got != 8001 {
		t.Errorf("shop-a has port %d, want 8001, since staging has 8000", got)
	}

	f.JobList = slices.DeleteFunc(f.JobList, func(job api.Job) bool { return job.Project() == "staging" })
	free := publishedBy(t, f, "shop-b")
	runDeploy(t, f).Want(t, exit.Done)
	if a, b := publishedBy(t, f, "shop-a"), publishedBy(t, f, "shop-b"); a != 8001 || b != free {
		t.Errorf("after another deploy, the ports are %d and %d, want 8001 and %d", a, b, free)
	}
}

// The cluster accepts two writes with the same port if neither node has seen the other one.
func TestDeployGivesWayOnAFreePort(t *testing.T) {
	clitest.Shop(t, portsFile("web=0"))
	f := clitest.ObedientCluster("")
	put := f.OnPut
	var rival sync.Once
	f.OnPut = func(job api.Job, o api.WriteOptions) api.Written {
		job.Ports = slices.Clone(job.Ports)
		rival.Do(func() {
			f.Mu.Lock()
			defer f.Mu.Unlock()
			f.JobList = append(f.JobList, api.Job{Name: "rival", Replicas: 1, Ports: job.Ports})
		})
		return put(job, o)
	}
	runDeploy(t, f).Want(t, exit.Done)
	if got, taken := publishedBy(t, f, "shop-web"), publishedBy(t, f, "rival"); got == taken {
		t.Errorf("shop-web has port %d, want another one than its rival", got)
	}
}
