package deploy

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

func TestOrderOfARollback(t *testing.T) {
	var released []api.ReleasedService
	for name, on := range map[string]map[string]string{
		"web": {"migrate": compose.Ended}, "migrate": {"db": compose.Healthy}, "db": {"web": compose.Started, "gone": compose.Started},
	} {
		released = append(released, api.ReleasedService{Service: api.DeployedService{Name: name, DependsOn: on}})
	}
	planned := []compose.Service{{Name: "web"}, {Name: "db"}}
	orderServices(planned, released)
	if got, want := fmt.Sprint(planned[0].After, planned[1].After), "[{db service_healthy}] []"; got != want {
		t.Errorf("web and db wait for %s, want %s", got, want)
	}
}

func TestRollbackNeedsTheImagesThatItRuns(t *testing.T) {
	web := api.Job{Image: "app:1", Volumes: []api.Volume{{Type: "image", Source: "orch-files:1"}}}
	for missing, want := range map[string]api.Code{"app:1": api.ImageNotFound, "orch-files:1": api.ImageNotFound, "migrate:1": ""} {
		p := &plan{target: &api.ProjectRelease{Missing: []string{missing}}, Services: []compose.Service{{Job: web}}}
		planner := &rollbackPlanner{plan: p}
		if got := api.CodeOf(planner.checkAvailable(t.Context(), nil)); got != want {
			t.Errorf("without %s: got %q, want %q", missing, got, want)
		}
	}
}

func TestCommitOfACheckout(t *testing.T) {
	testkit.NeedPrograms(t, "git")
	dir := t.TempDir()
	git := func(line string) string {
		cmd := exec.Command("git", strings.Fields("-c user.name=ann -c user.email=ann@example.org "+line)...)
		cmd.Dir, cmd.Env = dir, []string{"HOME=" + dir}
		out, err := cmd.Output()
		testkit.Must(t, err)
		return strings.TrimSpace(string(out))
	}
	file := filepath.Join(dir, "compose.yaml")
	testkit.Write(t, file, "")
	for _, line := range []string{"init", "add .", "commit -m first", "tag -a v1 -m v1"} {
		git(line)
	}
	for _, suffix := range []string{"", "-dirty"} {
		testkit.Write(t, file, suffix)
		if got, want := commitOf(dir), git("rev-parse --short HEAD")+suffix; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
