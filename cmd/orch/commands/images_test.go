package commands_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

func TestImagesOfWholeNodes(t *testing.T) {
	hash := func(letter string) string { return "sha256:" + strings.Repeat(letter, 64) }
	peertest.Test(t, peertest.Options{Nodes: 3, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		built := time.Now().Add(-time.Hour)
		registry := &fake.Registry{
			Digests: map[string]string{"app:1": hash("a"), "db:2": hash("d")},
			Pulled: []runtime.ListedImage{
				{ID: hash("1"), Tags: []string{"app:1"}, Digests: []string{"app@" + hash("a")}, Created: built, Size: 1 << 20},
				{ID: hash("2"), Tags: []string{"orch-files:" + strings.Repeat("f", 20)}},
			},
		}
		for _, n := range c.Nodes {
			n.Engine.Registry = registry
		}
		dial := c.Nodes[0].Agent.ServeAPI()
		orch := func(line string) clitest.Result { return runOn(t, dial, line) }
		for _, line := range []string{"run --name web app:1", "run --name db db:2", "run --name fixed app@" + hash("a")} {
			orch(line).Want(t, exit.Done)
		}
		orch("image outdated -q").Want(t, exit.Done, "2 jobs checked, all up to date").WantOut(t, "")
		orch("images").WantOut(t, `REPOSITORY  TAG  IMAGE ID      CREATED  SIZE  NODES     JOBS
app         1    111111111111  1h ago   1MiB  n0,n1,n2  fixed,web
`)
		orch("image ls -a -q").WantOut(t, "111111111111\n222222222222\n")
		orch("image ls docker.io/library/app:1 -f job=web -f node=n2 -q --no-trunc").WantOut(t, hash("1")+"\n")
		orch("image ls a*:2 -o json").WantOut(t, "[]\n")

		registry.Digests = map[string]string{"app:1": hash("b")}
		c.Pass(5 * time.Second)
		orch("image outdated").Want(t, exit.Waiting, "to update web: orch update web --image app:1\n",
			"cannot tell whether db is outdated: cannot query registry docker.io").
			WantOut(t, `JOB  IMAGE  STATE     RUNNING       LATEST        SOURCE
db   db:2   unknown   dddddddddddd  -             docker.io
web  app:1  outdated  aaaaaaaaaaaa  bbbbbbbbbbbb  docker.io
`)
		orch("image outdated -q").WantOut(t, "web\n")
		orch("update web --image app:1").Want(t, exit.Done)
		orch("stop db").Want(t, exit.Done)
		orch("image outdated -a --format {{.Job}}:{{.State}}").Want(t, exit.Done).WantOut(t, "web:current\n")

		c.Crash(c.Nodes[2])
		c.Pass(time.Minute)
		orch("image ls --format {{.Nodes}}").Want(t, exit.Done, "warning: node n2 is unreachable, so its images are not listed").
			WantOut(t, "[n0 n1]\n")
	})
}
