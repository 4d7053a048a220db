package deploy_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestDeployNamesAnonymousVolumesOfCompose(t *testing.T) {
	anonymous := strings.Repeat("ab", 32)
	mount := "cache-kept:/data"
	declaration := fmt.Sprintf("cache-kept: {external: true, name: '%s'}", anonymous)
	const both = "services: {db: {image: postgres, volumes: ['pg:/pg']}, cache: {image: redis, volumes: [%s]}}\nvolumes: {pg: {}, %s}"

	for name, test := range map[string]struct {
		file    string
		code    int
		advises bool
	}{
		"refusal for another service": {fmt.Sprintf(both, "", ""), exit.Usage, true},
		"advice followed":             {fmt.Sprintf(both, mount, declaration), exit.Usage, false},
		"nothing to refuse":           {"services: {cache: {image: redis}}", exit.Done, true},
	} {
		t.Run(name, func(t *testing.T) {
			clitest.Shop(t, test.file)
			t.Setenv("PATH", t.TempDir())
			f := clitest.ObedientCluster("")
			for i := range f.NodeList {
				f.NodeList[i].Drivers = []string{"docker"}
			}
			f.Compose = map[string][]api.ComposeContainer{"vps1": {
				{Name: "shop-cache-1", Project: "shop", Service: "cache", Running: true,
					Volumes: []api.Volume{{Type: "volume", Source: anonymous, Target: "/data"}}},
				{Name: "shop-db-1", Project: "shop", Service: "db", Running: true,
					Volumes: []api.Volume{{Type: "volume", Source: "shop_pg", Target: "/pg"}}},
			}}

			got := runDeploy(t, f)
			advises := strings.Contains(got.Err, mount) && strings.Contains(got.Err, declaration)
			promises := strings.Contains(got.Err, "keep its data")
			if got.Code != test.code || advises != test.advises || promises == test.advises {
				t.Errorf("got %s, want the exit code %d, and advice in place of a promise: %t", got.Text(), test.code, test.advises)
			}
		})
	}
}
