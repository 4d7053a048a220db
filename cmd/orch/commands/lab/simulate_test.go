package lab_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
)

func TestSimulate(t *testing.T) {
	t.Chdir(t.TempDir())
	testkit.Write(t, "nodes.csv", "cpus,memory\n64,64GiB\n4,4GiB\n")
	testkit.Write(t, "tasks.csv", "name,cpus,memory,replicas,duration\nweb,1,1GiB,2,5s\noff,1,1GiB,0,\n")
	testkit.Write(t, "half.csv", "cpus,memory,replicas\n1,1GiB,1.5\n")
	testkit.Write(t, "quote.csv", "cpus,memory\n\"1,1GiB\n")

	for _, tt := range []struct {
		flags, want string
		code        int
	}{
		{"", "warning: tasks.csv: ignoring columns: duration\n", 0},
		{"-o json", `"services_lost":0,"decisions_per_second"`, 0},
		// Without the term siblings, both replicas go to the large node.
		{"--weights siblings=0 --weights fit=2,balance=0", "0 (0-0)\nsiblings=0 ", 0},
		{"--weights siblings=0 --weights fit=2,balance=0", "1 (1-1)\nfit=2,balance=0 ", 0},
		{"--weights fit=1 -o json", `"weights":{"fit":1},"runs":10`, 0},
		{"--repeat 2 -o json", `"services_lost":{"median":0,"low":null,"high":null}`, 0},
		{"--repeat 2 -o json", `"results":[{"rule":"orch with moves","allocated":{"cpu":{"first_refusal":1,`, 0},
		{"--weights zone=3", "changing zone has no effect", 0},
		{"--weights fit", "expected TERM=WEIGHT", 2},
		{"--weights fat=1", `unknown term "fat"`, 2},
		{"--weights fit=1,fit=2", "fit is given twice", 2},
		{"--weights fit=-1", "from 0 to 100", 2},
		{"--weights fit=NaN", "from 0 to 100", 2},
		{"--repeat 0", "--repeat must be from 1", 2},
		{"--tasks half.csv", `line 2: replicas: "1.5" is not a whole number`, 2},
		{"--tasks quote.csv", "line 2", 2},
	} {
		got := clitest.Orch(&clitest.Fake{}, strings.Fields("simulate --nodes nodes.csv --tasks tasks.csv "+tt.flags)...)
		if got.Code != tt.code || !strings.Contains(got.Out+got.Err, tt.want) {
			t.Errorf("%q: got %s\nwant exit code %d and %q", tt.flags, got.Text(), tt.code, tt.want)
		}
	}
}
