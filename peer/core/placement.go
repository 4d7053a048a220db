package core

import (
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// ownLabels returns the labels of this node.
func (c *Core) ownLabels() map[string]string {
	if m := c.index.Members[c.cfg.ID]; m != nil && !m.Removed {
		return c.labels(m.Given)
	}
	return c.labels(nil)
}

// misfit refuses the tasks of a job if this node does not meet a constraint. It returns nil if the
// node meets them all.
func (c *Core) misfit(j api.Job) *api.Refusal {
	if j.Anywhere() {
		return nil
	}
	own := api.Traits{ID: c.cfg.ID, Name: c.cfg.Name, OS: c.cfg.OS, Arch: c.cfg.Arch, Labels: c.ownLabels(), GPUs: c.cfg.GPUs}
	if why := j.Misfit(own); why != "" {
		return &api.Refusal{Code: bidding.CodeConstraint, Retry: bidding.RetryNever, Reason: why}
	}
	return nil
}

// noteAbsent remembers that an image does not exist for the platform of this machine. A bid must not
// wait for a registry, so a node finds that out when it pulls the image.
func (c *Core) noteAbsent(image string, now time.Time) {
	for other, at := range c.absent {
		if now.Sub(at) >= world.AbsentFor {
			delete(c.absent, other)
		}
	}
	c.absent[image] = now
}

// absentImage refuses tasks with an image that does not exist for the platform of this machine.
func (c *Core) absentImage(image string, now time.Time) *api.Refusal {
	at, known := c.absent[image]
	left := at.Add(world.AbsentFor).Sub(now)
	if !known || left <= 0 {
		return nil
	}
	return &api.Refusal{
		Code: bidding.CodeNoPlatform, Retry: bidding.RetryAfter, After: api.Duration(left.Round(time.Second)),
		Reason: fmt.Sprintf("image %s does not exist for %s/%s", image, c.cfg.OS, c.cfg.Arch),
	}
}
