package rights_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/rights"
)

func TestTokenNeedsAPermissionForShares(t *testing.T) {
	for _, kind := range []string{"nfs", "nfs4", "cifs", "smb3"} {
		share := api.Volume{Type: "volume", Source: "shop_nas", Options: map[string]string{"type": kind}}
		c := rights.Cluster{Volumes: map[string]rights.Volume{"shop_nas": {Project: "shop", Definitions: []api.Volume{share}}}}
		for _, j := range []*api.Job{job("shop", "defines", mount(share)), job("shop", "names", volume("shop_nas"))} {
			for allow, refusal := range map[string]string{api.AllowHostMounts: api.AllowNetworkVolumes, api.AllowNetworkVolumes: ""} {
				token := ci
				token.Allow = []string{allow}
				want(t, j.Name+" a share of type "+kind+" with "+allow, c.CheckStore(token, *j), refusal)
			}
		}
	}
}
