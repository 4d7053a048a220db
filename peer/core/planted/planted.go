// Package planted names bugs that the simulator plants in a node, to show that it notices the lack of each safety rule. The code
// of a rule asks one predicate of a [Bug] whether to break itself. Real nodes have [None], for which all predicates are false.
package planted

// A Bug is one planted bug, or [None].
type Bug int

// The bugs that can be planted. The method of [Bug] with the same name describes each.
const (
	None Bug = iota
	ForgetsStarts
	MigratesRunning
	MigratesHalf
	MigratesToLeaver
	LeavesEarly
	AcceptsAnyReplica
	DropsReplicas
	ReadsAnywhere
	TrustsLostTable
	TrustsAnyTable
	ReclaimsAnySlot
	SparesAnyTask
	SkipsSilentBidders
	YieldsToSpares
	GrantsTwice
	GrantsAfterRestart
	PromotesWithHalf
	SkipsJointQuorum
	PromotesAnyReplica
	WritesWithoutLease
	StartsWithoutLease
	OpensFailoverEarly
	DropsQuorumOnMove
	SkipsOldLease
	HidesFoundVolumes
	RebalancesUnproven
	RebalancesAtOnce
	IgnoresRelayRestart
	KeepsFiguresToItself
	StaysSteady
	SpreadsCanaries
	ActsAfterBoot
	ActsAfterSleep
	TrustsAnyWitness
)

// ForgetsStarts reports whether the node does not remember which tasks it is starting.
func (b Bug) ForgetsStarts() bool { return b == ForgetsStarts }

// SpreadsCanaries reports whether the node starts a version that is not promoted in any slot that it is awarded.
func (b Bug) SpreadsCanaries() bool { return b == SpreadsCanaries }

// MigratesRunning reports whether the node migrates volumes while their tasks go on writing.
func (b Bug) MigratesRunning() bool { return b == MigratesRunning }

// MigratesHalf reports whether the node hands volumes over although not all of their data have arrived.
func (b Bug) MigratesHalf() bool { return b == MigratesHalf }

// MigratesToLeaver reports whether the node hands volumes over to a node that leaves the cluster.
func (b Bug) MigratesToLeaver() bool { return b == MigratesToLeaver }

// LeavesEarly reports whether the node leaves the cluster without waiting for volumes that are on their way to it.
func (b Bug) LeavesEarly() bool { return b == LeavesEarly }

// AcceptsAnyReplica reports whether the node accepts replicas that the table does not assign to it.
func (b Bug) AcceptsAnyReplica() bool { return b == AcceptsAnyReplica }

// DropsReplicas reports whether the node deletes replicas although no user has asked for fewer.
func (b Bug) DropsReplicas() bool { return b == DropsReplicas }

// ReadsAnywhere reports whether the node lets a task that reads replicas run on a node without them.
func (b Bug) ReadsAnywhere() bool { return b == ReadsAnywhere }

// TrustsLostTable reports whether the node stops the containers of unknown jobs although its table was lost.
func (b Bug) TrustsLostTable() bool { return b == TrustsLostTable }

// TrustsAnyTable reports whether the node takes the table of any node as a replacement for its lost one.
func (b Bug) TrustsAnyTable() bool { return b == TrustsAnyTable }

// ReclaimsAnySlot reports whether the node reclaims a slot that a user or a failover has moved away.
func (b Bug) ReclaimsAnySlot() bool { return b == ReclaimsAnySlot }

// GrantsTwice reports whether the node grants the lease of a volume to two nodes at a time.
func (b Bug) GrantsTwice() bool { return b == GrantsTwice }

// GrantsAfterRestart reports whether the node votes for a failover although a restart has made it forget its grants.
func (b Bug) GrantsAfterRestart() bool { return b == GrantsAfterRestart }

// PromotesWithHalf reports whether the node promotes its replica with the votes of only half of the voters.
func (b Bug) PromotesWithHalf() bool { return b == PromotesWithHalf }

// SkipsJointQuorum reports whether the node changes the voters of a volume without a quorum of the old ones.
func (b Bug) SkipsJointQuorum() bool { return b == SkipsJointQuorum }

// PromotesAnyReplica reports whether the node promotes its replica without asking whether another one is newer.
func (b Bug) PromotesAnyReplica() bool { return b == PromotesAnyReplica }

// WritesWithoutLease reports whether the node lets tasks write to a volume whose lease has run out.
func (b Bug) WritesWithoutLease() bool { return b == WritesWithoutLease }

// StartsWithoutLease reports whether the node starts a container before it has given it a lease.
func (b Bug) StartsWithoutLease() bool { return b == StartsWithoutLease }

// OpensFailoverEarly reports whether the node allows failover before all running containers have a lease.
func (b Bug) OpensFailoverEarly() bool { return b == OpensFailoverEarly }

// DropsQuorumOnMove reports whether the node migrates a volume without passing its quorum to the new primary.
func (b Bug) DropsQuorumOnMove() bool { return b == DropsQuorumOnMove }

// SkipsOldLease reports whether the node starts a task that a user has moved to a replica while the lease of the old primary may last.
func (b Bug) SkipsOldLease() bool { return b == SkipsOldLease }

// HidesFoundVolumes reports whether the node's bids leave out the volumes that an earlier cluster has left on it.
func (b Bug) HidesFoundVolumes() bool { return b == HidesFoundVolumes }

// RebalancesUnproven reports whether the node calls the new instance of a rebalanced task good as soon as it runs.
func (b Bug) RebalancesUnproven() bool { return b == RebalancesUnproven }

// RebalancesAtOnce reports whether the node rebalances a task while another one of its job is moving.
func (b Bug) RebalancesAtOnce() bool { return b == RebalancesAtOnce }

// IgnoresRelayRestart reports whether the node takes members for dead while the relay through which it reaches them restarts.
func (b Bug) IgnoresRelayRestart() bool { return b == IgnoresRelayRestart }

// ActsAfterBoot reports whether the node takes its view for current as soon as it is ready.
func (b Bug) ActsAfterBoot() bool { return b == ActsAfterBoot }

// ActsAfterSleep reports whether the node takes its view for current after a stall.
func (b Bug) ActsAfterSleep() bool { return b == ActsAfterSleep }

// TrustsAnyWitness reports whether the node takes its view for current after a sync with a node whose view is not.
func (b Bug) TrustsAnyWitness() bool { return b == TrustsAnyWitness }

// KeepsFiguresToItself reports whether the node leaves it to the table alone to show what it has free.
func (b Bug) KeepsFiguresToItself() bool { return b == KeepsFiguresToItself }

// StaysSteady reports whether a job stays steady whatever happens to the nodes with its tasks.
func (b Bug) StaysSteady() bool { return b == StaysSteady }

// SparesAnyTask reports whether a task on a silent node gets a spare even if it has data, or must not run twice.
func (b Bug) SparesAnyTask() bool { return b == SparesAnyTask }

// SkipsSilentBidders reports whether all auctions leave out silent nodes, and not only those for spares.
func (b Bug) SkipsSilentBidders() bool { return b == SkipsSilentBidders }

// YieldsToSpares reports whether a node that was silent stops its tasks in favour of their spares.
func (b Bug) YieldsToSpares() bool { return b == YieldsToSpares }
