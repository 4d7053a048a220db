package replica_test

import "github.com/exitae337/orchestergo/gossip/gossiptest"

var (
	testRules, testStart     = gossiptest.Rules, gossiptest.Start
	jobRecord, slotRecord    = gossiptest.Job, gossiptest.Slot
	tombstoneOf, manyRecords = gossiptest.Tombstone, gossiptest.Many
)
