package standby

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func TestWhichCopiesMayGo(t *testing.T) {
	type (
		nodes   = []api.NodeID
		holders = map[api.NodeID]bool
	)
	// The copy is on node b, and the service runs on r.
	lone := func(h holders) use {
		return use{owners: nodes{"r"}, runners: nodes{"r"}, standbys: nodes{"c", "b", "a"}, holders: h}
	}
	both := holders{"r": true, "s": true}

	for _, tt := range []struct {
		name                  string
		uses                  []use
		unneeded, hasOriginal bool
		dispensable, surplus  bool
	}{
		{name: "the second copy", uses: []use{lone(holders{"r": true})}, dispensable: true},
		{name: "a copy on a lower node", uses: []use{lone(holders{"r": true, "a": false})}, dispensable: true, surplus: true},
		{name: "a copy on a higher node", uses: []use{lone(holders{"r": true, "c": false})}, dispensable: true},
		{name: "an ordinary image on a higher node", uses: []use{lone(holders{"r": true, "c": true})}, dispensable: true, surplus: true},
		{name: "the runner is silent", uses: []use{lone(holders{"a": false})}},
		{name: "another job wants it", uses: []use{lone(holders{"r": true, "a": false}), lone(holders{"r": true})}, dispensable: true},
		{name: "two runners", uses: []use{{owners: nodes{"r", "s"}, runners: nodes{"r", "s"}, holders: both}}, dispensable: true, surplus: true},
		{name: "a former runner is unsuitable", uses: []use{{owners: nodes{"r", "s"}, runners: nodes{"r"}, holders: both}}, dispensable: true},
		{name: "a stopped job", uses: []use{{owners: nodes{"r"}, holders: holders{"r": true}}}, dispensable: true},
		{name: "a task starts here", uses: []use{{isHere: true}, lone(holders{"r": true, "a": false})}, hasOriginal: true},
		{name: "the previous version", uses: []use{{}}, hasOriginal: true, dispensable: true},
		{name: "the last copy of the previous version", uses: []use{{}}},
		{name: "an unreadable job", hasOriginal: true, dispensable: true},
		{name: "an earlier release", unneeded: true, hasOriginal: true, dispensable: true, surplus: true},
		{name: "the last copy of an earlier release", unneeded: true, dispensable: true},
	} {
		c := heldCopy{self: "b", uses: tt.uses, hasOriginal: tt.hasOriginal}
		if !tt.unneeded {
			c.Names = []string{"app"}
		}
		if c.isDispensable() != tt.dispensable || c.isSurplus() != tt.surplus {
			t.Errorf("%s: got dispensable %t and surplus %t, want %t and %t", tt.name, c.isDispensable(), c.isSurplus(), tt.dispensable, tt.surplus)
		}
	}
}
