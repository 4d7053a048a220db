// Package planted lists the bugs that the simulator injects into a node, to prove that it detects a violation of each safety rule. The
// code that implements a rule skips it if the node has the matching [Bug]. Real nodes always have [None].
package planted

// A Bug is one planted bug, or [None]. Its number is neither stored nor sent.
type Bug int

// The bugs, each with what goes wrong in a node that has it.
const (
	None Bug = iota

	// Views and tables.

	ActsAfterBoot        // treats its view as current as soon as it is ready
	ActsAfterSleep       // treats its view as current after a stall
	TrustsAnyWitness     // treats its view as current after a sync with a node whose view is stale
	IgnoresRelayRestart  // treats members as dead while the relay through which it reaches them restarts
	AwaitsGossipOnlyNode // a slot waits for its old instance on a node that only gossip reaches
	ForgetsPastAttempts  // refuses connections to a reused container once the record no longer names its attempt
	KeepsFiguresToItself // reports its free capacity only through the table
	TrustsLostTable      // stops the containers of unknown jobs although its table was lost
	TrustsAnyTable       // takes the table of any node as a replacement for its lost one

	// Tasks.

	MissesContainerChanges // does not mark a job as changed when its containers change

	RetriesAtOnce       // repeats a failed stop or removal without a pause
	StopBlocksSlot      // ignores a slot while any of its containers is being stopped
	HoldsStalledRepair  // keeps a repair that its engine does not start until the start timeout
	ForgetsStarts       // does not remember which tasks it is starting
	HurriesReturnedNode // replaces a task as overdue before its restarted node can report on it
	MissesSlotChanges   // the index does not tell its readers that a slot has changed
	StaysSteady         // a job stays steady whatever happens to the nodes with its tasks
	SpreadsCanaries     // starts a version that is not promoted in any slot that it is awarded
	IgnoresTimeLimit    // lets a task run beyond the time limit of its job
	ForgetsAttempts     // counts the failures of a batch task from zero in each epoch
	ReclaimsAnySlot     // reclaims a slot that a user or a failover has moved away
	SparesAnyTask       // a task on a silent node gets a spare even if it has data, or must not run twice
	SkipsSilentBidders  // all auctions leave out silent nodes, and not only those for spares
	YieldsToSpares      // a node that was silent stops its tasks in favor of their spares
	AwaitsSilentRanks   // a failed node's stateless tasks wait for a coordinator that is silent
	AwaitsStoppedHost   // stateless tasks wait for a restarting node although its host is down
	StacksAfterShutdown // the spare for a host that was shut down may start beside another task of its job
	StrandsAfterFault   // a task leaves its anonymous volumes on a node that has lost only its task network
	SparesNoFaultyNode  // stateless tasks wait for a node that has failed its self-test
	OverlapsLoneWorker  // a lone worker is replaced while it runs, although its faulty node could stop it
	RenewsWithoutDisk   // a node whose disk rejects writes keeps its leases
	SparesNoOldVersion  // a slot that loses its last good instance waits for the unproven version
	RoutesByGossipOnly  // a reclaimed task gets no connections until gossip reports its node alive
	ReclaimsAfterFlaps  // a node takes its stateless tasks back however often it was unreachable
	CountsStallsAsFlaps // a node counts the pauses of its agent as outages of its link
	IgnoresAuctioneer   // a node counts a flap although a node that was cut off has auctioned its task
	ReleasesForRepair   // a repair stops the original task if a bidder still sees its node alive
	RepairsDuplicates   // the duplicates that a returning node has started are replaced, although their originals run
	RebalancesUnproven  // calls the new instance of a rebalanced task good as soon as it runs
	RebalancesAtOnce    // rebalances a task while another one of its job is moving

	// Anti-affinity groups.

	ChecksApartInBidsOnly // a winner accepts without another look at the group
	StaysTogether         // tasks keep sharing a node after their jobs have joined one group

	// Automatic moves.

	MovesWithoutGain   // moves a replica although its job gains neither a node nor a zone
	MovesInMinority    // moves tasks without seeing a majority
	ForgetsFailedMoves // repeats a failed move without a growing pause
	DerivesRoomAlone   // ignores for which waiting task a move was made
	CutsOpenRequests   // a move that spreads replicas stops a busy old instance at once
	GivesRoomAway      // capacity that moves have freed for a waiting task goes to other tasks

	// Capacity.

	PreemptsEquals        // a task is stopped for one of the same priority
	PreemptsLastTasks     // the last task of a service is as good a victim as any other
	StartsBesideVictims   // a task starts while the tasks that it preempts are still running
	SparesJumpQueue       // a spare takes the capacity that the only task of another service is about to need
	KeepsNoStandIn        // scaling down stops healthy tasks although the remaining ones are not ready
	IgnoresUse            // a node bids as if only reserved memory were in use
	ForgetsSizes          // a rescheduled task is sized by its reservation alone
	TrustsOldBids         // a winner accepts without another look at the memory in use
	KeepsNoRoom           // freed capacity goes to the first job that asks
	HidesContestedRoom    // bids do not report that another service needs the offered capacity
	IgnoresUnseenTasks    // bids ignore tasks that the call counts but the table does not show yet
	ForeseesNoRivals      // a forecast judges each task as if it alone needed a node
	AuctionsByName        // freed capacity wakes all waiting jobs, and their auctions are held in the order of their names
	SharesNoBatchCapacity // batch work is ordered by age alone, whatever its project
	ReservesNoNode        // small tasks take all capacity that frees, while a larger one waits at the head of the queue
	SkipsNoWaiter         // a waiting task keeps its turn forever, although it does not use it
	IgnoresFreedRoom      // a slot waits out its backoff although capacity has become free

	// Planned replacements.

	ReplacesBeforeReady // stops the next task as soon as the previous replacement runs
	QueuesNoReplacement // batch tasks take all capacity that frees, while a replacement waits for it
	StopsGlobalsFirst   // a draining node stops its global tasks while other tasks still run
	OverlapsWorkers     // an update or a move starts a single worker beside its old instance
	FailsRunningWorkers // a single worker that misses its start timeout is replaced before it has exited
	StrandsMovedWorkers // a single worker whose move has failed does not return to its old node

	// Starting on data, and moving it.

	SkipsGate          // starts a task whatever its mounts have, and wherever its volumes are
	StartsOnOldData    // starts a task on data that was left behind or given up
	IgnoresMissingDisk // starts a task below a mount point at which nothing is mounted
	HidesFoundVolumes  // places a task without regard to the data that the search has found
	SkipsSlowBidders   // places a task with a new volume without waiting for slow nodes to search for it
	ForgetsFoundData   // starts a task that waits for a choice of data as soon as one of the candidates misses a search
	ForgetsAnonymous   // places and moves tasks without regard to the records of their anonymous volumes
	MigratesRunning    // migrates volumes while their tasks keep writing
	MigratesHalf       // hands volumes over although not all of their data has arrived
	MigratesToLeaver   // hands volumes over to a node that leaves the cluster
	LeavesEarly        // leaves the cluster without waiting for volumes that are on their way to it
	PrefersTargetData  // a move switches a running task to the volume of the same name on its target
	HidesLeftVolumes   // does not record the anonymous volumes that a repair leaves behind
	ReadsOldDirectory  // lets a task read a host directory after its writer has moved away
	ForgetsIdleVolumes // a node counts as empty although it has volumes of jobs that do not run

	// Copies of volumes.

	AcceptsAnyReplica      // accepts copies that the table does not assign to it
	DropsReplicas          // deletes copies although no user has asked for fewer
	ReadsAnywhere          // lets a task that reads copies run on a node without them
	ForgetsDemand          // replicates a volume only while a job asks for that
	ReadersReplaceReplicas // records its copy as an ordinary volume when a global or scratch mount uses it
	ReadersLowerDemand     // a job that only reads a volume can end the copies that other jobs have asked for

	// Leases.

	GrantsTwice           // grants the lease of a volume to two nodes at a time
	GrantsAfterRestart    // votes for a failover although a restart has made it forget its grants
	WritesWithoutLease    // lets tasks write to a volume whose lease has run out
	StartsWithoutLease    // starts a container before it has given it a lease
	HooksOutlastLease     // lets the hooks of a task run although its lease ends
	DirectoryNeedsNoLease // a task may write to the directory of a replicated volume without a lease, through a bind mount
	JoinsWithoutLease     // a volume that joins a replicated group gets its copies before its quorum
	SkipsOldLease         // starts a task that a user has moved to a copy while the lease of the old primary may last
	SkipsJointQuorum      // changes the voters of a volume without a quorum of the old ones
	DropsQuorumOnMove     // migrates a volume without passing its quorum to the new primary

	// Failover.

	PromotesWithHalf   // promotes its copy with the votes of only half of the voters
	PromotesAnyReplica // promotes its copy without asking whether another one is newer
	TrustsGossip       // never fails over a primary that still answers gossip
	PromotesUnfit      // promotes its copies although it would not bid for their tasks
	OpensFailoverEarly // allows failover before all running containers have a lease
	YieldsToOldPrimary // the node's records of a failover can lose to what the old primary writes meanwhile
	RecreatesLostData  // a global task or scratch mount creates an empty volume in place of a lost primary
	SkipsDemotion      // records an old primary as a plain copy, if it has a copy of another volume of the group

	// Hosts that differ. The simulator's hosts do not, so scenarios/datatest has to catch these.

	IgnoresPermissions    // assumes that the other nodes allow whatever a job needs
	IgnoresPlatforms      // assumes that every node can run every image
	IgnoresPools          // places any job on a dedicated node
	IgnoresForeignWriters // starts a service although a container that orch did not start runs it on the same data
	AssumesNoWriters      // takes a failed search for such containers to mean that there are none
	StopsForBlockedMove   // stops a task for a move although its volume has another writer or cannot be sent
	IgnoresRivals         // starts a service although another project runs it on the same data; the tests of commands catch this one
	IgnoresMissingNetwork // ranks a node without a task network like any other; the tests of package peer catch this one

	// Takeovers. See peer/core/world/takeover.go.

	AddsUpDeaths          // counts the members that gossip still shows as alive, although they have not answered
	HurriesAfterPartition // takes over as soon as half of the members are back, although the others are about to return

	// Autoscaling.

	ScalesDownInMinority // lowers the number of tasks although it sees at most half of the members
	ScalesPastBounds     // ignores the minimum and the maximum when it chooses a number of tasks
	TakesMissingAsIdle   // assumes that a task without a reading uses no CPU
	TakesStartAsLoad     // counts the use of tasks that are warming up

	// Deploys.

	SharesLock           // grants the lock of a project although another deploy holds it
	CollectsDuringDeploy // removes deployed values although a deploy holds the lock of their project
	CollectsInPartition  // removes deployed values that a member which is unreachable may need

	// Notifications. The simulator sends none, so the tests of scenarios/datatest have to catch these.

	HidesRelapses    // keeps quiet about an alert that has come back
	NeverEndsAlerts  // never says that an alert is over
	SaysAlertsAtOnce // reports an alert however short it is
)
