package rest_test

import (
	"time"

	"github.com/exitae337/orchestergo/api"
)

// Values that the fake answers with. Most are also the examples in the OpenAPI document.

func oneTask() api.Task {
	code := 3
	return api.Task{ID: "web.0", Attempt: "web.0@2", Job: "web", Life: 1, Epoch: 2, TemplateHash: "0123", State: api.Running,
		Desired: "running", Node: nodeA, NodeName: "n1", Driver: "docker",
		Image: "nginx", Resources: api.Resources{CPUs: 250, Memory: 64 << 20},
		Ports: []api.Port{{Target: 80, Published: 8080, Protocol: "tcp", Mode: "host"}}, ExitCode: &code, CreatedAt: noon, StartedAt: &noon}
}

func oneExplanation() api.Explanation {
	end := noon.Add(time.Hour)
	return api.Explanation{
		Job: webJob().Spec(), Omitted: 1,
		Tasks: []api.TaskStory{{Task: oneTask(), Because: "n1 failed (connection refused)",
			Award:   &api.SheetRow{Node: nodeB, NodeName: "n2", Score: 0.875, Outcome: "accepted"},
			History: []api.Attempt{{Attempt: "web.0@1", Epoch: 1, Node: nodeA, NodeName: "n1", From: noon, Until: &end, Ended: "lost"}}}},
		Refusals: []api.RefusalGroup{{Slots: []int{1}, Asked: true, Code: "no_room",
			Reason: "needs 64GiB; 28GiB free of 31.2GiB", Retry: "capacity", Nodes: []string{"n1"}}},
	}
}

func oneSheet() api.Sheet {
	return api.Sheet{ID: "7f3a", Job: "web", Slots: []int{0}, Auctioneer: nodeA, StartedAt: noon, Known: 2,
		Bids: []api.SheetBid{{Node: nodeB, Scores: []float64{0.875, 0.5}, Terms: []api.Term{{Name: "fit", Value: 1, Weight: 2}},
			Refusal: &api.Refusal{Code: "no_room", Retry: "after", After: api.Duration(time.Second)}}},
		NotAsked: []api.NotAsked{}, Awards: []api.SheetRow{{Node: nodeB, Score: 0.875, Outcome: "accepted"}}, CallMS: 1.25}
}

func generations() []api.Generation {
	return []api.Generation{
		{Generation: 4, ETag: "4-9f3ac1d2", ID: "web-1", State: "current", Writer: nodeA,
			WriterName: "n1", Time: noon, Image: "nginx:2", Replicas: 3, Changed: []string{"image"}},
		{Generation: 3, ETag: "3-abcd", ID: "web-1", State: "replaced", Time: noon, Image: "nginx:1", Replicas: 3, Changed: []string{}},
	}
}

func oneService() api.NamedService {
	return api.NamedService{Name: "db", Project: "shop", Job: "shop-db", Ports: []int{5432}, Ingress: []api.Port{},
		Tasks: []api.ServiceTask{{Task: "shop-db.0@2", Node: nodeA, NodeName: "n1", Ports: []int{5432}, Ready: true}}}
}

func oneVolume() api.VolumeCopy {
	return api.VolumeCopy{Name: "pgdata", Node: nodeA, NodeName: "n1",
		Engine: "Q5ZJH2NC7KX4", CreatedAt: noon, Used: true, Jobs: []string{"db"}}
}

// pushed is how an image comes to two nodes, of which one has no room.
func pushed() []api.ImageCopy {
	return []api.ImageCopy{
		{Node: nodeB, NodeName: "n2", Progress: "40% of 104MiB from n1"},
		{Node: nodeA, NodeName: "n3", Error: "the disk is full"}, {Node: nodeB, NodeName: "n2", Done: true},
	}
}

func oneNode() api.Node {
	return api.Node{ID: nodeA, ShortID: nodeA.Short(), Name: "n1",
		Status: api.NodeReady, Self: true, Labels: map[string]string{"zone": "eu"},
		Drivers: []string{"docker"}, Allow: []string{"privileged"},
		Capacity: api.Resources{CPUs: 4000, Memory: 8 << 30}, SeenAt: noon, Restarting: api.Duration(time.Minute)}
}

func oneCluster() api.Cluster {
	return api.Cluster{ID: "p7nsv65s", Nodes: api.NodeCount{Known: 3, Alive: 2}, Jobs: 4, Ready: true, Synced: true, Profile: "lan",
		Versions: map[string]int{"0.11.0": 2}, Alarms: []api.Alarm{{Code: "driver", Detail: "no engine"}}}
}

func oneContainer() api.Container {
	return api.Container{ID: "c1", Driver: "docker", Node: nodeB, Attempt: "web.0@2", Job: "web", Life: 7, Epoch: 2, State: "running",
		Resources: api.Resources{CPUs: 250, Memory: 64 << 20}, Ports: []api.Port{}, StartedAt: &noon}
}

func oneComposeContainer() api.ComposeContainer {
	return api.ComposeContainer{Name: "shop-db-1", Project: "shop", Service: "db", Dir: "/srv/shop", Image: "postgres:16", Running: true,
		Volumes: []api.Volume{{Type: "volume", Source: "shop_pg", Target: "/var/lib/postgresql/data"}}}
}

func oneAside() api.Aside {
	spec := webJob().Spec()
	return api.Aside{Job: "web", Life: 7, Node: nodeB, NodeName: "n2",
		Time: noon, Reason: "node n1 did not know it", Spec: &spec, Complete: 1,
		File: "aside-1767355200000.json", Path: "/var/lib/orch/aside/aside-1767355200000.json"}
}

func oneDigest() api.Digest {
	return api.Digest{Node: nodeB, Name: "n2", Digest: "1a58423fd58c036a", Records: 9}
}

func oneVersion() api.Version {
	return api.Version{Version: "0.11.0", Wire: [2]int{4, 4}, Go: "go1.27", OS: "linux", Arch: "amd64", Commit: "0123abc"}
}

func oneSecret() api.Secret {
	return api.Secret{Name: "db-password", Version: "5d41402abc4b", Size: 7, CreatedAt: noon, UpdatedAt: noon, Jobs: []string{"db"}}
}

func oneEvent() api.Event {
	return api.Event{ID: "boot.7", Type: api.EventTaskRunning, Time: noon, Seen: noon.Add(time.Millisecond), MonoNS: 12, UID: "9f3ac1d2",
		Message: "web.0@2 on n1  after 3s", Job: "web", Life: 1, Task: "web.0", Epoch: 2, Node: nodeA, NodeName: "n1"}
}

func oneToken() api.Token {
	until := noon.Add(720 * time.Hour)
	return api.Token{Name: "ci", Role: api.DeployRole, Projects: []string{"shop"}, CreatedAt: noon, ExpiresAt: &until}
}
