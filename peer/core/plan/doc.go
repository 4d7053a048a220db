// Package plan is the scheduler. It decides which slots of which jobs this node should put up for auction.
//
// [Plan] takes a [world.World] and returns actions. It does no I/O and keeps no state, and it looks at how things are, not
// at what happened before. So there is no code for the death of a node, for a drain or for an update: in each case a slot
// is not as its job wants it, and the same auction puts that right. Which node gets a slot is decided by the bids in the
// auction, not here. What has to last from one tick to the next is in [world.Memory], which the caller keeps with the help
// of [Observe].
//
// # Who auctions a job
//
// The coordinator of a job is the live node with the highest hash of job and node, see [world.Ranks]. Nobody elects it.
// Nodes that see different members may compute different coordinators, and both may act. The epochs of their awards then
// decide which instance of a task stays.
//
// Every node plans for every job. If a slot stays unserved, the lower ranks ask the higher ones whether any of them takes
// care of it, and step in if none does. Moves and updates are in no hurry, so they are left to the coordinator, unless only
// gossip reaches it.
//
// A node whose view is not current leaves alone what others may have done already, see [world.World.WhySlotStale].
//
// A batch job that forbids restarts runs each task at most once. Nodes that do not see each other cannot agree on who
// starts a task, so one node alone awards the tasks of such a job, see [record.Awarder], and nobody steps in. The oldest
// member succeeds that node only when it is no longer a member.
//
// # What is auctioned
//
// A node holds one auction for a job at a time. It takes the first of these for which there are slots:
//
//   - Unserved slots. The pause before the next auction grows with the attempts that failed in a row, and with the auctions
//     in which no node took the slot. A slot that waits for a secret, or for the node with its data, is left out.
//   - Slots that have to leave their node, see [world.World.WhyMove].
//   - Slots that run an older version of the job. A new task that has yet to prove itself holds up the next one, and so do
//     more failed tasks than the job tolerates.
//   - One slot that a user has asked to rebalance, while all tasks of the job are good, see [world.Rebalancing].
//
// Moves and updates stay within the job's MaxParallel. A node where a task failed sits out the job's next auctions: a node
// where every task fails at once always looks the emptiest, and would otherwise win every time.
//
// # Changes to jobs
//
// If the tasks of a new version fail, the coordinator gives the job the last version that worked, see [action.RollBack]. If
// a user changes the job at the same time, the user's change wins.
//
// An update with canaries pauses after these: the other slots want the previous version, see [record.Job.Holds].
//
// When a secret gets a new value, the coordinator writes the new version of the secret into the jobs that use it, see
// [FollowSecrets]. Their tasks are then replaced as after any other change, so there is only one way to update tasks.
package plan
