package deploy_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

const shopFile = `services:
  web:
    image: nginx:1
    depends_on:
      db: {condition: service_healthy}
      migrate: {condition: service_completed_successfully}
  migrate:
    image: shop:1
    depends_on: [db]
  db:
    image: postgres:17
    healthcheck: {test: pg_isready}
`

// program writes an executable script into a new directory, puts that directory first in PATH, and returns it.
func program(t *testing.T, name, script string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	testkit.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(script), 0o755))
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	return dir
}

// runDeploy runs orch deploy in virtual time.
func runDeploy(t *testing.T, f *clitest.Fake, args ...string) clitest.Result {
	t.Helper()
	return clitest.InTime(t, f, clitest.Setup{Args: append([]string{"deploy"}, args...)})
}

func TestDeployInOrder(t *testing.T) {
	clitest.Shop(t, shopFile)
	f := clitest.ObedientCluster("")
	got := runDeploy(t, f).Want(t, exit.Done, "3 of 3 services changed")
	got.WantOut(t, "shop-db\nshop-migrate\nshop-web\n").WantCalls(t, "put shop-db, put shop-migrate, put shop-web")
	runDeploy(t, f).Want(t, exit.Done, "shop is up to date").WantCalls(t, "")
	i, err := f.Find("shop-migrate")
	testkit.Must(t, err)
	f.JobList[i].Status = &api.Status{State: api.JobComplete, Wanted: 1, Over: true}
	runDeploy(t, f).Want(t, exit.Done, "shop is up to date").WantCalls(t, "")
	runDeploy(t, f, "migrate").Want(t, exit.Done).WantCalls(t, "restart shop-migrate")
}

// TestDeployNeedsEachOther has a service that is healthy only once another one runs, which starts after it.
func TestDeployNeedsEachOther(t *testing.T) {
	clitest.Shop(t, `services:
  web: {image: nginx:1, depends_on: {proxy: {condition: service_healthy}}}
  app: {image: app:1, depends_on: [proxy]}
  proxy: {image: proxy:1, healthcheck: {test: wget app}}
`)
	f := clitest.ObedientCluster("")
	all := f.TasksAt
	f.TasksAt = func(n int) ([]api.Task, error) {
		tasks, err := all(n)
		for i := range tasks {
			if tasks[i].Job == "shop-proxy" && len(tasks) == 1 {
				tasks[i].Health = "starting"
			}
		}
		return tasks, err
	}
	runDeploy(t, f).Want(t, exit.Done).WantCalls(t, "put shop-proxy, put shop-app, put shop-web")
}

// TestDeployOfADomain wants a warning before the project has its name for good.
func TestDeployOfADomain(t *testing.T) {
	clitest.Shop(t, shopFile)
	f := clitest.ObedientCluster("")
	for i, args := range [][]string{{"-p", "io"}, {"-p", "io"}, {"-p", "my-shop"}} {
		if got := runDeploy(t, f, args...); got.Code != 0 ||
			strings.Contains(got.Err, "containers cannot resolve internet hosts such as db.io") != (i == 0) {
			t.Errorf("deploy %d with %q: got %s", i+1, args, got.Text())
		}
	}
}

// TestDeploySomeServices names services. The directory of one has its name, and another job is left as it is.
func TestDeploySomeServices(t *testing.T) {
	clitest.Shop(t, shopFile)
	testkit.Must(t, os.Mkdir("migrate", 0o755))
	f := clitest.ObedientCluster("")
	f.OnPut(api.Job{Name: "shop-web", Labels: map[string]string{api.LabelProject: "shop"}}, api.WriteOptions{})
	runDeploy(t, f, "migrate", "--prune").Want(t, exit.Done).WantCalls(t, "put shop-db, put shop-migrate")
	runDeploy(t, f, "wbe").Want(t, exit.Usage, "services of shop: db, migrate, web")
	runDeploy(t, f, "other.yaml").Want(t, exit.Usage, "file not found: other.yaml")
}

func TestDeployStopsWhereAServiceFails(t *testing.T) {
	clitest.Shop(t, shopFile)
	got := runDeploy(t, clitest.ObedientCluster("shop-migrate")).WantCalls(t, "put shop-db, put shop-migrate")
	got.Want(t, exit.Failed, "exited with code 3", "Skipped shop-web, because it depends on migrate")
}

// TestDeployOfWhatEnds wants a hint for a service that does its work and ends.
func TestDeployOfWhatEnds(t *testing.T) {
	clitest.Shop(t, "services:\n  seed: {image: \"shop:1\", restart: always}\n")
	runDeploy(t, clitest.ObedientCluster("shop-seed")).Want(t, exit.Failed, "set restart: on-failure in the Compose file")
}

func TestDeployChangesNothingAfterAnError(t *testing.T) {
	clitest.Shop(t, shopFile+"    isolation: hyperv\n")
	runDeploy(t, clitest.ObedientCluster("")).Want(t, exit.Usage, "error: compose.yaml:13: services.db.isolation").WantCalls(t, "")
}

// TestDeployPrintsFaultsOnLines has a file with a fault whose cause is that there is no .env.
func TestDeployPrintsFaultsOnLines(t *testing.T) {
	clitest.Shop(t, "services:\n  web: {image: \"nginx:1\", volumes: [\"${DATA}:/data\"]}\n")
	testkit.Write(t, ".env.example", "DATA=./data\n")
	runDeploy(t, clitest.ObedientCluster("")).Want(t, exit.Usage, "\nvariables are not set, because .env is missing: copy the example and fill in its values: cp .env.example .env")
}

func TestDeployLeavesJobsOfOthersAlone(t *testing.T) {
	clitest.Shop(t, shopFile)
	f := clitest.ObedientCluster("")
	f.JobList = []api.Job{{Name: "shop-web"}}
	runDeploy(t, f).Want(t, exit.Refused, "does not belong to project shop").WantCalls(t, "")
}

func TestDeployPrunes(t *testing.T) {
	clitest.Shop(t, shopFile)
	f := clitest.ObedientCluster("")
	f.OnPut(api.Job{Name: "shop-old", Labels: map[string]string{api.LabelProject: "shop"}}, api.WriteOptions{})
	f.OnPut(api.Job{Name: "blog-old", Labels: map[string]string{api.LabelProject: "blog"}}, api.WriteOptions{})
	runDeploy(t, f).Want(t, exit.Done, "shop-old", "--prune")
	runDeploy(t, f, "--prune").Want(t, exit.Done).WantCalls(t, "remove shop-old")
}

// TestDeployBuildsForAll wants the image that was built for one service in all that name it. The builder hands it over
// only with --load, and the value of an argument is not on the command line.
func TestDeployBuildsForAll(t *testing.T) {
	clitest.Shop(t, "services:\n  web: {image: \"shop:dev\", build: {dockerfile_inline: FROM scratch, args: {PASS: s3cret}}}\n  worker: {image: \"shop:dev\"}\n")
	const docker = `#!/bin/sh
case "$1 $2" in
"image build") echo '      --load   Shorthand for "--output=type=docker"' ;;
"build --load") [ "$PASS" = s3cret ] || exit 1 ;;
"build "*) exit 1 ;; # the builder would keep the image
*) echo sha256:0123456789abcdef ;;
esac
case "$*" in *s3cret*) exit 1 ;; esac
`
	program(t, "docker", docker)
	f := clitest.ObedientCluster("")
	f.NodeList = []api.Node{{ID: "12D3KooWhome", Name: "self", Status: api.NodeReady, Address: "127.0.0.1:7071"}}
	if got := runDeploy(t, f); got.Code != 0 || len(f.JobList) != 2 {
		t.Fatalf("got %s and %d jobs", got.Text(), len(f.JobList))
	}
	for _, job := range f.JobList {
		if job.Image != "shop:0123456789ab" || job.Pull != "never" {
			t.Errorf("%s runs %s, pull %s", job.Name, job.Image, job.Pull)
		}
	}
}

// TestDeployBuildsOnlyChanges counts the builds of a service.
func TestDeployBuildsOnlyChanges(t *testing.T) {
	clitest.Shop(t, "services:\n  web: {image: \"shop:dev\", build: {dockerfile_inline: FROM scratch}}\n")
	const docker = "#!/bin/sh\n[ \"$1\" = build ] && echo >>\"$LOG\"\necho sha256:0123456789abcdef\n"
	log := filepath.Join(program(t, "docker", docker), "log")
	f := clitest.ObedientCluster("")
	f.NodeList = []api.Node{{ID: "12D3KooWhome", Name: "self", Status: api.NodeReady, Address: "127.0.0.1:7071"}}
	for _, c := range []struct {
		change string
		args   []string
		builds int // since the beginning
		image  string
	}{
		{"", nil, 1, "shop:0123456789ab"},
		{"", nil, 1, "shop:0123456789ab"},
		{"", []string{"--build"}, 2, "shop:0123456789ab"},
		{"main.py", nil, 3, "shop:0123456789ab"},
		{"", []string{"--no-build"}, 3, "shop:dev"},
	} {
		if c.change != "" {
			testkit.Write(t, c.change, "")
		}
		got := clitest.InTime(t, f, clitest.Setup{Args: append([]string{"deploy"}, c.args...),
			Env: map[string]string{"LOG": log, "PATH": os.Getenv("PATH")}})
		builds, err := os.ReadFile(log)
		if err != nil || got.Code != 0 || len(builds) != c.builds || f.JobList[0].Image != c.image {
			t.Errorf("deploy %q after a change of %q: got %d builds and %s (%v), want %d and %s; %s",
				c.args, c.change, len(builds), f.JobList[0].Image, err, c.builds, c.image, got.Text())
		}
	}
}

func TestDeployForAnotherPlatform(t *testing.T) {
	clitest.Shop(t, "services:\n  web: {image: \"web:1\", platform: linux/aarch64}\n")
	for arch, want := range map[string]bool{"amd64": true, "arm64": false} {
		f := clitest.ObedientCluster("")
		f.NodeList = []api.Node{{ID: "12D3KooWhome", Name: "self", Status: api.NodeReady, OS: "linux", Arch: arch}}
		if got := runDeploy(t, f); strings.Contains(got.Err, "no node has platform linux/aarch64, so web cannot run") != want {
			t.Errorf("on %s: got %s, want a warning: %v", arch, got.Text(), want)
		}
	}
}

// TestDeployOnAnotherMachine wants no service to start where its files are not.
func TestDeployOnAnotherMachine(t *testing.T) {
	clitest.Shop(t, "services:\n  web:\n    image: nginx:1\n    volumes: [\"./html:/html\"]\n  watch:\n    image: x\n    privileged: true\n    volumes: [\"./html:/html\"]\n")
	f := clitest.ObedientCluster("")
	for _, c := range []struct{ address, allow, want string }{
		{"192.0.2.7:7071", "host-mounts", "is a different host"},
		{"127.0.0.1:7071", "", "does not allow host-mounts,privileged"},
		{"127.0.0.1:7071", "devices privileged", "echo ORCH_ALLOW=devices,host-mounts,privileged >> /etc/orch/env"},
		{"127.0.0.1:7071", "host-mounts privileged", ""},
	} {
		f.NodeList = []api.Node{{ID: "12D3KooWhome", Name: "self", Status: api.NodeReady, Address: c.address, Allow: strings.Fields(c.allow)}}
		got := runDeploy(t, f)
		if (got.Code == 0) != (c.want == "") || !strings.Contains(got.Err, c.want) {
			t.Errorf("%s: got %s, want %q", c.address, got.Text(), c.want)
		}
	}
	if _, err := os.Stat("html"); err != nil {
		t.Error("the directory was not made:", err)
	}
	if got := f.JobList[0].Constraints; len(got) != 1 || got[0] != "node.id==12D3KooWhome" {
		t.Errorf("got the constraints %q", got)
	}
}

func TestPermissionHintLiftsOnlyTheProhibitionThatBlocks(t *testing.T) {
	const privileged = "services:\n  web: {image: x, privileged: true}\n"
	const withNFS = `services:
  web: {image: x, privileged: true, volumes: ["data:/data"]}
volumes:
  data: {driver_opts: {type: nfs, o: addr=192.0.2.9, device: ":/data"}}
`
	for _, c := range []struct{ file, allow, want string }{
		{withNFS, "devices no-network-volumes", "ORCH_ALLOW=devices,privileged >>"},
		{withNFS, "devices", "ORCH_ALLOW=devices,privileged >>"},
		{privileged, "no-network-volumes", "ORCH_ALLOW=no-network-volumes,privileged >>"},
	} {
		clitest.Shop(t, c.file)
		f := clitest.ObedientCluster("")
		f.NodeList = []api.Node{{ID: "12D3KooWhome", Name: "self", Status: api.NodeReady, Allow: strings.Fields(c.allow)}}

		if got := runDeploy(t, f); !strings.Contains(got.Err, c.want) {
			t.Errorf("with %s: got %s, want %q", c.allow, got.Text(), c.want)
		}
	}
}

// TestDeployAsksForPermissions has root on the terminal of a machine that allows less than the services need.
func TestDeployAsksForPermissions(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root is asked")
	}
	clitest.Shop(t, "services:\n  web: {image: x, volumes: [\"./data:/data\"]}\n  vpn: {image: x, cap_add: [NET_ADMIN]}\n")
	program(t, "systemctl", "#!/bin/sh\n")
	for _, c := range []struct {
		answer, before, after string
		terminal              bool
		code                  int
	}{
		{"y\n", "A=1\n\nORCH_ALLOW=devices\nB=2", "A=1\n\nB=2\nORCH_ALLOW=capabilities,devices,host-mounts\n", true, 0},
		{"\n", "ORCH_ALLOW=devices\n", "ORCH_ALLOW=devices\n", true, exit.Usage},
		{"y\n", "ORCH_ALLOW=devices\n", "ORCH_ALLOW=devices\n", false, exit.Usage},
	} {
		f := clitest.ObedientCluster("")
		f.AgentFile = filepath.Join(t.TempDir(), "env")
		f.NodeList = []api.Node{{ID: "12D3KooWhome", Name: "home", Self: true, Status: api.NodeReady, Address: "127.0.0.1:7071"}}
		testkit.Write(t, f.AgentFile, c.before)
		got := clitest.InTime(t, f, clitest.Setup{Args: []string{"deploy"}, Stdin: c.answer, Terminal: c.terminal})
		if after := clitest.ReadAll(f.AgentFile); got.Code != c.code || after != c.after || (len(f.JobList) == 2) != (c.code == 0) {
			t.Errorf("%q: got %s and the file %q, want exit code %d and %q", c.answer, got.Text(), after, c.code, c.after)
		}
		if line := "echo ORCH_ALLOW=capabilities,devices,host-mounts >> " + f.AgentFile; c.code != 0 && !strings.Contains(got.Err, line) {
			t.Errorf("got %s, want the line %q", got.Text(), line)
		}
	}
}

// TestDeployHandsOutDirectories has a docker command that knows no image, and imports one.
func TestDeployHandsOutDirectories(t *testing.T) {
	clitest.Shop(t, "services:\n  web:\n    image: nginx:1\n    volumes: [\"./html:/srv/html:ro\"]\n")
	const docker = "#!/bin/sh\necho \"$1\" >>\"$LOG\"\n[ \"$1\" = import ] && exec tar t >>\"$LOG\" || true\n"
	testkit.Must(t, errors.Join(os.Mkdir("html", 0o755), os.WriteFile("html/index.html", []byte("hello"), 0o644)))
	log := filepath.Join(program(t, "docker", docker), "log")
	f := clitest.ObedientCluster("")
	f.NodeList = []api.Node{{ID: "12D3KooWhome", Name: "self", Status: api.NodeReady, Address: "127.0.0.1:7071"}}
	got := clitest.InTime(t, f, clitest.Setup{Args: []string{"deploy"}, Env: map[string]string{"LOG": log, "PATH": os.Getenv("PATH")}})
	done, err := os.ReadFile(log)
	if want := "images\nimport\nsrv/html/\nsrv/html/index.html\n"; err != nil || got.Code != 0 || string(done) != want {
		t.Fatalf("docker was asked for %q (%v), want %q; %s", done, err, want, got.Text())
	}
	got.Want(t, exit.Done, "Tasks use a copy of html. To apply later edits, deploy again")
	if v := f.JobList[0].Volumes; len(v) != 1 || !v[0].OfImage() || len(f.JobList[0].Constraints) > 0 {
		t.Errorf("the job mounts %+v and runs only where %q", v, f.JobList[0].Constraints)
	}
}

// TestDeployKeepsVolumes has a machine with a volume of docker compose.
func TestDeployKeepsVolumes(t *testing.T) {
	clitest.Shop(t, "services:\n  db:\n    image: postgres:17\n    volumes: [\"pg:/data\"]\n  web:\n    image: nginx:1\n    volumes: [\"cache:/cache\"]\nvolumes: {pg: {}, cache: {}}\n")
	for _, c := range []struct {
		allow []string
		known []api.VolumeCopy
		want  string
		made  int // volumes that the cluster knows afterwards
	}{
		{nil, nil, "does not allow host-mounts", 0},
		{[]string{api.AllowHostMounts}, nil, "db starts on self, which has its data in the volume shop_pg", 1},
		{[]string{api.AllowHostMounts}, []api.VolumeCopy{{Name: "shop_pg", Node: "12D3KooWother", Used: true}}, "", 1},
	} {
		f := clitest.ObedientCluster("")
		f.VolumeList = c.known
		f.Finds = []api.PlanData{{Source: "shop_pg", Node: "12D3KooWhome", NodeName: "self", Foreign: true, Effect: api.DataFound}}
		if c.allow == nil {
			f.Finds[0].Effect = api.DataDenied
		}
		f.NodeList = []api.Node{{ID: "12D3KooWhome", Name: "self", Status: api.NodeReady, Address: "127.0.0.1:7071",
			Drivers: []string{"docker"}, Allow: c.allow}}
		got, bound := runDeploy(t, f), 0
		for _, job := range f.JobList {
			bound += len(job.Constraints)
		}
		if !strings.Contains(got.Err, c.want) || bound != 0 || len(f.VolumeList) != c.made {
			t.Errorf("allowed %q, known %+v: got %s, %d services that stay and %d volumes; want %q, 0 and %d",
				c.allow, c.known, got.Text(), bound, len(f.VolumeList), c.want, c.made)
		}
	}
}

// A proxy runs beside the service that it finds, also if that has a volume of docker compose and a directory here.
func TestDeployBesideVolumes(t *testing.T) {
	clitest.Shop(t, "services:\n  traefik:\n    image: traefik:3\n    volumes: [\"/var/run/docker.sock:/var/run/docker.sock\"]\n  web:\n    image: nginx:1\n    labels: [traefik.enable=true]\n    volumes: [\"pg:/data\", \"./files:/files\"]\nvolumes: {pg: {}}\n")
	program(t, "docker", "#!/bin/sh\necho 'shop_pg '\n")
	f := clitest.ObedientCluster("")
	f.NodeList = []api.Node{{ID: "12D3KooWhome", Name: "self", Self: true, Status: api.NodeReady,
		Address: "127.0.0.1:7071", Drivers: []string{"docker"}, Allow: api.Allowances()}}
	got := runDeploy(t, f)
	for _, job := range f.JobList {
		if !slices.Equal(job.Constraints, []string{"node.id==12D3KooWhome"}) {
			t.Errorf("%s runs where %q, want on this machine: %s", job.Name, job.Constraints, got.Text())
		}
	}
	if len(f.JobList) != 2 {
		t.Errorf("there are %d jobs, want 2: %s", len(f.JobList), got.Text())
	}
}

func TestProjects(t *testing.T) {
	clitest.Shop(t, shopFile)
	f := clitest.ObedientCluster("")
	runDeploy(t, f)
	f.OnPut(api.Job{Name: "other"}, api.WriteOptions{})
	if got := clitest.Orch(f, "projects"); got.Code != 0 || !strings.Contains(got.Out, "shop     3     3/3    running\n") ||
		strings.Contains(got.Out, "other") {
		t.Errorf("got %s", got.Text())
	}
	for line, want := range map[string]string{
		"ps -q -p shop":       "shop-db.0\nshop-migrate.0\nshop-web.0\n",
		"ps -q -p shop web":   "shop-web.0\n",
		"ps -q -p shop other": "",
		"ps -q -p blog":       "",
		"stop -d -p shop db":  "shop-db\n",
	} {
		if got := clitest.Orch(f, strings.Fields(line)...); got.Out != want || (got.Code == 0) != (want != "") {
			t.Errorf("orch %s: got %s, want %q", line, got.Text(), want)
		}
	}
}

// TestServicesByName names services in the directory of their project, and below it.
func TestServicesByName(t *testing.T) {
	clitest.Shop(t, shopFile+"    container_name: pg\n")
	f := clitest.ObedientCluster("")
	runDeploy(t, f)
	f.OnPut(api.Job{Name: "web"}, api.WriteOptions{})
	for line, want := range map[string]string{
		"stop -d db":           "shop-db\n",
		"stop -d pg shop-db":   "", // the same job twice
		"stop -d pg":           "shop-db\n",
		"stop -d web":          "web\n",
		"stop -d -p shop web":  "shop-web\n",
		"stop -d nothing":      "",
		"scale -d migrate=1":   "shop-migrate\n",
		"inspect -o name db":   "shop-db\n",
		"inspect -o name db.0": "shop-db.0\n",
	} {
		if got := clitest.Orch(f, strings.Fields(line)...); got.Out != want || (got.Code == 0) != (want != "") {
			t.Errorf("orch %s: got %s, want %q", line, got.Text(), want)
		}
	}
	t.Chdir(t.TempDir())
	if got := clitest.Orch(f, "stop", "-d", "db"); got.Code == 0 {
		t.Errorf("elsewhere: got %s, want that there is no db", got.Text())
	}
}

// TestDeployWithAProxy has a proxy that asks the engine of its machine for the containers of site, but not for that of db.
func TestDeployWithAProxy(t *testing.T) {
	const file = `services:
  proxy: {image: "traefik:v3", volumes: ["/var/run/docker.sock:/var/run/docker.sock"]}
  site: {image: x, labels: ["traefik.enable=true"], volumes: ["files:/files"]}
  db: {image: x}
volumes: {files: {}}
`
	const constraint = "deploy: {placement: {constraints: [node.hostname==n1]}}"
	const warning = "warning: proxy only discovers containers on its own node"
	socket := []string{"engine-socket", "host-mounts"}
	for name, c := range map[string]struct {
		known []api.Job
		files string // the node that has the volume
		allow []string
		on    string // where the proxy and site run; "" is anywhere
	}{
		"new":                       {nil, "", socket, "self"},
		"another machine allows it": {nil, "", nil, "other"},
		"the data is elsewhere":     {nil, "other", socket, "other"},
		"it runs where it likes":    {[]api.Job{{Name: "shop-site", Labels: map[string]string{api.LabelProject: "shop"}}}, "", socket, ""},
	} {
		t.Run(name, func(t *testing.T) {
			clitest.Shop(t, file)
			f := clitest.ObedientCluster("")
			f.JobList = c.known
			f.NodeList = []api.Node{
				{ID: "other", Name: "n2", Status: api.NodeReady, Address: "192.0.2.7:7071", Allow: socket},
				{ID: "self", Name: "n1", Self: true, Status: api.NodeReady, Address: "192.0.2.8:7071",
					Drivers: []string{"docker"}, Allow: c.allow},
			}
			if c.files != "" {
				f.VolumeList = []api.VolumeCopy{{Name: "shop_files", Node: api.NodeID(c.files), Used: true}}
			}
			for range 2 { // the second time, the jobs are there
				got := runDeploy(t, f)
				if got.Code != 0 || strings.Contains(got.Err, warning) != (c.on == "") {
					t.Fatalf("got %s, want a warning: %t", got.Text(), c.on == "")
				}
				for _, job := range f.JobList {
					want := ""
					if job.Name != "shop-db" && c.on != "" {
						want = "node.id==" + c.on
					}
					if job.Name == "shop-proxy" && c.on == "" { // it mounts the socket
						want = "node.id==self"
					}
					if got := strings.Join(job.Constraints, " "); got != want {
						t.Errorf("%s has the constraints %q, want %q", job.Name, got, want)
					}
				}
			}
			clitest.Shop(t, strings.ReplaceAll(file, "{image: ", "{"+constraint+", image: ")) // as the warning says
			if got := runDeploy(t, f, "--take-over"); got.Code != 0 || strings.Contains(got.Err, warning) {
				t.Errorf("with constraints in the file: got %s, want no warning", got.Text())
			}
		})
	}
}

// TestMain sets the usual umask, since orch deploy treats a directory differently if others cannot read it.
func TestMain(m *testing.M) {
	syscall.Umask(0o022)
	m.Run()
}
