package year

import "testing"

// With six nodes, a change is acknowledged before all of them have stored it. The year checks what
// the connected node shows at the instant at which each command exits.
func TestNodeChangeIsVisibleWhenItsCommandExits(t *testing.T) {
	inYear(t, setup{machines: 6}, func(y *year) {
		for _, asked := range y.machines[3:] {
			y.do("%[1]s: orch node label m1 by=%[1]s", asked).want(0)
			y.do("%s: orch node cordon m1", asked).want(0)
			y.do("%s: orch node drain m1 -d --format {{.Status}}", asked).want(0, "drained")
			y.do("%s: orch node resume m1 --format {{.Status}}", asked).want(0, "ready")
		}
	})
}
