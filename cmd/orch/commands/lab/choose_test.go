package lab

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/lab/daemon"
)

func TestChooseNodes(t *testing.T) {
	nodes := []daemon.Node{{Name: "n1", State: "dead"}, {Name: "n2", State: "up"}, {Name: "n3", State: "frozen"}, {Name: "n4", State: "up"}}
	for sides, want := range map[string]string{"any/n2": "n4/n2", "n4 any/": "n4 n2/", "n4/any": "n4/n2", "any any/any": "too few nodes"} {
		first, second, _ := strings.Cut(sides, "/")
		from, to := strings.Fields(first), strings.Fields(second)
		_, err := chooseNodes(nodes, from, to)

		got := strings.Join(from, " ") + "/" + strings.Join(to, " ")
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", sides, got, want)
		}
	}

	if got, err := chooseNodes(nodes, []string{"any", "any"}); err != nil || len(got) != 2 || got[0] == got[1] {
		t.Errorf("got %q and %v, want two different nodes", got, err)
	}
}
