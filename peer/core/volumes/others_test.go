package volumes_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/runtime"
)

func TestDataOfOtherClusters(t *testing.T) {
	data := runtime.Mount{Volume: "data", Path: "/volumes/data", Exists: true}
	read := runtime.Mount{Volume: "data", Path: "/volumes/data", Exists: true, ReadOnly: true}
	dir := runtime.Mount{Path: "/srv/pg"}
	socket := runtime.Mount{Path: "/run/docker.sock"}
	runs := func(m runtime.Mount) volumes.OtherClusters {
		return volumes.OtherClusters{Containers: []runtime.OtherContainer{{Cluster: "live", Running: true, Mounts: []runtime.Mount{m}}}}
	}
	ended := []runtime.OtherContainer{{Cluster: "live", Mounts: []runtime.Mount{data, dir}}}
	agents := []runtime.OtherNode{{Cluster: "live"}}
	fresh, owner := nodetest.NewVolumeNode(t), nodetest.NewVolumeNode(t)
	testkit.Must(t, createVolume(owner))
	for name, tt := range map[string]struct {
		node   *nodetest.VolumeNode
		mount  runtime.Mount
		others volumes.OtherClusters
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
		"a cluster that is given up":         {fresh, data, volumes.OtherClusters{Containers: ended}, false},
		"an idle volume beside a live agent": {fresh, data, volumes.OtherClusters{Agents: agents}, true},
		"a directory whose task restarts":    {fresh, dir, volumes.OtherClusters{Containers: ended, Agents: agents}, true},
		"a new volume beside a live agent":   {fresh, runtime.Mount{Volume: "new"}, volumes.OtherClusters{Agents: agents}, false},
		"our own volume beside a rehearsal":  {owner, data, volumes.OtherClusters{Agents: agents}, false},
	} {
		if why := tt.node.Volumes.WhyUsedByOtherCluster(tt.mount, tt.others); (why != nil) != tt.want {
			t.Errorf("%s: got the reason %q, want one: %t", name, why, tt.want)
		}
	}
}
