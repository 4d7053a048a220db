package nodes_test

import (
	"fmt"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestOnlyOneNodeWorks has a program that ends at once on all nodes but one. Commands that wait for it end well,
// since it runs there in the end. A program that works nowhere makes them fail.
func TestOnlyOneNodeWorks(t *testing.T) {
	idle := rig.ParallelLong(t)
	ctx, lab := rig.StartLab(t, 3, lab.Config{})
	idle()
	types := rig.Typist(ctx, t, lab, lab.Nodes()[0])
	program := []string{"--driver", "process", "--restart", "on-failure", "--", "sh", "-c"}
	works := fmt.Sprintf(`[ "$ORCH_NODE" = %s ] || exit 3; exec sleep 1d`, lab.Nodes()[2].ID())
	for i := range 3 { // wherever the first attempt is
		name := fmt.Sprintf("web%d", i)
		types(0, append(append([]string{"run", "--name", name}, program...), works)...)
	}
	types(0, "scale", "web0=3")
	types(0, "restart", "web1")
	rig.Says(t, "a program that works nowhere",
		types(6, append(append([]string{"run", "--name", "wrong"}, program...), "exit 3")...).Stderr, "exited with code 3")
}
