package monitor_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestInspect(t *testing.T) {
	f := clitest.ExampleCluster()
	for line, want := range map[string]string{
		"inspect -o name web web.1 home":                      "web\nweb.1\nZx7TbRn1\n",
		"inspect --format {{.Replicas}} web":                  "3\n",
		"node inspect self --format {{.Name}}={{.Free.CPUs}}": "vps1=2.5\n",
		"inspect --type node -o name home":                    "Zx7TbRn1\n",
		"node inspect -o name old vps2":                       "Hc81LmPq\nJk29dQwE\n",
	} {
		clitest.Orch(f, strings.Fields(line)...).Want(t, exit.Done).WantOut(t, want)
	}
	got := clitest.Orch(f, "inspect", "web", "web.1", "vps1")
	var all []map[string]any
	if err := json.Unmarshal([]byte(got.Out), &all); err != nil || len(all) != 3 || all[0]["generation"] != 4.0 ||
		all[1]["attempt"] != "web.1@2" || all[2]["short_id"] != "8Qm3vT4k" {
		t.Errorf("got %s (%v), want an array of a job, a task and a node", got.Text(), err)
	}
	if !strings.HasPrefix(got.Out, "[\n    {\n        \"name\": \"web\"") {
		t.Errorf("got %.40q, want it indented", got.Out)
	}
	raw, err := f.Raw(t.Context(), "/v1/jobs/web")
	if got := clitest.Orch(f, "inspect", "-o", "json", "web"); err != nil || got.Out != "["+strings.TrimSpace(string(raw))+"]\n" {
		t.Errorf("-o json: got %s, want what the API says: %s", got.Text(), raw)
	}
}

func TestInspectOfWhatIsNotThere(t *testing.T) {
	got := clitest.Orch(clitest.ExampleCluster(), "inspect", "nosuch", "web", "a/b\x1b")
	if !strings.HasPrefix(got.Out, "[\n    {\n        \"name\": \"web\"") {
		t.Errorf("got %s, want what is there", got.Text())
	}
	got.Want(t, exit.NotFound,
		"error: cannot inspect \"nosuch\": no such job, task or node\nhint: to list the names, run orch jobs",
		`error: cannot inspect "a/b\x1b": no such`)
	clitest.Orch(&clitest.Fake{Err: api.Errorf(api.VolumeNotFound, "no volume is named pgdata")}, "volume", "inspect", "pgdata").Want(t, exit.NotFound)
	clitest.Orch(clitest.ExampleCluster(), "node", "inspect", "web").Want(t, exit.NotFound, "there is no node web").WantOut(t, "[]\n")
	got = clitest.Orch(clitest.ExampleCluster(), strings.Fields("inspect web --format {{.Nmae}}")...)
	got.Want(t, exit.Error, "unknown field .Nmae; available fields: .Name .Type")
}

// TestNamesOfLists tries other names of the commands that list things.
func TestNamesOfLists(t *testing.T) {
	for _, lines := range [][]string{{"jobs", "ls", "job ls"}, {"nodes", "node ls", "node list"}} {
		want := clitest.Orch(clitest.ExampleCluster(), lines[0])
		for _, line := range lines[1:] {
			clitest.Orch(clitest.ExampleCluster(), strings.Fields(line)...).Want(t, exit.Done).WantOut(t, want.Out)
		}
	}
}

func TestTasksOfANode(t *testing.T) {
	f := clitest.ExampleCluster()
	for _, name := range []string{"vps1", "self", string(f.NodeList[0].ID)} {
		clitest.Orch(f, "ps", "-q", "-f", "node="+name).Want(t, exit.Done).WantOut(t, "web.0\n")
	}
	clitest.Orch(f, "ps", "-f", "node=vps9").Want(t, exit.NotFound, "there is no node vps9")
	f.TasksAt = clitest.Steps(nil)
	clitest.Orch(f, "ps", "-q").Want(t, exit.Done).WantOut(t, "")
}
