package docker_test

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// seesEnd waits until the node does not have the alert any more.
func seesEnd(o rig.OnCall, ended api.Alert) {
	o.T.Helper()
	o.SeesNo(ended.ID, []*lab.Node{o.At}, func(a api.Alert) bool { return a.ID == ended.ID })
}
