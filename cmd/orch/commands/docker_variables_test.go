package commands_test

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/commands"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// homeWithContexts returns a home directory whose current context is prod. The contexts prod and ci are for the cluster with that ID.
func homeWithContexts(t *testing.T, id string) string {
	home := t.TempDir()
	write := func(dir, name, content string) {
		testkit.Must(t, os.MkdirAll(filepath.Join(home, dir), 0o700))
		testkit.Write(t, filepath.Join(home, dir, name), content)
	}

	write(".config/orch", "contexts.json", fmt.Sprintf(`{"chosen": "prod", "contexts": [
		{"name": "ci", "cluster": %q, "addresses": ["p2.test:7070"]},
		{"name": "new", "addresses": ["n1.test:7070"]},
		{"name": "prod", "cluster": %[1]q, "addresses": ["p1.test:7070", "ssh://root@gate.test:2201"]},
		{"name": "staging", "cluster": "other", "addresses": ["ssh://root@s1.test", "[2001:db8::2]:7070", "ssh://root@gate.test:2202"]}
	]}`, id))
	write(fmt.Sprintf(".docker/contexts/meta/%x", sha256.Sum256([]byte("stg"))), "meta.json",
		`{"Name": "stg", "Endpoints": {"docker": {"Host": "ssh://deploy@s1.test"}}}`)
	return home
}

func TestDockerVariables(t *testing.T) {
	down := "compose -p shop -f " + clitest.Save(t, "services: {web: {image: v1}}") + " down -v"
	peertest.Test(t, peertest.Options{Nodes: 1, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		cluster, err := c.Nodes[0].Agent.Cluster(t.Context())
		testkit.Must(t, err)
		home := "HOME=" + homeWithContexts(t, cluster.ID)
		dial := c.Nodes[0].Agent.ServeAPI()

		for _, tt := range []struct{ variables, line, want string }{
			{"DOCKER_CONTEXT=staging", down, "refused"},
			{"DOCKER_CONTEXT=new", down, "refused"},
			{"DOCKER_CONTEXT=stg", down, "refused"},
			{"DOCKER_CONTEXT=staging ORCH_CONTEXT=prod", down, "refused"},
			{"DOCKER_CONTEXT=staging ORCH_API=p1.test:7070", down, "refused"},
			{"DOCKER_CONTEXT=staging DOCKER_HOST=tcp://docker.test:2375", down, "refused"},
			{"DOCKER_HOST=ssh://deploy@S1.test:22", down, "refused"},
			{"DOCKER_HOST=ssh://staging", down, "refused"},
			{"DOCKER_HOST=tcp://s1.test:2376", down, "refused"},
			{"DOCKER_HOST=tcp://[2001:db8::2]:2376", down, "refused"},
			{"DOCKER_HOST=ssh://gate.test:2202", down, "refused"},
			{"DOCKER_CONTEXT=staging", "volume rm data", "refused"},
			{"DOCKER_CONTEXT=staging", "stop web", "refused"},

			{"DOCKER_CONTEXT=staging", "--context prod " + down, "warning"},
			{"DOCKER_CONTEXT=staging", "--api p1.test:7070 " + down, "warning"},
			{"DOCKER_CONTEXT=colima", down, "warning"},
			{"DOCKER_HOST=tcp://docker.test:2375", down, "warning"},
			{"DOCKER_HOST=ssh://gate.test:2201", down, "warning"},

			// These name the cluster that the command uses anyway.
			{"DOCKER_CONTEXT=prod", down, "warning"},
			{"DOCKER_CONTEXT=ci", down, "warning"},
			{"DOCKER_CONTEXT=new ORCH_API=n1.test:7070", down, "warning"},
			{"DOCKER_HOST=ssh://p2.test ORCH_CONTEXT=default", down, "warning"},

			{"DOCKER_HOST=unix:///no/docker.sock", down, ""},
			{"DOCKER_CONTEXT=staging", "ps", ""},
		} {
			var errs strings.Builder
			environ := append(strings.Fields(tt.variables), home)
			code := commands.Run(t.Context(), commands.Call{Args: strings.Fields(tt.line), Environ: environ, Stderr: &errs, Dial: dial})

			got := ""
			switch mentions := strings.Count(errs.String(), "warning: orch ignores DOCKER_"); {
			case code == exit.Usage && strings.HasPrefix(errs.String(), "error: DOCKER_"):
				got = "refused"
			case code == exit.Done && mentions == 1:
				got = "warning"
			case code != exit.Done || mentions > 0:
				got = fmt.Sprint("exit code ", code)
			}
			if got != tt.want {
				t.Errorf("%s orch %s: got %q, want %q\n%s", tt.variables, tt.line, got, tt.want, &errs)
			}
		}
	})
}

// orch compose wait changes a cluster only with --down-project, and is checked before it does.
func TestComposeWaitRemovesNothingFromAnotherCluster(t *testing.T) {
	withReleases(t, 1, `{name: shop, services: {migrate: {image: "app:slow"}}}`, func(t *testing.T, r *releaseRig) {
		r.do("deploy -d", exit.Done)
		wait := "DOCKER_CONTEXT=staging HOME=" + homeWithContexts(t, "own") + " compose -p shop wait migrate"

		r.do(wait, exit.Done)
		r.do(wait+" --down-project", exit.Usage, "--context staging")
		r.wantWords("jobs -q", "shop-migrate")

		r.do(wait+" --down-project --context prod", exit.Done)
		r.wantWords("jobs -q", "")
	})
}

func TestComposeChangesTheClusterOfTheAPIFlag(t *testing.T) {
	clitest.Shop(t, "services: {web: {image: v1}}")
	f := clitest.ObedientCluster("")
	clitest.Waited(t, f, "compose --api n1:7070 up -d").Want(t, exit.Done)
	if got, want := strings.Join(f.Endpoints, ","), "n1:7070"; got != want {
		t.Errorf("the deploy connected to %q, want %q", got, want)
	}
}

func TestCommandsOfDockerAreRefusedForAnotherCluster(t *testing.T) {
	variables := map[string]string{"HOME": homeWithContexts(t, "own"), "DOCKER_CONTEXT": "staging"}
	clitest.Shop(t, "services: {web: {image: v1}}")
	for _, line := range []string{
		"compose up -d", "compose down", "compose rm", "compose start", "compose stop", "compose kill", "compose restart",
		"compose scale web=2", "compose run web", "compose exec web sh", "compose cp f web:/", "deploy", "run x", "update web",
		"rollback web", "scale web=2", "stop web", "restart web", "rm web", "exec web sh", "cp f web:/", "volume create v", "volume rm v",
		"secret create s -", "secret set s -", "secret rm s", "node rm n",
	} {
		got := clitest.InTime(t, clitest.ObedientCluster(""), clitest.Setup{Args: strings.Fields(line), Env: variables}).WantCalls(t, "")
		if got.Code == exit.Done || !strings.Contains(got.Err, "--context staging") {
			t.Errorf("got\n%swant a refusal that names the context", got.Transcript())
		}
	}
}
