package commands_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

func TestProjectListingsNeedNoOtherNode(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		for i := range 4 {
			job := peertest.Service(fmt.Sprint("web", i), 1)
			job.Labels = map[string]string{api.LabelProject: "shop"}
			c.Submit(c.Nodes[0], job)
		}
		c.Pass(time.Minute)

		const roundTrip = 80 * time.Millisecond
		c.Net.SetDelay(roundTrip/2, roundTrip/2)
		node := c.Nodes[0].Agent.ServeAPI()
		for _, command := range []string{"ps -p shop", "events -p shop"} {
			began := time.Now()
			result := runOn(t, node, command)
			result.Want(t, exit.Done)
			if took := time.Since(began); took >= roundTrip || !strings.Contains(result.Out, "web3") {
				t.Errorf("orch %s took %v, want less than %v and a line for web3:\n%s", command, took, roundTrip, result.Out)
			}
		}
	})
}
