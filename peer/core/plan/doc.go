// Package plan is the scheduler. It decides which slots of which jobs this node should put up for auction.
//
// [Plan] takes a [world.World] and returns actions. It does no I/O, keeps no state, and looks only at the current state of the cluster.
// Node failures, drains and updates therefore need no separate code: in each case a slot differs from what its job wants, and an
// auction corrects it. The bids in that auction decide which node gets the slot. State that must survive between ticks is in
// [world.SlotMemory], which the caller maintains using [VacancyUpdates].
//
// # Who auctions a job
//
// The coordinator of a job is the live node with the highest hash of job and node, see [world.Ranks]. Nobody elects it.
// Nodes that see different members may compute different coordinators, and both may act. The epochs of their awards then
// decide which instance of a task stays.
//
// Every node plans for every job. If a slot stays unserved, lower-ranked nodes ask the higher-ranked nodes whether they are handling
// it, and step in if none is. Moves and updates are not urgent, so they are left to the coordinator unless it is reachable only by
// gossip.
//
// A node with a stale view postpones work that other nodes may already have done. See [world.World.WhySlotStale].
//
// A batch job that forbids restarts runs each task at most once. Nodes that do not see each other cannot agree on who
// starts a task, so one node alone awards the tasks of such a job, see [record.Awarder], and nobody steps in. The oldest
// member succeeds that node when it is no longer a member or, for a scheduled job, when it is unreachable.
//
// # What is auctioned
//
// A node holds one auction for a job at a time. It picks the first of these categories that is not empty:
//
//   - Unserved slots. The pause before the next auction grows with the attempts that failed in a row, and with the auctions
//     in which no node took the slot. A slot that waits for a secret, or for the node with its data, is left out.
//   - Slots that have to leave their node, see [world.World.WhyMove].
//   - Slots that run an older version of the job. The update waits until each new task is good, and while more tasks have failed than the
//     job tolerates.
//   - One slot that a user or the mover has asked to move, while all tasks of the job are good, see [world.Rebalancing].
//
// A node where a task failed is excluded from the job's next auctions: a node where every task fails at once always looks the
// emptiest, and would otherwise win every time.
//
// # Planned replacements
//
// Updates, drains and changed placement rules differ only in their [world.Cause]. A job replaces at most [BatchSize] tasks at a time,
// and a slot counts until its new task is as ready as the old one was, see [record.Readiness]. Nodes that send volumes keep the same
// pace through [MayMigrate]. A replacement that may begin has a place in the queue of every node, see [TurnUpdates]. If the old
// instance can keep serving, the new task is monitored first, see [IsMonitoredMove]. A single worker stops first, and its new task is
// monitored too, see [world.RunsAlone].
//
// # Changes to jobs
//
// If the tasks of a new version fail, the coordinator rolls the job back to the last version that worked, see [action.RollBack]. If a user
// changes the job at the same time, the user's change wins.
//
// An update with canaries pauses once the canaries run. The other slots stay on the previous version. See [record.Job.KeepsStableVersion].
//
// When a secret gets a new value, the coordinator writes the new version of the secret into the jobs that use it, see
// [FollowSecrets]. Their tasks are then replaced as after any other change, so there is only one way to update tasks. A job whose
// work that would repeat gets the value when a user starts it again.
package plan
