package deploy_test

import (
	"errors"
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

// databaseFile is a Compose file with a database. Two databases on the same files destroy them.
const databaseFile = "services:\n  db:\n    image: postgres:16\n    volumes: [\"pg:/data\"]\nvolumes: {pg: {}}\n"

// TestDeployBesideCompose has a cluster on which docker compose runs containers.
func TestDeployBesideCompose(t *testing.T) {
	clitest.Shop(t, databaseFile)
	t.Setenv("PATH", t.TempDir()) // without a docker command
	on := func(node, project, image, volume string, readOnly bool) map[string][]api.ComposeContainer {
		all := map[string][]api.ComposeContainer{}
		for _, n := range clitest.ExampleCluster().NodeList {
			all[n.Name] = nil
		}
		all[node] = []api.ComposeContainer{{Name: project + "-db-1", Project: project, Service: "db",
			Dir: "/srv/" + project, Image: image, Running: true,
			Volumes: []api.Volume{{Type: "volume", Source: volume, Target: "/data", ReadOnly: readOnly}}}}
		return all
	}
	const refused = "db would write to shop_pg at the same time as the docker compose container "
	for _, c := range []struct {
		what    string
		compose map[string][]api.ComposeContainer
		want    string // in what it says
		puts    int
	}{
		{"the same project", on("vps1", "shop", "postgres:16", "shop_pg", false),
			refused + "shop-db-1, which is still running on vps1", 0},
		{"the way out", on("vps1", "shop", "postgres:16", "shop_pg", false), "run on vps1: cd '/srv/shop' && docker compose down\n", 0},
		{"a copy of it", on("vps1", "old", "postgres:15", "shop_pg", false), refused + "old-db-1", 0},
		{"another program", on("vps1", "backup", "restic:1", "shop_pg", false), "", 1},
		{"one that only reads", on("vps1", "shop", "postgres:16", "shop_pg", true), "", 1},
		{"another volume", on("vps1", "shop", "postgres:16", "shop_pg2", false), "", 1},
		{"nodes that do not respond", map[string][]api.ComposeContainer{},
			"warning: cannot check whether docker compose is still running this project on old, vps1", 1},
	} {
		f := clitest.ObedientCluster("")
		f.Compose = c.compose
		for i := range f.NodeList {
			f.NodeList[i].Drivers = []string{"docker"}
		}
		if got := runDeploy(t, f); len(f.Calls) != c.puts || (got.Code == 0) != (c.puts > 0) || !strings.Contains(got.Err, c.want) {
			t.Errorf("%s: got %s and %q, want %q and %d writes", c.what, got.Text(), f.Calls, c.want, c.puts)
		}
	}
	f := clitest.ObedientCluster("") // what runs already is not refused
	runDeploy(t, f)
	f.Compose = on("vps1", "shop", "postgres:16", "shop_pg", false)
	runDeploy(t, f).Want(t, exit.Done)
}

// TestDeployRenamed renames a service that has data.
func TestDeployRenamed(t *testing.T) {
	clitest.Shop(t, databaseFile)
	t.Setenv("PATH", t.TempDir())
	f := clitest.ObedientCluster("")
	runDeploy(t, f)
	testkit.Write(t, "compose.yaml", strings.Replace(databaseFile, "db:", "database:", 1))
	runDeploy(t, f).Want(t, exit.Usage, "database would write to shop_pg at the same time as shop-db", "--prune").WantCalls(t, "")
	tasks, failing := f.TasksAt, ""
	f.TasksAt = func(poll int) ([]api.Task, error) { // those of a stopped job have ended
		all, err := tasks(poll)
		for i := range all {
			if j, _ := f.Find(all[i].Job); f.JobList[j].Status.State == api.JobStopped {
				all[i].State, all[i].Desired = api.Stopped, "stopped"
			} else if all[i].Job == failing {
				all[i].State = api.Failed
			}
		}
		return all, err
	}
	for _, c := range []struct {
		failing string
		code    int
		calls   string
		says    string
	}{
		{"shop-database", 6, "stop shop-db, put shop-database", "To switch back: orch rm shop-database && orch restart shop-db"},
		{"", 0, "stop shop-db, put shop-database, remove shop-db", "Stopping job shop-db first"},
	} {
		f.JobList = slices.DeleteFunc(f.JobList, func(j api.Job) bool { return j.Name == "shop-database" })
		failing = c.failing
		runDeploy(t, f, "--prune").Want(t, c.code, c.says).WantCalls(t, c.calls)
	}
}

// TestDeployThroughALink mounts a directory by another path than docker compose.
func TestDeployThroughALink(t *testing.T) {
	clitest.Shop(t, "services:\n  db:\n    image: postgres:16\n    volumes: [\"./pg:/data\"]\n")
	dir, err := filepath.EvalSymlinks(".")
	if err == nil {
		dir, err = filepath.Abs(dir)
	}
	link := filepath.Join(t.TempDir(), "shop")
	testkit.Must(t, errors.Join(err, os.Mkdir("pg", 0o755), os.Symlink(dir, link)))
	t.Chdir(link)
	f := clitest.ObedientCluster("")
	f.NodeList = []api.Node{{ID: "12D3KooWhome", Name: "self", Status: api.NodeReady, Address: "127.0.0.1:7071",
		Drivers: []string{"docker"}, Allow: []string{api.AllowHostMounts}}}
	f.Compose = map[string][]api.ComposeContainer{"self": {{Name: "shop-db-1", Project: "shop",
		Volumes: []api.Volume{{Type: "bind", Source: filepath.Join(dir, "pg"), Target: "/data"}}}}}
	runDeploy(t, f).Want(t, exit.Usage, "docker compose -p shop down --remove-orphans\n")
}
