// Package bidding decides which node runs a task. One node, the auctioneer (normally the job's coordinator), asks
// other nodes for bids on some slots of a job, and awards each slot to the best bidder:
//
//	auctioneer                                      bidder
//	  [Shortlist], then a Call to each     →   [MakeBid] scores the 1st, 2nd … k-th instance
//	  wait for the bids, then              ←   Bid
//	  [Allocate] slots to the best scores
//	  Award{slots, epochs, records}        →   [DecideAward] checks again, accepts or refuses
//	  next slot, next best, or give up     ←   Answer{current records}
//
// Every node can be the auctioneer, and several can hold auctions at the same time.
//
// Decisions are pure functions: time and randomness are passed in. [Auction] is a state machine. It is told what
// has happened and when, and returns the messages to send. Package bidding/auctions sends those messages over
// libp2p streams and decides nothing. The records in awards and answers are entries of the replicated table. Here
// they are opaque bytes; package peer reads and merges them.
//
// # Reading order
//
// The package's example runs a whole auction without a network. Start there, and then read:
//
//  1. messages.go, for the four messages: [Call], [Bid], [Award] and [Answer].
//  2. [MakeBid] in bidder.go, where a node refuses or scores the tasks that fit.
//  3. fitness.go, for the terms of a score.
//  4. rank.go, for the [Standing] that is compared before the scores.
//  5. Auction.advance in award.go, which is the algorithm: close the bidding, award, ask more nodes, and finally preempt.
//  6. [DecideAward] in accept.go, where the winner checks again.
//
// A node's reasons to refuse a call are in Bidder.whyIneligible and [Ledger.CheckFit]. The reasons that depend on the cluster
// state, such as constraints and drains, come from peer/core/bidder_refusals.go.
//
// # A node never exceeds its capacity
//
// Each node keeps a [Ledger] of the resources that its tasks reserve. It checks the ledger twice: when it bids, and again when it is
// awarded a slot. The second check and the acceptance happen under one lock, so it does not matter how many auctions ask the node at once.
//
// A bid reserves nothing. Reservations leak capacity when the auctioneer dies or the award
// is lost, and timeouts on them are always too short or too long. The price is that a node
// may refuse an award because it has filled up since its bid. That costs one more message.
//
// Gossiped data about a node is seconds old. It is used to choose which nodes to ask, but never to choose the winner. Otherwise all
// auctioneers would send their tasks to the same node.
//
// # One round places thousands of slots
//
// A bid is a list of falling scores: how good the first instance would be, then the second, and so on. The auctioneer
// merges the lists of all bidders, so it needs no second round of bids to spread many tasks. Nothing in a bid says
// that the bidder is a single host.
//
// # The best node wins
//
// A node that cannot run a task refuses with a reason; it does not bid a low score. A score
// is the weighted mean of terms between 0 and 1, such as free capacity, and instances of the
// job that run there already. The terms are in the bid, so that people can see why a node
// has won. A node on which the task has just failed refuses for a while, too. A lower score
// would not be enough: a broken node runs nothing, so it always looks like the best one.
//
// # Capacity goes to the task that needs it most
//
// A full node may offer to stop lower-priority tasks ([Preemption], [ChooseVictims]). These offers are used only if no round of bidding
// has found free capacity. The winner accepts the slot immediately, and starts the task once the victims have exited. A node also
// withholds free capacity that a waiting task of another job needs more urgently ([WithheldCapacity]).
//
// # Placement constraints
//
// A node that fails one of the job's constraints is not asked, or refuses ([Bidder.Unsuitable]). The ledger enforces the per-node task
// limit ([Claim.MaxPerNode]). It counts old instances too, so the limit holds no matter how many slots are awarded at once.
//
// # Replicas stay apart
//
// Scores cannot keep tasks apart: other terms may outweigh a sibling, and a node does not know what the other nodes in its zone will win.
// The auctioneer therefore counts the job's tasks by node and zone ([Spread]), and compares scores only between nodes of equal [Standing].
//
// # Epochs tell the awards of a slot apart
//
// Each award of a slot has an epoch. When two instances of a slot run, the one with the higher epoch stays. So an auctioneer must never
// award one epoch to a second node while the first may have accepted it. These rules ensure this:
//
//   - An auction begins above the epoch in the slot's record, and above every epoch that the auctioneer remembers awarding without a
//     response.
//   - A bidder refuses an epoch that is not above those it knows, from its record of the slot
//     and from the labels of its own containers. The labels matter when a disk was lost.
//   - After a refusal the next best node gets the slot under the same epoch. After silence it
//     gets the next epoch, since the silent node may have accepted.
//   - Each time an award is sent it has a higher number ([Award.Seq]). A bidder refuses a number below the latest one that it has received
//     for the slot, and does not accept a number that it has refused before. Otherwise a delayed message could be accepted after the slot
//     has gone to another node. Likewise the auctioneer accepts only the response to the latest message.
//
// Two auctioneers that do not see each other can still award the same epoch. Then the table orders the two records by the node that wrote
// them, and all nodes agree on one.
//
// The response to an award is the bidder's current records, whatever it has decided. So a
// repeated award is harmless, and an auctioneer with old records learns the new ones.
//
// # A slow node is not a lost node
//
// Bidding closes when all nodes have answered, or after [BidDeadline], so that one silent node does not delay the others.
// It stays open longer in four cases:
//
//   - A late node would keep the tasks apart: up to [MaxDeadline].
//   - Only a late node can take a task: up to [SlowBidDeadline].
//   - A late node may have one of the task's volumes that has no record: up to [SlowBidDeadline].
//   - Most bidders of a large cluster are late, and the bids do not cover all slots: up to [OverloadDeadline].
//
// An award is different: the node has bid a moment ago, so it is probably busy. Placing its slots elsewhere would start
// them twice when the cluster has the least capacity for it. So the auctioneer waits up to [AwardTimeout] while the node is alive.
//
// # Some tasks must not run twice at once
//
// A service tolerates a brief second instance. Batch jobs and tasks that write local data do not ([api.Job.StopFirst]). More rules apply to
// them:
//
//   - An award without a response is repeated to the same node until it answers or is dead.
//   - A node refuses such a slot while another live node runs it (after_stop). Package peer
//     then asks the owner to stop its instance, and the slot is auctioned again.
//   - Two nodes that lose sight of each other may both auction a job. Bidders remember who has
//     called for bids recently, and refuse awards from all but the caller that ranks highest
//     ([SlotView.Rival]). If a slot was awarded before that, bidders that know of it say so in
//     their bids ([Bid.Taken]). The auctioneer therefore waits [MaxDeadline] for missing bids.
//
// If a job freezes during a partition or runs its tasks at most once, no other node gets a slot whose award went unanswered
// ([Lot.Frozen]). Before an at-most-once task is awarded, the auctioneer's BeforeSend hook records the award on the disks of enough
// nodes. Otherwise an auctioneer could forget the award in a crash and start the task again. A bidder that knows of an earlier attempt
// refuses the task ([SlotView.MayHaveRun]).
//
// # A running instance stops only for one that can start
//
// If a slot's old instance must stop before the new one starts, the winner refuses the award until it has pulled the image
// ([SlotView.NotPrepared]). Otherwise a typo in an image name would stop a healthy task.
//
// # Every slot ends with an explanation
//
// An auction ends with each slot either placed or left over, with the reason of each node that did not take it.
// [AuctionRecords] keeps the records of the latest auctions for people to read.
//
// # Limits
//
// A node that has the cluster secret may still be faulty. A message is therefore limited to 1 MiB and 131,072 elements, and each peer to 64
// concurrent requests of 25 seconds each.
//
// # Terms
//
// A task's working set is the memory that it uses, and its excess is the part of that above its reservation. A node's spare memory is
// neither reserved nor in use. A task overfills a node if it does not fit into the spare memory; the shortfall is by how much. Headroom
// is the free share of a node's scarcer resource, and a winner is outbid if it has lost its lead in headroom since its bid. A dry auction
// awards nothing.
package bidding
