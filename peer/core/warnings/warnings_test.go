package warnings_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/warnings"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A writeCase is a write to a cluster of four nodes. Its job db runs on n1, with the volume data and one copy.
//
// A request is "put JOB FIELDS", "stop JOB", "restart JOB" or "remove JOB". The fields are JSON, and replace those of the stored job.
type writeCase struct {
	prepare func(cluster) // may be nil
	setup   []string
	request string

	want    api.WarningCode // "" stands for no warning at all
	detail  string
	refused bool
}

const (
	inShop      = `"labels":{"orch.project":"shop"}`
	fromAnn     = `"labels":{"orch.project":"shop","orch.origin":"example.com/ann/shop"}`
	fromBob     = `"labels":{"orch.project":"shop","orch.origin":"example.com/bob/shop"}`
	onData      = `"volumes":[{"type":"volume","source":"data","target":"/data"}]`
	onUploads   = `"volumes":[{"type":"volume","source":"uploads","target":"/uploads"}]`
	postgres    = `"image":"postgres:17","volumes":[{"type":"volume","source":"pg","target":"/var/lib/postgresql/data"}]`
	onDirectory = `"volumes":[{"type":"bind","source":"/srv/app","target":"/data"}]`
	onItsVolume = `"volumes":[{"type":"volume","source":"app","target":"/data","options":{"type":"none","o":"bind","device":"/srv/app"}}]`
	onN1        = `"constraints":["node.name==n1"]`
	guardedWiki = `put wiki {"domains":[{"name":"a.lan","allow":["10.0.0.0/8"]}]}`
	loginWiki   = `put wiki {"domains":[{"name":"a.lan","forward_auth":"login:80"}]}`
	onNFS       = `"volumes":[{"type":"volume","source":"nfs","target":"/data","options":{"type":"nfs","device":":/db"}}]`
	inBlog      = `"labels":{"orch.project":"blog"}`
	onProxy     = `"labels":{"orch.networks":"proxy"}`
	marksProxy  = `"labels":{"orch.networks":"proxy","orch.internal-networks":"proxy"}`
	stepOfDB    = `put step {"type":"batch","labels":{"orch.pre-start.of":"db"},` + onData + `}`
)

var writeCases = map[string]writeCase{
	"a new variable":   {request: `put db {"env":{"A":"1"}}`},
	"a restart":        {request: "restart db"},
	"a removal":        {request: "remove db"},
	"more copies":      {request: `put db {"copies":2}`},
	"a guarded domain": {request: guardedWiki},

	"directory on another node": {
		prepare: func(c cluster) { c.addDirectory("app", "n2") },
		setup:   []string{"put app {" + onDirectory + "}"},
		request: "put app {" + onN1 + "," + onItsVolume + "}",
		want:    api.WarnOtherData, detail: "the newest data of /srv/app is on node n2", refused: true,
	},
	"directory that has moved as a volume": {
		prepare: movedVolume,
		setup:   []string{"put app {" + inShop + "," + onItsVolume + "}"},
		request: "put app {" + onN1 + "," + onDirectory + "}",
		want:    api.WarnDataBarred, detail: "the data of /srv/app is in volume app on node n2", refused: true,
	},
	"leftover step": {
		setup: []string{stepOfDB, "stop step"}, request: "restart step",
		want: api.WarnStepBlocked, detail: "would write to data while job db uses it", refused: true,
	},
	"stop of a leftover step": {setup: []string{stepOfDB}, request: "stop step"},
	"placeholder as a value": {
		request: `put db {"env":{"PW":"(hidden)"}}`,
		want:    api.WarnHiddenValue, detail: "the value of PW is the placeholder (hidden)", refused: true,
	},
	"placeholder that is already stored": {setup: []string{`put db {"env":{"PW":"(hidden)"}}`}, request: `put db {"user":"www"}`},
	"job of another project": {
		setup: []string{`put app {"labels":{"orch.project":"blog"}}`}, request: "put app {" + inShop + "}",
		want: api.WarnProjectChanged, detail: "job app belongs to project blog, not to project shop", refused: true,
	},
	"name of a removed job": {setup: []string{"put app {" + fromAnn + "}", "remove app"}, request: "put app {}"},
	"project from elsewhere": {
		setup: []string{"put app {" + fromAnn + "}"}, request: "put api {" + fromBob + "}",
		want: api.WarnOtherOrigin, detail: "it was deployed from example.com/ann/shop", refused: true,
	},
	"service without its origin": {
		setup: []string{"put app {" + fromAnn + "}"}, request: "put app {" + inShop + "}",
		want: api.WarnOtherOrigin, detail: "job app is a service of a Compose project", refused: true,
	},
	"rest of a project that has moved": {
		setup: []string{"put app {" + fromAnn + "}", "put api {" + fromBob + "}"}, request: "put app {" + fromBob + "}",
	},
	"removal of a service": {setup: []string{"put app {" + fromAnn + "}"}, request: "remove app"},

	"no copies": {
		request: `put db {"copies":0,"copy_every":"0s","max_pause":"0s"}`,
		want:    api.WarnCopiesDeleted, detail: "volume data will lose 1 of its copies",
	},
	"mistyped volume": {
		request: `put db {"volumes":[{"type":"volume","source":"dtaa","target":"/data"}]}`,
		want:    api.WarnDataLeft, detail: "db.0 no longer uses volume data, which stays on node n1",
	},
	"another mount beside a barred one": {
		prepare: movedVolume,
		setup:   []string{"put app {" + inShop + "," + onN1 + "," + onDirectory + "}"},
		request: `put app {"volumes":[{"type":"bind","source":"/srv/app","target":"/data"},{"type":"bind","source":"/srv/b","target":"/b"}]}`,
	},
	"replica of a database, which waits": {
		setup: []string{"put pg {" + postgres + "}"}, request: `put pg {"replicas":2}`,
	},
	"database under a second name, which waits": {
		setup: []string{"put pg {" + inShop + "," + postgres + "}"}, request: "put pg2 {" + inShop + "," + postgres + "}",
	},
	"replicas that share uploads": {
		setup: []string{"put app {" + onUploads + "}"}, request: `put app {"replicas":3}`,
		want: api.WarnSharedData, detail: "the tasks of job app share the volume uploads",
	},
	"volumes on two nodes": {
		prepare: func(c cluster) { c.addVolume("va", "n2", record.Volume{}); c.addVolume("vb", "n3", record.Volume{}) },
		request: `put app {"volumes":[{"type":"volume","source":"va","target":"/a"},{"type":"volume","source":"vb","target":"/b"}]}`,
		want:    api.WarnDataSplit, detail: "volume va is on node n2 and volume vb is on node n3",
	},
	"volume of another project": {
		prepare: func(c cluster) { c.addVolume("shop_db_data", "n2", record.Volume{Project: "shop_db"}) },
		request: `put app {` + inShop + `,"volumes":[{"type":"volume","source":"shop_db_data","target":"/data"}]}`,
		want:    api.WarnForeignVolume, detail: "uses the volume shop_db_data of project shop_db",
	},
	"network volume": {
		request: `put app {"volumes":[{"type":"volume","source":"nfs","target":"/data","options":{"type":"nfs","device":":/db"}}]}`,
		want:    api.WarnNetworkVolume, detail: "job app writes to the network volume nfs",
	},
	"bypassed guard": {
		setup:   []string{guardedWiki},
		request: `put api {"ports":[{"published":8080,"target":80}],"domains":[{"name":"a.lan","path":"/api"}]}`,
		want:    api.WarnDomainAccess, detail: "job api also publishes port 8080, which bypasses the access rules of a.lan",
	},
	"login service scaled to zero": {
		setup: []string{"put login {}", loginWiki}, request: `put login {"replicas":0}`,
		want: api.WarnLoginMissing, detail: "a.lan now rejects all requests",
	},
	"login service stopped": {
		setup: []string{"put login {}", loginWiki}, request: "stop login",
		want: api.WarnLoginMissing, detail: "a.lan now rejects all requests",
	},
	"taken name": {
		setup: []string{
			"put shop-db {" + inShop + "}",
			`put infra-pg {"labels":{"orch.project":"infra","orch.networks":"shared"},"aliases":["db"]}`,
			`put wiki-app {"labels":{"orch.project":"wiki","orch.networks":"shared"}}`,
		},
		request: `put shop-db {"labels":{"orch.project":"shop","orch.networks":"shared"}}`,
		want:    api.WarnNameTaken, detail: "job shop-db takes the name db from job infra-pg",
	},
	"lost internal network": {
		prepare: isolate,
		setup: []string{
			`put edge {"labels":{"orch.networks":"proxy"}}`,
			`put mark {"labels":{"orch.networks":"proxy","orch.internal-networks":"proxy"}}`,
		},
		request: "remove mark",
		want:    api.WarnEgressChanged, detail: "edge can now reach the LAN and the internet",
	},
	"missing secret": {request: `put app {"secrets":[{"secret":"key"}]}`, want: api.WarnSecretMissing, detail: `secret "key" does not exist`},
	"locked project": {
		prepare: func(c cluster) {
			c.learn(&record.ProjectLock{Project: "shop", Deploy: "K7QW2M4X", Deployer: "ann@laptop", Since: c.Now, Stamp: stamp})
		},
		request: "put app {" + inShop + "}",
		want:    api.WarnProjectLocked, detail: "ann@laptop is deploying project shop",
	},
	"only canaries": {
		setup: []string{`put app {"replicas":2}`}, request: `put app {"image":"app:2","update":{"canary":2}}`,
		want: api.WarnNoCanary, detail: "canary 2 would replace every task: the job has only 2 tasks",
	},
	"batch job starts over": {
		prepare: func(c cluster) { c.write(`put import {"type":"batch"}`); c.addTask("import", "n2") },
		request: `put import {"env":{"A":"1"}}`,
		want:    api.WarnWorkRepeated, detail: "restarts batch job import from the beginning, repeating 1 task",
	},
	"batch job that has not begun": {setup: []string{`put import {"type":"batch"}`}, request: `put import {"env":{"A":"1"}}`},
	"batch job keeps its progress": {
		prepare: func(c cluster) { c.write(`put import {"type":"batch"}`); c.addTask("import", "n2") },
		request: `put import {"replicas":2}`,
	},

	"canary beside an earlier version": {
		prepare: func(c cluster) { c.write(`put app {"replicas":2}`); c.addTask("app", "n2") },
		request: `put app {"image":"app:2","update":{"canary":1}}`,
	},
	"canary of a stopped job": {
		setup: []string{`put app {"replicas":2}`, "stop app"}, request: `put app {"image":"app:2","update":{"canary":1}}`,
		want: api.WarnNoCanary, detail: "job app is updated without canaries",
	},
	"canaries without a new version": {setup: []string{`put app {"replicas":3}`}, request: `put app {"replicas":2,"update":{"canary":2}}`},

	"placeholder in a hook": {
		request: `put db {"pre_stop":[{"command":["flush"],"env":{"PW":"(hidden)"}}]}`,
		want:    api.WarnHiddenValue, detail: "the value of PW", refused: true,
	},
	"placeholder as a volume option": {
		request: `put app {"volumes":[{"type":"volume","source":"nas","target":"/data","options":{"o":"(hidden)"}}]}`,
		want:    api.WarnHiddenValue, detail: "the value of o", refused: true,
	},
	"secret that was missing before": {setup: []string{`put app {"secrets":[{"secret":"key"}]}`}, request: `put app {"user":"www"}`},
	"lock of another project": {
		prepare: func(c cluster) {
			c.learn(&record.ProjectLock{Project: "blog", Deploy: "K7QW2M4X", Since: c.Now, Stamp: stamp})
		},
		request: "put app {" + inShop + "}",
	},
	"first origin of a project": {setup: []string{"put app {" + inShop + "}"}, request: "put api {" + fromAnn + "}"},

	"removal of a service with an anonymous volume": {
		prepare: func(c cluster) { c.write("put app {}"); c.addAnonymous("app", "3f9a") },
		request: "remove app",
		want:    api.WarnDataLeft, detail: "3f9a",
	},
	"removal before an anonymous volume is created": {
		prepare: func(c cluster) { c.write("put app {}"); c.addAnonymous("app", "") },
		request: "remove app",
	},
	"removal of a batch job with an anonymous volume": {
		prepare: func(c cluster) { c.write(`put app {"type":"batch"}`); c.addAnonymous("app", "3f9a") },
		request: "remove app",
	},
	"stop of a service with an anonymous volume": {
		prepare: func(c cluster) { c.write("put app {}"); c.addAnonymous("app", "3f9a") },
		request: "stop app",
	},

	"step on another volume": {request: `put step {"type":"batch","labels":{"orch.pre-start.of":"db"},` + onUploads + `}`},
	"step of a service that is still stopping": {
		setup: []string{"stop db"}, request: stepOfDB,
		want: api.WarnStepBlocked, detail: "would write to data while job db uses it", refused: true,
	},
	"volumes on one node": {
		prepare: func(c cluster) { c.addVolume("va", "n2", record.Volume{}); c.addVolume("vb", "n2", record.Volume{}) },
		request: `put app {"volumes":[{"type":"volume","source":"va","target":"/a"},{"type":"volume","source":"vb","target":"/b"}]}`,
	},
	"volume of the same project": {
		prepare: func(c cluster) { c.addVolume("shop_data", "n2", record.Volume{Project: "shop"}) },
		request: `put app {` + inShop + `,"volumes":[{"type":"volume","source":"shop_data","target":"/data"}]}`,
	},
	"volume that is named after another project only": {
		prepare: func(c cluster) { c.addVolume("blog_data", "n2", record.Volume{Project: "blog"}) },
		request: `put app {` + inShop + `,"volumes":[{"type":"volume","source":"blog_data","target":"/data"}]}`,
	},

	"existing network volume": {
		prepare: func(c cluster) { c.addVolume("uploads", "n2", record.Volume{OnNetworkStorage: true}) },
		request: "put app {" + onUploads + "}",
		want:    api.WarnNetworkVolume, detail: "job app writes to the network volume uploads",
	},
	"network volume of a frozen job":    {request: `put app {"on_partition":"freeze",` + onNFS + "}"},
	"network volume that was so before": {setup: []string{"put app {" + onNFS + "}"}, request: `put app {"env":{"A":"1"}}`},
	"job on a network volume is no longer frozen": {
		setup: []string{`put app {"on_partition":"freeze",` + onNFS + "}"}, request: `put app {"on_partition":"replace"}`,
		want: api.WarnNetworkVolume, detail: "job app writes to the network volume nfs",
	},

	"replicas that shared uploads before": {setup: []string{`put app {"replicas":2,` + onUploads + "}"}, request: `put app {"replicas":3}`},
	"replicas with a volume each": {
		request: `put app {"replicas":2,"volumes":[{"type":"volume","source":"c-{{.Task.Slot}}","target":"/data"}]}`,
	},
	"replicas that share a directory": {
		request: `put app {"replicas":2,` + onDirectory + "}",
		want:    api.WarnSharedData, detail: "/srv/app",
	},
	"replicas with a host each":  {request: `put app {"replicas":2,"max_per_node":1,` + onDirectory + "}"},
	"new replicas of a database": {request: `put pg {"replicas":2,` + postgres + "}"},

	"writer of another project": {
		setup:   []string{"put app {" + inShop + "," + onUploads + "}"},
		request: `put other {"image":"other:1",` + inBlog + "," + onUploads + "}",
		want:    api.WarnSecondWriter, detail: "job app can also write to uploads",
	},
	"same program in one project": {
		setup: []string{"put app {" + inShop + "," + onUploads + "}"}, request: "put other {" + inShop + "," + onUploads + "}",
		want: api.WarnSecondWriter, detail: "uploads",
	},
	"another program in one project": {
		setup:   []string{"put app {" + inShop + "," + onUploads + "}"},
		request: `put other {"image":"tar",` + inShop + "," + onUploads + "}",
	},
	"same program in another project, which waits": {
		setup: []string{"put app {" + inShop + "," + onUploads + "}"}, request: "put other {" + inBlog + "," + onUploads + "}",
	},
	"database in another project, which waits": {
		setup: []string{"put pg {" + inShop + "," + postgres + "}"}, request: "put pg2 {" + inBlog + "," + postgres + "}",
	},
	"writer beside a stopped job": {
		setup: []string{"put app {" + onUploads + "}", "stop app"}, request: `put other {"image":"other:1",` + onUploads + "}",
	},
	"writer that was so before": {
		setup:   []string{"put app {" + onUploads + "}", `put other {"image":"other:1",` + onUploads + "}"},
		request: `put other {"env":{"A":"1"}}`,
	},
	"writer of a directory on the same host": {
		prepare: func(c cluster) { addWriter(c, "n1") },
		request: `put other {"image":"other:1",` + onN1 + "," + onDirectory + "}",
		want:    api.WarnSecondWriter, detail: "job app can also write to /srv/app",
	},
	"writer of a directory on another host": {
		prepare: func(c cluster) { addWriter(c, "n2") },
		request: `put other {"image":"other:1",` + onN1 + "," + onDirectory + "}",
	},

	"guard that was bypassed before": {
		setup:   []string{guardedWiki, `put api {"ports":[{"published":8080,"target":80}],"domains":[{"name":"a.lan","path":"/api"}]}`},
		request: `put api {"domains":[{"name":"a.lan","path":"/api"},{"name":"a.lan","path":"/v2"}]}`,
	},
	"domain without its login service": {request: loginWiki, want: api.WarnLoginMissing, detail: "no service matches"},
	"domain with its login service":    {setup: []string{"put login {}"}, request: loginWiki},
	"login service of a stopped job":   {setup: []string{"put login {}", loginWiki, "stop wiki"}, request: "stop login"},

	"name that nobody else has":   {request: `put app {"aliases":["cache"]}`},
	"update that keeps its names": {setup: []string{`put app {"aliases":["cache"]}`}, request: `put app {"env":{"A":"1"}}`},

	"network becomes internal": {
		prepare: isolate, setup: []string{"put edge {" + onProxy + "}"}, request: "put mark {" + marksProxy + "}",
		want: api.WarnEgressChanged, detail: "job edge can no longer reach the LAN or the internet",
	},
	"network stays internal": {
		prepare: isolate,
		setup:   []string{"put edge {" + onProxy + "}", "put mark {" + marksProxy + "}", "put other {" + marksProxy + "}"},
		request: "remove mark",
	},
	"internal network of an open cluster": {
		prepare: open, setup: []string{"put edge {" + onProxy + "}"}, request: "put mark {" + marksProxy + "}",
	},
	"networks in a cluster that is open by default": {
		request: "put edge {" + onProxy + "}", want: api.WarnNotIsolated, detail: "the networks of edge are not enforced",
	},
	"networks in a cluster that was opened": {prepare: open, request: "put edge {" + onProxy + "}"},
	"networks in an isolated cluster":       {prepare: isolate, request: "put edge {" + onProxy + "}"},
	"networks that were so before":          {setup: []string{"put edge {" + onProxy + "}"}, request: `put edge {"env":{"A":"1"}}`},

	"only node without a task network": {
		prepare: lacksTaskNetwork, request: "put app {" + onN1 + "}",
		want: api.WarnNoTaskNetwork, detail: "node n1 has no task network",
	},
	"global job on a node without a task network": {
		prepare: lacksTaskNetwork, request: `put app {"type":"global"}`,
		want: api.WarnNoTaskNetwork, detail: "node n1 has no task network",
	},
	"other nodes have a task network":  {prepare: lacksTaskNetwork, request: "put app {}"},
	"batch job without a task network": {prepare: lacksTaskNetwork, request: `put app {"type":"batch",` + inShop + "," + onN1 + "}"},
	"running service without a task network": {
		prepare: lacksTaskNetwork, setup: []string{"put app {" + onN1 + "}"}, request: `put app {"env":{"A":"1"}}`,
	},
}

func TestCheck(t *testing.T) {
	for name, tt := range writeCases {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			if tt.prepare != nil {
				tt.prepare(c)
			}
			for _, request := range tt.setup {
				c.write(request)
			}

			got, err := c.check(tt.request, "")
			if tt.refused {
				if api.CodeOf(err) != api.Code(tt.want) || !strings.Contains(err.Error(), tt.detail) {
					t.Fatalf("got the error %v, want %s with %q", err, tt.want, tt.detail)
				}
				got, err = c.check(tt.request, api.Risks(tt.want))
			}
			testkit.Must(t, err)

			isWanted := func(w api.Warning) bool { return w.Code == tt.want && strings.Contains(w.Detail, tt.detail) }
			if tt.want == "" && len(got) > 0 || tt.want != "" && !slices.ContainsFunc(got, isWanted) {
				t.Errorf("got %+v, want %q with %q", got, tt.want, tt.detail)
			}
		})
	}
}

func TestAcceptOverridesOnlyItsRisk(t *testing.T) {
	_, err := newCluster(t).check(`put db {`+inShop+`,"env":{"PW":"(hidden)"}}`, api.Risks(api.WarnProjectChanged))
	if got := api.CodeOf(err); got != api.HiddenValue {
		t.Errorf("got %q, want %q", got, api.HiddenValue)
	}
}

// The request that restores a job from quarantine cannot accept a risk.
func TestRestoreIsNotRefused(t *testing.T) {
	c := newCluster(t)
	next, err := c.Editor().Next(c.parse(`put app {"env":{"PW":"(hidden)"}}`), c.Now)
	testkit.Must(t, err)

	view := func() *world.World { return c.World(c.Now) }
	got, err := warnings.Write{Next: next, World: view}.Check(api.WriteOptions{})
	if err != nil || len(got) != 1 || got[0].Code != api.WarnHiddenValue {
		t.Errorf("got %+v and the error %v, want only the warning %s", got, err, api.WarnHiddenValue)
	}
}

var stamp = gossip.Stamp{Major: 5, Minor: 1, Writer: "w"}

type cluster struct{ *nodetest.Primary }

func newCluster(t *testing.T) cluster {
	c := cluster{nodetest.NewPrimary(t, 1, nil)}
	c.addVolume("data", "n2", record.Volume{Copy: true, Priority: record.PriorityGivenUp})

	primary := *c.World(c.Now).PrimaryOf("data")
	primary.CopyDemand = &record.CopyDemand{Job: "db", Incarnation: c.Table.Job("db").Incarnation(), Count: 1}
	primary.Stamp.Minor++
	c.learn(&primary)
	return c
}

func (c cluster) learn(value interface {
	Record(time.Time) (gossip.Record, error)
}) {
	nodetest.Learn(c.T, c.Core, c.Replica, value, c.Now)
}

func (c cluster) addVolume(name, node string, volume record.Volume) {
	volume.Key, volume.Stamp = record.VolumeKey{Name: name, Engine: "engineof" + node}, stamp
	volume.Node, volume.NodeName = nodetest.ID(node), node
	c.learn(&volume)
}

// addDirectory records that the job's first task has its data in /srv/app on the node.
func (c cluster) addDirectory(job, node string) {
	key := record.SlotKey{Job: job}.PinKey()
	c.learn(&record.Pin{Key: key, Node: nodetest.ID(node), NodeName: node, Sources: []string{"/srv/app"}, Stamp: stamp})
}

func (c cluster) addTask(job, node string) {
	stored, owner := c.Table.Job(job), string(nodetest.ID(node))
	c.learn(&record.Assignment{
		Key: stored.Slot(0), State: api.Running, Hash: stored.Hash, StartedAt: c.Now,
		Stamp: gossip.Stamp{Major: 2, Mid: owner, Minor: 1, Writer: owner + ".b1"},
	})
}

// addAnonymous records an anonymous volume of the job's first task. Without a name, the volume has not been created yet.
func (c cluster) addAnonymous(job, name string) {
	c.learn(&record.AnonymousSet{
		Key: record.SlotKey{Job: job}.PinKey(), Node: nodetest.ID("n2"), Engine: "engineofn2", Stamp: stamp,
		Incarnation: c.Table.Job(job).Incarnation(), Epoch: 1,
		Volumes: []record.AnonymousVolume{{Path: "/data", Name: name, DeclaredByImage: true}},
	})
}

func isolate(c cluster) { c.learn(&record.Isolation{Isolated: true, Stamp: stamp}) }

func open(c cluster) { c.learn(&record.Isolation{Stamp: stamp}) }

// addEngines lets all nodes run containers that have host mounts.
func (c cluster) addEngines() {
	for _, node := range c.Others {
		node.Tags[world.TagDrivers] = "fake,docker"
		node.Tags[world.TagAllow] = api.AllowHostMounts
	}
}

// addWriter runs the job app, which writes to /srv/app on the node.
func addWriter(c cluster, node string) {
	c.addEngines()
	c.write("put app {" + onDirectory + "}")
	c.addTask("app", node)
}

// lacksTaskNetwork records that the engine of n1 has no task network.
func lacksTaskNetwork(c cluster) {
	c.addEngines()

	member := *c.World(c.Now).Node(nodetest.ID("n1")).Record
	member.NoTaskNetwork = "the engine is rootless"
	member.Stamp.Minor++
	c.learn(&member)
}

// movedVolume records that the volume in /srv/app has moved from n1 to n2.
func movedVolume(c cluster) {
	options := api.NamedVolume("app", "/srv/app").Options
	c.addVolume("app", "n1", record.Volume{Driver: "local", Options: options, Priority: record.PriorityGivenUp, LeftAt: c.Now})
	c.addVolume("app", "n2", record.Volume{Driver: "local", Options: options, Priority: 1})
}

// write applies a request without any check.
func (c cluster) write(request string) {
	c.Now = c.Now.Add(time.Millisecond)
	nodetest.Put(c.T, c.Core, c.Replica, c.parse(request), c.Now)
}

func (c cluster) check(request string, accept api.Risks) ([]api.Warning, error) {
	ch := c.parse(request)
	next, err := c.Editor().Next(ch, c.Now)
	testkit.Must(c.T, err)

	view := func() *world.World { return c.World(c.Now) }
	return warnings.Write{Old: c.Table.Job(ch.Name), Next: next, Sent: ch.Spec(), World: view}.Check(api.WriteOptions{Accept: accept})
}

func (c cluster) parse(request string) change.Change {
	words := strings.SplitN(request, " ", 3)
	name := words[1]
	switch words[0] {
	case "stop":
		return change.Stop(name, api.WriteOptions{})
	case "restart":
		return change.Restart(name, api.WriteOptions{})
	case "remove":
		return change.Remove(name, api.WriteOptions{})
	}

	spec := api.NewJob()
	spec.Name, spec.Image = name, "app:1"
	if stored := c.Table.Job(name); stored != nil && !stored.Removed {
		spec = stored.Spec
	}

	// A field of the request replaces the stored one as a whole.
	var fields map[string]json.RawMessage
	for _, text := range [][]byte{c.encode(spec), []byte(words[2])} {
		testkit.Must(c.T, json.Unmarshal(text, &fields))
	}
	var next api.Job
	testkit.Must(c.T, json.Unmarshal(c.encode(fields), &next))
	return change.Replace(next.Spec(), api.WriteOptions{ExplicitCopies: true})
}

func (c cluster) encode(value any) []byte {
	text, err := json.Marshal(value)
	testkit.Must(c.T, err)
	return text
}
