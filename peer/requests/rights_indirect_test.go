package requests_test

import (
	"bytes"
	"context"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
)

// emptyFiles is the name of an uploaded directory without files, and filesID is its image ID.
const (
	emptyFiles = api.FilesImage + "5f70bf18a086007016e9"
	filesID    = "sha256:f11e5"
)

// A filesEngine has all ordinary images, and the directories that were uploaded to any node.
type filesEngine struct {
	runtime.Driver
	unusedImageMethods
	names *sync.Map
	loads *atomic.Int32
}

// unusedImageMethods are one level deeper, so that the methods of the driver win.
type unusedImageMethods struct{ runtime.ImageDriver }

func (e filesEngine) FindImage(_ context.Context, name string) (runtime.Image, error) {
	if _, uploaded := e.names.Load(name); uploaded || name == filesID {
		return runtime.Image{ID: filesID, Layers: []string{"layer"}}, nil
	}
	if api.IsFilesImage(name) {
		return runtime.Image{}, runtime.ErrNoImage
	}
	return runtime.Image{}, nil
}

func (e filesEngine) LoadImage(context.Context, string, *os.File) (string, error) {
	e.loads.Add(1)
	return filesID, nil
}

func (e filesEngine) NameImage(_ context.Context, _ runtime.Image, name string) error {
	e.names.Store(name, true)
	return nil
}

func withFiles(j api.Job, image string) api.Job {
	j.Volumes = []api.Volume{{Type: "image", Source: image, Target: "/conf"}}
	return j
}

func TestClusterTokenAndUploadedFiles(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2, Driver: "docker", Tunnels: true, OwnOracle: true}, func(t *testing.T, c *peertest.Cluster) {
		var names sync.Map
		var loads atomic.Int32
		c.Reconfigure(func(_ *peertest.Node, cfg *peer.Config) {
			cfg.Drivers[0] = filesEngine{Driver: cfg.Drivers[0], names: &names, loads: &loads}
		})
		ci, n, o := deployer(t), c.Nodes[0], api.WriteOptions{}
		upload := func(ctx context.Context) {
			testkit.Must(t, n.Agent.LoadImage(ctx, api.ImageLoad{Image: emptyFiles}, bytes.NewReader(make([]byte, 1024))))
		}
		push := func() error {
			return n.Agent.PushImage(ci, api.ImagePush{Image: emptyFiles, Nodes: []string{"self"}}, nil)
		}
		upload(t.Context())
		c.Run(time.Minute, withFiles(inProject("blog", "blog-web"), emptyFiles))

		plain := inProject("shop", "shop-web")
		for _, image := range []string{emptyFiles, "docker.io/library/" + emptyFiles} {
			c.Refused(api.Forbidden, "has not uploaded")(n.Agent.Put(ci, withFiles(plain, image), o))
			running := plain
			running.Image = image
			c.Refused(api.Forbidden, "has not uploaded")(n.Agent.Submit(ci, running, o))
		}
		c.Did(n.Agent.Put(ci, withFiles(inProject("shop", "shop-id"), filesID), o))
		c.Says("shop-id.0", func(task api.Task) bool { return strings.Contains(task.Reason, "only by its name") })
		c.RemoveJob(n, "shop-id")

		// These are the requests of a deploy whose directory has the same content.
		mounting := withFiles(plain, emptyFiles)
		c.Did(n.Agent.Plan(ci, mounting, false, o))
		c.Refused(api.ImageNotFound)(nil, push())
		upload(ci)
		testkit.Must(t, push())
		c.Did(c.Nodes[1].Agent.Put(ci, mounting, o))
		if got := loads.Load(); got != 1 {
			t.Errorf("the image was loaded %d times, want 1", got)
		}

		// A rollback needs no upload, even after the nodes have forgotten it.
		for _, plain.Image = range []string{"y", "z"} {
			c.Did(n.Agent.Put(ci, plain, o))
			c.Pass(time.Minute)
		}
		c.Restart(c.Nodes...)
		c.Pass(time.Minute)
		c.Did(n.Agent.Put(ci, mounting, o))

		// Neither does a version of a removed job, even once that is archived.
		for _, plain.Image = range []string{"y", "z"} {
			c.Did(n.Agent.Put(ci, plain, o))
		}
		c.RemoveJob(n, plain.Name)
		c.Pass(30 * time.Minute)
		c.Did(n.Agent.Put(ci, mounting, o))
	})
}

func TestClusterTokenWaitsForNoHostPort(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2, Volumes: true}, func(t *testing.T, c *peertest.Cluster) {
		ci, n, o := deployer(t), c.Nodes[0], api.WriteOptions{}
		publishing := func(j api.Job) api.Job {
			j.Ports = []api.Port{{Published: 8080, Target: 80}}
			return j
		}
		onFirst := func(j api.Job) api.Job {
			j.Constraints = []string{"node.hostname==" + n.Name}
			return j
		}
		shop, blog := publishing(inProject("shop", "shop-web")), onFirst(publishing(inProject("blog", "blog-web")))
		db := inProject("shop", "shop-db", "shop_data")
		c.Run(time.Minute, blog)
		c.Run(time.Minute, onFirst(db))

		// The other node is free for one task.
		c.Did(n.Agent.Put(ci, shop, o))
		c.Pass(time.Minute)
		global := publishing(inProject("shop", "shop-all"))
		global.Type = api.GlobalJob
		refused := c.Refused(api.Forbidden, "blog-web already publishes")
		tryAll := func() {
			refused(n.Agent.Scale(ci, shop.Name, 2, o))
			for _, job := range []api.Job{onFirst(shop), global, publishing(db), publishing(inProject("shop", "shop-more"))} {
				refused(n.Agent.Put(ci, job, o))
			}
			c.Did(n.Agent.Put(ci, shop, o))
			c.Did(n.Agent.Stop(ci, shop.Name, o))
			c.Pass(time.Minute)
			refused(n.Agent.Put(ci, publishing(db), o))
			c.Did(n.Agent.Restart(ci, shop.Name, o))
		}
		tryAll()

		// A job that an admin has left waiting can still be deployed.
		waiting := onFirst(publishing(inProject("shop", "shop-spare")))
		c.Submit(n, waiting)
		c.Did(n.Agent.Put(ci, waiting, o))
		waiting.Image = "y"
		c.Did(n.Agent.Put(ci, waiting, o))
		c.RemoveJob(n, waiting.Name)
		c.Pass(time.Minute)

		c.StopJob(n, blog.Name)
		c.Pass(time.Hour)
		tryAll()

		c.RemoveJob(n, blog.Name)
		c.Did(n.Agent.Scale(ci, shop.Name, 2, o))
	})
}

func TestClusterTokenMovesNoOtherJob(t *testing.T) {
	peertest.Short(t)
	peertest.Test(t, peertest.Options{Nodes: 2, Volumes: true}, func(t *testing.T, c *peertest.Cluster) {
		n := c.Nodes[0]
		c.Run(time.Minute, inProject("shop", "shop-db", "shop_data"))
		to := api.Moving{Node: c.Rest(c.OwnerOf("shop-db.0"))[0].Name, DryRun: true}

		protected, sidecar := inProject("shop", "shop-ops", "shop_data"), inProject("blog", "blog-probe")
		protected.Privileged = true
		sidecar.NetworkMode = "job:shop-db"
		for _, other := range []api.Job{inProject("blog", "blog-web", "shop_data"), protected, sidecar} {
			c.Submit(n, other)
			c.Refused(api.Forbidden, "would include job "+other.Name)(n.Agent.MoveTask(deployer(t), "shop-db.0", to))
			c.RemoveJob(n, other.Name)
		}

		c.Run(time.Minute, inProject("shop", "shop-web", "shop_data"))
		c.Did(n.Agent.MoveTask(deployer(t), "shop-db.0", to))
	})
}

func TestClusterTokenAndThePortOfADomain(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		ci, n, o := deployer(t), c.Nodes[0], api.WriteOptions{}
		shop, blog := inProject("shop", "shop-web"), inProject("blog", "blog-web")
		shop.Ports = []api.Port{{Published: 80, Target: 80}}
		blog.Domains = []api.Domain{{Name: "blog.lan", HTTP: true}}
		c.Did(n.Agent.Put(ci, shop, o))
		c.Submit(n, blog)
		c.StopJob(n, blog.Name)

		c.Did(n.Agent.Put(ci, shop, o))
		c.Did(n.Agent.Restart(ci, shop.Name, o))
		refused := c.Refused(api.Forbidden, "blog-web already serves a domain")
		refused(n.Agent.Scale(ci, shop.Name, 2, o))
		c.Did(n.Agent.Stop(ci, shop.Name, o))
		refused(n.Agent.Restart(ci, shop.Name, o))
		c.RemoveJob(n, shop.Name)
		refused(n.Agent.Put(ci, shop, o))
	})
}

func TestClusterTokenGetsItsNameBack(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		ci, n, o := deployer(t), c.Nodes[0], api.WriteOptions{}
		c.Did(n.Agent.SetIsolation(t.Context(), api.Isolation{Isolated: new(false)})) // so that the token can join any network
		shared := func(project, name string, aliases ...string) api.Job {
			j := inProject(project, name)
			j.SetNetworks([]string{"shared"})
			j.Aliases = aliases
			return j
		}
		web := shared("shop", "shop-web")
		c.Did(n.Agent.Put(ci, web, o))
		c.Did(n.Agent.Put(ci, inProject("shop", "shop-db"), o))
		c.Pass(time.Second)
		c.Submit(n, shared("blog", "blog-web"))
		c.Pass(time.Second)
		c.Submit(n, shared("infra", "infra-all", "web", "db"))
		c.Submit(n, shared("wiki", "wiki-app"))
		c.Refused(api.Forbidden, "infra-all")(n.Agent.Put(ci, shared("shop", "shop-db"), o))

		// The job leaves the network, and rolls back by two versions.
		alone := inProject("shop", web.Name)
		for _, alone.Image = range []string{"y", "z"} {
			c.Did(n.Agent.Put(ci, alone, o))
			c.Pass(time.Minute)
		}
		c.Did(n.Agent.Put(ci, web, o))

		c.Did(n.Agent.Stop(ci, web.Name, o))
		c.Did(n.Agent.Restart(ci, web.Name, o))

		c.RemoveJob(n, web.Name)
		c.Pass(10 * time.Minute) // until the job is archived
		c.Did(n.Agent.Put(ci, web, o))
	})
}
