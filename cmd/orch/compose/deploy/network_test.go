package deploy_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// TestDeployNetworks has services that use the networks of others, in this project and elsewhere.
func TestDeployNetworks(t *testing.T) {
	clitest.Shop(t, `services:
  vpn: {image: "gluetun:1"}
  web: {image: "nginx:1", network_mode: "service:vpn", volumes: ["./data:/data"]}
  feed: {image: "feed:1", network_mode: "container:Tunnel"}
  late: {image: "late:1", network_mode: "container:nobody"}
`)
	f := clitest.ObedientCluster("")
	f.NodeList = []api.Node{{ID: "12D3KooWhome", Name: "self", Status: api.NodeReady, Address: "127.0.0.1:7071",
		Allow: []string{api.AllowHostMounts}}}
	f.ServiceList = []api.NamedService{{Name: "gluetun", Project: "media", Job: "media-gluetun", Aliases: []string{"tunnel"}}}
	runDeploy(t, f).Want(t, exit.Done,
		"vpn runs only on self: it shares its network with web, which mounts ",
		"warning: late will not start until job nobody exists, because it uses that job's network")
	for job, want := range map[string]string{"shop-vpn": "1", "shop-web": "1 job:shop-vpn",
		"shop-feed": "0 job:media-gluetun", "shop-late": "0 job:nobody"} {
		i, err := f.Find(job)
		testkit.Must(t, err)
		bound := "0"
		if len(f.JobList[i].Constraints) > 0 {
			bound = "1"
		}
		if got := strings.TrimSpace(bound + " " + f.JobList[i].NetworkMode); got != want {
			t.Errorf("%s: got %q, want %q", job, got, want)
		}
	}
}

func TestDeployNetworkOfAContestedName(t *testing.T) {
	media := api.NamedService{Name: "vpn", Project: "media", Job: "media-vpn", Aliases: []string{"tunnel"}}
	alias := api.NamedService{Name: "x", Project: "blog", Job: "blog-x", Aliases: []string{"tunnel", "media-vpn"}}
	job := api.NamedService{Name: "tunnel", Project: "blog", Job: "tunnel"}
	own := api.NamedService{Name: "vpn", Project: "shop", Job: "shop-vpn", Aliases: []string{"tunnel"}}
	type deploys = [][]api.NamedService // the services that exist at each deploy

	for what, tt := range map[string]struct {
		container string
		deploys   deploys
		want      string // "" if the deploy is refused
	}{
		"a later alias":   {"tunnel", deploys{{media}, {alias, media}}, "media-vpn"},
		"a later job":     {"tunnel", deploys{{media}, {job, media}}, "media-vpn"},
		"a late owner":    {"tunnel", deploys{{}, {media}}, "media-vpn"},
		"the job's name":  {"media-vpn", deploys{{alias, media}}, "media-vpn"},
		"its own project": {"tunnel", deploys{{alias, own}}, "shop-vpn"},
		"two aliases":     {"tunnel", deploys{{alias, media}}, ""},
		"a job and alias": {"tunnel", deploys{{job, media}}, ""},
	} {
		t.Run(what, func(t *testing.T) {
			clitest.Shop(t, `services: {feed: {image: "feed:1", network_mode: "container:`+tt.container+`"}}`)
			f := clitest.ObedientCluster("")
			for _, f.ServiceList = range tt.deploys {
				if tt.want == "" {
					runDeploy(t, f).Want(t, exit.Error, "matches several jobs", "media-vpn")
					return
				}
				runDeploy(t, f).Want(t, exit.Done)
			}

			i, err := f.Find("shop-feed")
			testkit.Must(t, err)
			if got := f.JobList[i].NetworkOf(); got != tt.want {
				t.Errorf("got the network of %s, want that of %s", got, tt.want)
			}
		})
	}
}
