package trace_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/trace"
)

// A cluster that packs is nearly as full at the first refusal as with full knowledge, although what a node
// knows of the others is old.
func TestPackingWithOldNews(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	var nodes []trace.Node
	for i := range 60 {
		nodes = append(nodes, trace.Node{Name: fmt.Sprint("n", i), Has: api.Resources{CPUs: 32 * api.Core, Memory: 128 << 30}})
	}
	var tasks []trace.Task
	for range 200 {
		tasks = append(tasks, trace.Task{Needs: api.Resources{CPUs: api.CPUs(1+rng.IntN(8)) * api.Core, Memory: 4 << 30}})
	}
	cfg := trace.Config{Pack: true, Rate: 100, Gossip: time.Second, Seed: 1}
	got, best := trace.Place(nodes, tasks, trace.Orch, cfg), trace.Place(nodes, tasks, trace.BestFit, cfg)
	if got.Allocated["cpu"].FirstRefusal < 0.97*best.Allocated["cpu"].FirstRefusal {
		t.Errorf("at the first refusal %v of the CPUs are allocated, want about the %v of best fit",
			got.Allocated["cpu"], best.Allocated["cpu"])
	}
	if again := trace.Place(nodes, tasks, trace.Orch, cfg); !reflect.DeepEqual(again, got) {
		t.Errorf("the same seed gives %+v, and then %+v", got, again)
	}
}

// Spreading leaves no node free for the large task, unless small tasks move.
func TestMovesMakeRoom(t *testing.T) {
	node := trace.Node{Has: api.Resources{CPUs: 8 * api.Core, Memory: 8 << 30}}
	nodes := []trace.Node{node, node, node}
	small := trace.Task{Needs: api.Resources{CPUs: 2 * api.Core, Memory: 2 << 30}, Replicas: 2}
	tasks := []trace.Task{small, small, small, {Needs: node.Has}}

	if got := trace.Place(nodes, tasks, trace.Orch, trace.Config{}); got.Allocated["cpu"].FirstRefusal != 0.5 {
		t.Errorf("without moves: got %+v, want a refusal when half of the CPUs are allocated", got)
	}
	if got := trace.Place(nodes, tasks, trace.OrchWithMoves, trace.Config{}); got.Allocated["cpu"].FirstRefusal != 1 || got.Moves != 2 {
		t.Errorf("got %+v, want a full cluster after two moves", got)
	}
}

// The files are read as people and spreadsheets save them.
func TestRead(t *testing.T) {
	want := []trace.Node{{Name: "a", Has: api.Resources{CPUs: 1500, Memory: 2 << 30}}}
	for _, text := range []string{
		"name,cpus,memory\na,1.5,2GiB\n",
		"\ufeffname;cpu;memory\r\na;1.5;2GiB\r\n",
		"sn,cpu_milli,memory_mib,gpu\na,1500,2048,0",
		"name,cpu_milli,memory_mib\na,1500.0,2048.0\n",
		"name,cpus,memory\na,1.5,2GiB\nTotal,1.5,2GiB\n\n",
		"name,cpu_milli,memory_mib\na,1.5E+03,2048\n,,\nTotal,1500,2048\n,,\n",
		"name;cpus;memory\ra;1.5;2GiB\r",
		" \nname;cpus;memory\n \t\n;;\na;1.5;2GiB\n\u00a0 ",
		"name;cpus;memory\na;1,5;2,0GiB\n",
		"name;cpu_milli;memory_mib\na;1,5E+03;2048,00\n",
		"Memory\tCPUs\tName\n2GiB\t1.5\ta\n",
	} {
		got, _, err := trace.ReadNodes(strings.NewReader(text))
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %+v, %v; want %+v", text, got, err, want)
		}
	}
	for text, want := range map[string]string{
		"":                           "the file has no rows",
		"name,cpus,memory\n":         "no rows after the header",
		"name,cores\na,1\n":          "required columns are missing (found name, cores)",
		"cpus,memory\n1,1GiB\nx,1\n": "line 3: ",
		"cpus,memory\r \rx,1\r":      "line 3: ",
		"cpus\tmemory\n1\t1,024MiB":  "line 2: ",
		"cpus;memory_mib\n1;4,000":   "line 2: ",
		"cpus,memory\n0,1GiB\n":      "line 2: a node needs cpus and memory",
	} {
		if _, _, err := trace.ReadNodes(strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got the error %v, want one with %q", text, err, want)
		}
	}
}

// endless is a file that never ends.
type endless struct{}

func (endless) Read(b []byte) (int, error) { return len(b), nil }

func TestReadRefusesAHugeFile(t *testing.T) {
	if _, _, err := trace.ReadTasks(endless{}); err == nil || !strings.Contains(err.Error(), "larger than the limit") {
		t.Errorf("got %v, want a refusal", err)
	}
}
