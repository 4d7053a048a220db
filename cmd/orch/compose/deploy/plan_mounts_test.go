package deploy_test

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// onItsNode enters the project shop with these files, and returns a cluster whose only node is this machine.
func onItsNode(t *testing.T, services string, files map[string]string) *clitest.Fake {
	t.Helper()
	clitest.Shop(t, "services:\n"+services)
	for name, content := range files {
		testkit.Must(t, os.MkdirAll(filepath.Dir(name), 0o755))
		testkit.Must(t, os.WriteFile(name, []byte(content), 0o644))
	}

	f := clitest.ObedientCluster("")
	f.SecretValues = map[string]string{}
	f.NodeList = []api.Node{{ID: "12D3KooWhome", Name: "n1", Self: true, Status: api.NodeReady,
		Address: "127.0.0.1:7071", Allow: api.Allowances()}}
	return f
}

// describePaths lists the mounts of job, with their paths from dir, and then its copies.
func describePaths(job api.Job, dir string) string {
	var all []string
	for _, v := range job.Volumes {
		text := strings.TrimPrefix(cmp.Or(v.Directory(), v.Source), dir+"/")
		switch {
		case v.OfImage():
			text = "copy"
		case v.Named():
			text = "volume " + text
		case slices.Contains(job.Scratch, v.Target):
			text = "scratch " + text
		}
		all = append(all, text)
	}
	for range job.Secrets {
		all = append(all, "copy")
	}
	return strings.Join(all, ", ")
}

func wantPaths(t *testing.T, f *clitest.Fake, service, want string) {
	t.Helper()
	dir, err := os.Getwd()
	testkit.Must(t, err)
	i, err := f.Find("shop-" + service)
	testkit.Must(t, err)

	if got := describePaths(f.JobList[i], dir); got != want {
		t.Errorf("%s: got %q, want %q", service, got, want)
	}
}

func TestMountStaysWhenItsContentChanges(t *testing.T) {
	for volumes, want := range map[string]string{
		`./state.json:/s`: "state.json",
		`./a.conf:/a, ./state.json:/s, ./b.conf:/b:ro`:   "state.json, scratch a.conf, b.conf",
		`./state.json:/s, ./data:/d`:                     "state.json, data",
		`./missing:/m:ro`:                                "missing",
		`./b.conf:/b:ro, ./missing:/m:ro, ./data:/d`:     "missing, data, b.conf",
		`./data/app.db:/app.db:ro, ./data:/d, ./out:/o`:  "data, out, data/app.db",
		`./a.conf:/a, ./b.conf:/b:ro, ./data:/shared:ro`: "copy, copy, copy",
	} {
		t.Run(volumes, func(t *testing.T) {
			files := map[string]string{"state.json": "", "a.conf": "a", "b.conf": "b", "data/app.db": "rows"}
			f := onItsNode(t, "  web: {image: x, volumes: ["+volumes+"]}\n", files)
			if strings.HasPrefix(want, "copy") { // a directory would need an engine to become an image
				testkit.Must(t, os.Chmod("data/app.db", 0o600))
			}
			runDeploy(t, f).Want(t, exit.Done)
			wantPaths(t, f, "web", want)

			testkit.Write(t, "state.json", `{"orders": 1}`)
			runDeploy(t, f).Want(t, exit.Done, "is up to date")
			wantPaths(t, f, "web", want)
		})
	}
}

func TestMountStaysWithoutTheDirectoryBesideIt(t *testing.T) {
	f := onItsNode(t, "  web: {image: x, volumes: [./data:/d, ./a.conf:/a]}\n", map[string]string{"a.conf": "a"})
	runDeploy(t, f).Want(t, exit.Done)

	testkit.Write(t, "compose.yaml", "services:\n  web: {image: x, volumes: [./a.conf:/a]}\n")
	runDeploy(t, f).Want(t, exit.Done, "a.conf stays mounted", "orch rm shop-web")
	wantPaths(t, f, "web", "scratch a.conf")

	testkit.Must(t, os.WriteFile("b.conf", []byte("b"), 0o644))
	testkit.Write(t, "compose.yaml", "services:\n  web: {image: x, volumes: [./b.conf:/a]}\n")
	runDeploy(t, f).Want(t, exit.Done)
	wantPaths(t, f, "web", "copy")
}

func TestMountStaysWhenTheProjectMoves(t *testing.T) {
	const services = "  web: {image: x, volumes: [./state.json:/s]}\n"
	f := onItsNode(t, services, map[string]string{"state.json": ""})
	runDeploy(t, f).Want(t, exit.Done)

	onItsNode(t, services, map[string]string{"state.json": "text"})
	runDeploy(t, f, "--take-over").Want(t, exit.Done)
	wantPaths(t, f, "web", "state.json")
}

func TestCopiesEndOnlyMountsThatAreRead(t *testing.T) {
	const file = "  web: {image: x, volumes: [./data:/d, ./a.conf:/a]}\n"
	f := onItsNode(t, file, map[string]string{"a.conf": "a"})
	runDeploy(t, f).Want(t, exit.Done)

	testkit.Write(t, "compose.yaml", "services:\n"+strings.Replace(file, "/a]", "/a], x-orch-copies: 1", 1))
	runDeploy(t, f).Want(t, exit.Usage, "add :ro").WantCalls(t, "")

	testkit.Write(t, "compose.yaml", "services:\n"+strings.Replace(file, "/a]", "/a:ro], x-orch-copies: 1", 1))
	runDeploy(t, f).Want(t, exit.Done)
	wantPaths(t, f, "web", "volume data, copy")
}

func TestReaderGetsTheLiveFile(t *testing.T) {
	const db = "  db: {image: x, profiles: [db], volumes: [./data:/d]}\n"
	f := onItsNode(t, db+"  web: {image: x, volumes: [./data/app.db:/app.db:ro]}\n", map[string]string{"data/app.db": "rows"})
	runDeploy(t, f).Want(t, exit.Done)
	wantPaths(t, f, "web", "copy")

	runDeploy(t, f, "--profile", "db", "web").Want(t, exit.Done, "web runs only on n1")
	wantPaths(t, f, "web", "data/app.db")

	// The writer is deployed, but its profile is not enabled.
	runDeploy(t, f, "db").Want(t, exit.Done)
	testkit.Write(t, "compose.yaml", "services:\n"+db+"  backup: {image: x, volumes: [./data/app.db:/app.db:ro]}\n")
	runDeploy(t, f).Want(t, exit.Done)
	wantPaths(t, f, "backup", "data/app.db")
}

func TestCompletedServiceDoesNotRunAgainForAMount(t *testing.T) {
	const file = `  db: {image: x, profiles: [db], volumes: [./data:/d]}
  import: {image: x, volumes: [./data/seed.sql:/seed.sql:ro]}
`
	f := onItsNode(t, file, map[string]string{"data/seed.sql": "rows"})
	runDeploy(t, f).Want(t, exit.Done)
	f.JobList[0].Status.State = api.JobComplete

	runDeploy(t, f, "--profile", "db", "import").Want(t, exit.Done, "would rerun this completed service")
	wantPaths(t, f, "import", "copy")
}
