package core

import "github.com/exitae337/orchestergo/gossip"

// This file makes the stamps of the records that this node writes. The package comment says how stamps are ordered.

// removedMid is the middle of the stamp of a removal. It sorts after the empty middle of every other write to that life, so no
// write beside or after a removal undoes it.
const removedMid = "removed"

// writer returns the name of this run of the agent in stamps. Two runs of a node never write the
// same stamp, even if one starts on an old copy of the disk.
func (c *Core) writer() string { return string(c.cfg.ID) + "." + c.cfg.Boot }

// firstStamp returns the stamp of the first version in a life.
func (c *Core) firstStamp(life uint64) gossip.Stamp {
	return gossip.Stamp{Major: life, Minor: 1, Writer: c.writer()}
}

// nextStamp returns the stamp of the version that follows old.
func (c *Core) nextStamp(old gossip.Stamp) gossip.Stamp {
	old.Minor, old.Writer = old.Minor+1, c.writer()
	return old
}

// lastStamp returns the stamp of the removal that follows old.
func (c *Core) lastStamp(old gossip.Stamp) gossip.Stamp {
	old.Mid = removedMid
	return c.nextStamp(old)
}
