package core_test

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/runtime"
)

func TestDataOfOtherClusters(t *testing.T) {
	data := runtime.Mount{Volume: "data", Path: "/volumes/data", Exists: true}
	read := runtime.Mount{Volume: "data", Path: "/volumes/data", Exists: true, ReadOnly: true}
	dir := runtime.Mount{Path: "/srv/pg"}
	socket := runtime.Mount{Path: "/run/docker.sock"}
	runs := func(m runtime.Mount) volumes.Others {
		return volumes.Others{Containers: []runtime.OtherContainer{{Cluster: "live", Running: true, Mounts: []runtime.Mount{m}}}}
	}
	ended := []runtime.OtherContainer{{Cluster: "live", Mounts: []runtime.Mount{data, dir}}}
	agents := []runtime.OtherNode{{Cluster: "live"}}
	fresh, owner := newVault(t), newVault(t)
	testkit.Must(t, owner.create(t))
	for name, tt := range map[string]struct {
		node   *vault
		mount  runtime.Mount
		others volumes.Others
		want   bool
	}{
		"the same volume":                    {fresh, data, runs(data), true},
		"a volume that both have recorded":   {owner, data, runs(data), true},
		"they only read it":                  {fresh, data, runs(read), true},
		"we only read it":                    {fresh, read, runs(data), true},
		"its files by their path":            {fresh, runtime.Mount{Path: "/volumes/data/base"}, runs(data), true},
		"their directory as a volume":        {fresh, runtime.Mount{Volume: "new", Path: dir.Path}, runs(dir), true},
		"a directory beside theirs":          {fresh, runtime.Mount{Path: "/srv/pg2"}, runs(dir), false},
		"a directory that they read":         {fresh, dir, runs(runtime.Mount{Path: "/srv", ReadOnly: true}), false},
		"a socket":                           {fresh, socket, runs(socket), false},
		"a cluster that is given up":         {fresh, data, volumes.Others{Containers: ended}, false},
		"an idle volume beside a live agent": {fresh, data, volumes.Others{Agents: agents}, true},
		"a directory whose task restarts":    {fresh, dir, volumes.Others{Containers: ended, Agents: agents}, true},
		"a new volume beside a live agent":   {fresh, runtime.Mount{Volume: "new"}, volumes.Others{Agents: agents}, false},
		"our own volume beside a rehearsal":  {owner, data, volumes.Others{Agents: agents}, false},
	} {
		if why := tt.node.Volumes().WhyTheirs(tt.mount, tt.others); (why != nil) != tt.want {
			t.Errorf("%s: got the reason %q, want one: %t", name, why, tt.want)
		}
	}
}

// has records that the node of that name has the volume pgdata. Only n1 to n4 are members.
func (c *watched) has(node, engine string, v record.Volume) {
	v.Node = cmp.Or(v.Node, api.NodeID(node))
	v.NodeName = node
	v.Key = record.VolumeKey{Name: "pgdata", Engine: engine}
	v.Stamp = gossip.Stamp{Major: 5, Minor: 1, Writer: "w"}
	r, err := v.Record(c.now)
	testkit.Must(c.t, err)
	c.take(r)
}

func TestOnlyALostVolumeIsReplaced(t *testing.T) {
	primary := record.Volume{Priority: 1}
	replica := record.Volume{Replica: true, Priority: record.GivenUp}
	bound := record.Volume{Options: api.NamedVolume("pgdata", "/mnt/pg").Options}
	for name, tt := range map[string]struct {
		on   map[string]record.Volume
		want bool
	}{
		"its node was removed":       {map[string]record.Volume{"removed": primary}, true},
		"that of its copy too":       {map[string]record.Volume{"removed": primary, "gone": replica}, true},
		"this node has lost it":      {map[string]record.Volume{"n1": primary}, true},
		"a member has it":            {map[string]record.Volume{"n2": primary}, false},
		"a member has a copy":        {map[string]record.Volume{"removed": primary, "n2": replica}, false},
		"a copy is all that is left": {map[string]record.Volume{"n1": primary, "n2": replica}, false},
		"this node has old data":     {map[string]record.Volume{"removed": primary, "n1": {}}, false},
		"its disk may be unmounted":  {map[string]record.Volume{"n1": bound}, false},
	} {
		c := newWatched(t, 0)
		for node, v := range tt.on {
			c.has(node, "engineof"+node, v)
		}
		if got := c.Volumes().Replaces("pgdata", true, c.now); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}

func TestNewestFoundDataComeFirst(t *testing.T) {
	c := newWatched(t, 0)
	c.has(string(record.FormerNode), record.FormerEngine, record.Volume{})
	found := func(incarnation, changed int64, replica bool) []alerts.Condition {
		return []alerts.Condition{alerts.DataFound("pgdata", incarnation, replica, time.Unix(changed, 0))}
	}
	const unranked = "one of 2, and their times do not tell the newest: node "
	for _, tt := range []struct {
		n2, n3 []alerts.Condition
		want   [2]string
	}{
		{found(1, 100, false), found(2, 200, false), [2]string{"newest of 2: node n3", "older than on n3: node n2"}},
		{found(1, 200, false), found(2, 100, false), [2]string{"newest of 2: node n2", "older than on n2: node n3"}},
		{found(1, 100, false), found(2, 100, false), [2]string{unranked + "n3", unranked + "n2"}},
		{found(1, 100, false), found(2, 0, false), [2]string{unranked + "n2", unranked + "n3"}},
		{found(1, 200, true), found(2, 100, false), [2]string{"the copy on n2 is of a later moment", "node n2 has a copy"}},
	} {
		reports := map[api.NodeID][]alerts.Condition{nodeID("n2"): tt.n2, nodeID("n3"): tt.n3}
		var got []string
		for _, a := range alerts.List(alerts.Input{World: c.World(c.now), Reports: reports}) {
			if a.Kind == api.AlertDataFound {
				got = append(got, a.Message)
			}
		}
		if len(got) != 2 || !strings.Contains(got[0], tt.want[0]) || !strings.Contains(got[1], tt.want[1]) {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
}

func TestFoundDataAreInDoubtWhileNodesStillLook(t *testing.T) {
	c := newWatched(t, 0)
	c.has(string(record.FormerNode), record.FormerEngine, record.Volume{})
	c.reports = map[api.NodeID][]alerts.Condition{nodeID("n2"): {alerts.DataFound("pgdata", 1, false, c.now)}}
	c.others[2].Since = c.now
	for _, want := range []bool{true, false} {
		c.pass(15 * time.Second)
		got := c.wants("after the restore", "data_found/pgdata/"+nodeID("n2").Short()).Message
		if strings.Contains(got, "wait a moment") != want {
			t.Errorf("got %q, want advice to wait: %t", got, want)
		}
	}
}

func TestServiceWaitsForTheJobThatFillsItsVolume(t *testing.T) {
	c := newWatched(t, 0)
	c.has("n1", "engineofn1", record.Volume{Filling: record.Filling{TakenEmpty: true, FillFor: []string{"pg"}}})
	pg := c.Job("db").Spec
	pg.Name = "pg"
	pg.Volumes = []api.Volume{{Type: "volume", Source: "pgdata", Target: "/data"}}
	c.add(func(j *api.Job) {
		j.Type = api.BatchJob
		j.Restart.Policy = "on-failure"
		j.Volumes = pg.Volumes
	})
	got := c.Bid(nodeID("n2"), bidding.Call{Wire: wire.MaxVersion, Job: pg, Slots: []int{0}}, core.LocalFacts{}, c.now).Refusal
	if want := "waits until job app has filled"; got == nil || !strings.Contains(got.Reason, want) {
		t.Errorf("got the refusal %+v, want %q", got, want)
	}
}

func TestVolumesOfATaskAreFilledOnOneNode(t *testing.T) {
	for node, refused := range map[string]bool{"n1": false, "n2": true, "removed": false} {
		c := newWatched(t, 0)
		c.has(node, "engineof"+node, record.Volume{Node: nodeID(node), Filling: record.Filling{TakenEmpty: true}})
		c.add(func(j *api.Job) {
			j.Volumes = []api.Volume{{Type: "volume", Source: "pgdata", Target: "/data"}, {Type: "volume", Source: "wal", Target: "/wal"}}
		})
		c.write(change.Stop("app", api.WriteOptions{}))
		if err := c.Volumes().MayTake("wal", volumes.NoData); (err != nil) != refused {
			t.Errorf("with the other volume on %s: got %v, want a refusal: %t", node, err, refused)
		}
	}
}
