package cluster_test

import (
	"context"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// withCA is a cluster that names its certificate.
type withCA struct {
	*clitest.Fake
	ca string
}

func (c withCA) Cluster(context.Context) (api.Cluster, error) {
	return api.Cluster{ID: "c1", CA: c.ca}, nil
}

func TestTokenOnAMachineThatIsNoNode(t *testing.T) {
	for name, tt := range map[string]struct {
		api, flag, ca string
		code          int
		out, says     string
	}{
		"the certificate":     {"203.0.113.1:7070", "--ca", "PEM\n", exit.Done, "PEM\n", ""},
		"the token of admins": {"ssh://root@first", "--api", "PEM\n", exit.Error, "", "ssh root@first orch token --api"},
	} {
		t.Run(name, func(t *testing.T) {
			env := map[string]string{"ORCH_API": tt.api, "ORCH_DATA_DIR": t.TempDir()}
			got := clitest.Call(withCA{&clitest.Fake{}, tt.ca}, clitest.Setup{Args: []string{"token", tt.flag}, Env: env})
			got.Want(t, tt.code, tt.says).WantOut(t, tt.out)
		})
	}
}
