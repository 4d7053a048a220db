package year

import (
	"fmt"
	"testing"
	"time"
)

// A node that deletes its copy at once writes a later record of it, maybe before the removal has all its answers. That is no
// conflict.
func TestRemovalNamesAllThatItHasRemoved(t *testing.T) {
	for seed := range uint64(8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inCluster(t, setup{machines: 3, copies: 2, seed: seed}, func(c *cluster) {
				c.must(c.orch("rm %s", job))
				c.pass(10 * time.Second)
				c.nodes.Net.SetDelay(time.Millisecond, 400*time.Millisecond)
				removed, err := c.service().RemoveVolume(c.t.Context(), volume, "")
				if len(removed) != 3 || err != nil {
					c.fail("got %+v, %v, want the volume and both copies", removed, err)
				}
				c.model.removed(volume, nil)
			})
		})
	}
}

func TestRemovalCancelsAPendingMove(t *testing.T) {
	for name, flags := range map[string]string{"plain": "", "replicated": "--copies 1 --copy-every 10s --failover-after 1m "} {
		t.Run(name, func(t *testing.T) {
			inYear(t, setup{machines: 3}, func(y *year) {
				y.do("orch volume create va --node m1").want(0)
				y.do("orch run --name a -v va:/va %sa:1", flags).want(0)
				y.do("orch node drain m3").want(0)
				y.do("orch move a.0 m3").want(5)
				y.play(`
					orch rm a
					orch node resume m3
					orch run --name b -v va:/va b:1
					wait 1m`)
				y.wantOn("b", y.named("m1"))
			})
		})
	}
}
