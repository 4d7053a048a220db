package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestInspect(t *testing.T) {
	f := exampleCluster()
	for line, want := range map[string]string{
		"inspect -o name web web.1 home":                      "web\nweb.1\nZx7TbRn1\n",
		"inspect --format {{.Replicas}} web":                  "3\n",
		"node inspect self --format {{.Name}}={{.Free.CPUs}}": "vps1=2.5\n",
		"inspect --type node -o name home":                    "Zx7TbRn1\n",
		"node inspect -o name old vps2":                       "Hc81LmPq\nJk29dQwE\n",
	} {
		orch(f, strings.Fields(line)...).want(t, exit.Done).wantOut(t, want)
	}
	got := orch(f, "inspect", "web", "web.1", "vps1")
	var all []map[string]any
	if err := json.Unmarshal([]byte(got.out), &all); err != nil || len(all) != 3 || all[0]["generation"] != 4.0 ||
		all[1]["attempt"] != "web.1@2" || all[2]["short_id"] != "8Qm3vT4k" {
		t.Errorf("got %s (%v), want an array of a job, a task and a node", got.text(), err)
	}
	if !strings.HasPrefix(got.out, "[\n    {\n        \"name\": \"web\"") {
		t.Errorf("got %.40q, want it indented", got.out)
	}
	raw, err := f.Raw(t.Context(), "/v1/jobs/web")
	if got := orch(f, "inspect", "-o", "json", "web"); err != nil || got.out != "["+strings.TrimSpace(string(raw))+"]\n" {
		t.Errorf("-o json: got %s, want what the API says: %s", got.text(), raw)
	}
}

func TestInspectOfWhatIsNotThere(t *testing.T) {
	got := orch(exampleCluster(), "inspect", "nosuch", "web", "a/b\x1b")
	if !strings.HasPrefix(got.out, "[\n    {\n        \"name\": \"web\"") {
		t.Errorf("got %s, want what is there", got.text())
	}
	got.want(t, exit.NotFound,
		"error: cannot inspect \"nosuch\": there is no job, task or node of that name\nhint: orch jobs",
		`error: cannot inspect "a/b\x1b": there is no`)
	orch(&fake{err: api.Errorf(api.VolumeNotFound, "no volume is named pgdata")}, "volume", "inspect", "pgdata").want(t, exit.NotFound)
	orch(exampleCluster(), "node", "inspect", "web").want(t, exit.NotFound, "there is no node web").wantOut(t, "[]\n")
	got = orch(exampleCluster(), strings.Fields("inspect web --format {{.Nmae}}")...)
	got.want(t, exit.Error, "there is no field .Nmae; there are .Name .Type")
}

// TestNamesOfLists tries other names of the commands that list things.
func TestNamesOfLists(t *testing.T) {
	for _, lines := range [][]string{{"jobs", "ls", "job ls"}, {"nodes", "node ls", "node list"}} {
		want := orch(exampleCluster(), lines[0])
		for _, line := range lines[1:] {
			orch(exampleCluster(), strings.Fields(line)...).want(t, exit.Done).wantOut(t, want.out)
		}
	}
}

func TestTasksOfANode(t *testing.T) {
	f := exampleCluster()
	for _, name := range []string{"vps1", "self", string(f.nodes[0].ID)} {
		orch(f, "ps", "-q", "-f", "node="+name).want(t, exit.Done).wantOut(t, "web.0\n")
	}
	orch(f, "ps", "-f", "node=vps9").want(t, exit.NotFound, "there is no node vps9")
	f.tasks = steps(nil)
	orch(f, "ps", "-q").want(t, exit.Done).wantOut(t, "")
}
