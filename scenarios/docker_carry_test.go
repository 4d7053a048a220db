package scenarios_test

import (
	"testing"
)

// TestDockerCarry runs a database with a named volume, and counts its starts in a file there. The count has to go on when the
// task moves to another node, back, and away from a node that drains.
func TestDockerCarry(t *testing.T) {
	t.Parallel()
	ctx, lab, _ := startWithSecond(t, 2)
	types := typist(ctx, t, lab, lab.Nodes()[0])
	db, name := counter(t, lab)
	submit(ctx, t, lab.Nodes()[0], db)
	runsFor(ctx, t, lab, 1)
	home := nodeOf(ctx, t, lab, "db.0")
	other := others(lab, home)[0]

	moved := types(0, "move", "db.0", other.Name)
	says(t, "the move", moved.Stderr, "db.0: copies its data to "+other.Name)
	runsFor(ctx, t, lab, 2)
	isOn(ctx, t, lab, "db.0", other)
	types(0, "move", "db.0", home.Name)
	runsFor(ctx, t, lab, 3)
	types(0, "node", "drain", home.Name, "--timeout", "1m")
	runsFor(ctx, t, lab, 4)
	isOn(ctx, t, lab, "db.0", other)
	types(0, "rm", "--volumes", "db")
	awaitNoVolume(ctx, t, lab.Engine(), name)
}
