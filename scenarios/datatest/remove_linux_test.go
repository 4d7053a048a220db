package datatest

import (
	"fmt"
	"testing"
	"time"
)

// A node that deletes its replica at once writes a later record of it, maybe before the removal has all its answers. That is no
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
