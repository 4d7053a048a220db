package deploy_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// hostFile returns the path of a text file outside any project.
func hostFile(t *testing.T) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "cert.pem")
	testkit.Must(t, os.WriteFile(name, []byte("text"), 0o644))
	return name
}

func TestEmptyDirectoryStaysMountedOnceItIsFilled(t *testing.T) {
	f := onItsNode(t, "  web: {image: x, volumes: [./dumps:/d:ro]}\n", map[string]string{"dumps/.gitkeep": ""})
	runDeploy(t, f).Want(t, exit.Done, "web runs only on n1")

	testkit.Write(t, "dumps/monday.sql", "rows")
	runDeploy(t, f).Want(t, exit.Done, "is up to date")
	wantPaths(t, f, "web", "dumps")
}

// A service that was tied to its node has always had mounts in place of copies, but no label for them.
func TestStoredMountOfAHostFileChangesNoJob(t *testing.T) {
	file := hostFile(t)
	f := onItsNode(t, "  web: {image: x, volumes: ['"+file+":/a:ro', ./data:/d, '"+file+":/b']}\n", nil)
	runDeploy(t, f).Want(t, exit.Done)
	wantPaths(t, f, "web", "data, "+file+", scratch "+file)

	delete(f.JobList[0].Labels, "orch.live-mounts")
	runDeploy(t, f).Want(t, exit.Done, "is up to date").WantCalls(t, "")
}

func TestRefusalNamesTheHostFile(t *testing.T) {
	file := hostFile(t)
	f := onItsNode(t, "  web: {image: x, volumes: ['"+file+":/a:ro']}\n", nil)
	why := file + " is mounted instead of copied"

	f.NodeList[0].Allow = nil
	runDeploy(t, f).Want(t, exit.Usage, "does not allow host-mounts", why).WantCalls(t, "")

	f.NodeList[0].Allow, f.NodeList[0].Address = api.Allowances(), "192.0.2.1:7071"
	runDeploy(t, f).Want(t, exit.Usage, why, "--node-directory", "configs or secrets").WantCalls(t, "")
}

func TestGlobalServiceNeedsAHostFileOnEachNode(t *testing.T) {
	file := hostFile(t)
	const service = "  web: {image: x, volumes: ['%s:/a:ro'], deploy: {mode: global, placement: {constraints: [node.hostname!=%s]}}}\n"
	f := clusterWithData{Fake: onItsNode(t, fmt.Sprintf(service, file, "n3"), nil)}
	f.NodeList = append(f.NodeList, api.Node{ID: "12D3KooWother", Name: "n2", Status: api.NodeReady, Allow: api.Allowances()})
	deployTo(t, f).Want(t, exit.Usage, "node n2 does not have "+file)

	testkit.Write(t, "compose.yaml", "services:\n"+fmt.Sprintf(service, file, "n2"))
	deployTo(t, f).Want(t, exit.Done)
	wantPaths(t, f.Fake, "web", file)
}
