package datatest

import (
	"maps"
	"testing"
)

// wantFiles ends the test unless the task has these files.
func (c *cluster) wantFiles(want files) {
	c.t.Helper()
	if got := c.filesOn(c.awaitTask(), volume); !maps.Equal(got, want) {
		c.fail("the task has %v, want %v", got, want)
	}
}

func TestMoveTakesTheData(t *testing.T) {
	for name, s := range map[string]setup{
		"without copies": {machines: 3}, "with a copy": {machines: 3, copies: 1}, "a directory": {machines: 3, copies: 1, onDisk: true},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, s, func(c *cluster) {
				c.write()
				want, to := c.filesOn(c.home(), volume), c.spare()
				c.must(c.orch("move %s %s", task, to))
				c.awaitTaskOn(to)
				c.wantFiles(want)
			})
		})
	}
}

func TestLaterWritesOfALostHomeAreSetAside(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		old := c.home()
		copied := c.filesOn(old, volume)
		c.write()
		old.crash()
		c.wantFiles(copied)
		c.check()
		old.boot()
		c.await("a volume is set aside", failoverAfter, func() bool { return len(c.asides()) == 1 })
	})
}
