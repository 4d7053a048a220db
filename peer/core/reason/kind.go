package reason

import (
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// A Kind names what a sentence says, for nodes that get the sentence in a record or a message and have to decide by it. The value of a
// [Code] is its wording, which may change. That of a Kind is stored and sent, and never changes. Most reasons have the kind "", since
// nothing depends on them.
type Kind string

// The kinds of the reason why an attempt is in its state.
const (
	KindAwaitsDisk    Kind = "awaits_disk"
	KindAwaitsQuorum  Kind = "awaits_quorum"
	KindPaused        Kind = "paused"
	KindRestarted     Kind = "restarted"
	KindAwaitsNetwork      = Kind(api.ReasonAwaitsNetwork)
	KindTimeLimit          = Kind(api.ReasonTimeLimit)
	KindNotRestarted       = Kind(api.ReasonNotRestarted)
)

// KindFirstPlacement is the kind of the reason for an auction of a slot that no node has ever had.
const KindFirstPlacement Kind = "first_placement"

// KindSpare is the kind of the reason for an auction of a slot whose owner is silent.
const KindSpare Kind = "spare"

// KindOwnerFailed returns the kind of the reason for an auction of a slot whose owner, the node of that name, has failed.
func KindOwnerFailed(node string) Kind { return Kind("owner_failed:" + node) }

// The kinds of the reason why a migration has failed. Both tell the user how to go on with orch move.
const (
	KindNoWholeCopy Kind = "no_whole_copy" // the primary has lost its data, and the best replica is damaged
	KindAdvisesMove Kind = "advises_move"  // any other failure with such advice
)

// KindLacksReplica is the kind of an error of replication which says that data have no replica, as opposed to an old one.
const KindLacksReplica Kind = "lacks_replica"

// publicCodes has the reasons whose kinds are also codes of the API.
var publicCodes = map[Code]api.ReasonCode{
	AwaitsNetworkOwner: api.ReasonAwaitsNetwork,
	AwaitsRoom:         api.ReasonAwaitsRoom,
	NotDecided:         api.ReasonAwaitsAnswer,
	LacksPort:          api.ReasonLacksPort,
	NotRestarted:       api.ReasonNotRestarted,
	PastTimeLimit:      api.ReasonTimeLimit,
	ReplacedSoon:       api.ReasonNotYetReplaced,
	Migrating:          api.ReasonCopiesData,
	OwnerSilent:        api.ReasonNodeSilent,
	EngineSilent:       api.ReasonEngineSilent,
	DataSilent:         api.ReasonEngineSilent,
}

// Kind returns the kind of r, or "" if r is nil or has none.
func (r *Reason) Kind() Kind {
	if r == nil {
		return ""
	}
	switch r.code {
	case DiskMissing:
		return KindAwaitsDisk
	case NoQuorum:
		return KindAwaitsQuorum
	case Preempted:
		return KindPreempted
	case Paused:
		return KindPaused
	case Restarted:
		return KindRestarted
	case FirstPlacement:
		return KindFirstPlacement
	case OwnerFailed, OwnerFailedAs:
		return KindOwnerFailed(fmt.Sprint(r.facts[0]))
	case NoneWhole:
		return KindNoWholeCopy
	case FewReplicas, NoReplicaYet, MountsNotReplicated:
		return KindLacksReplica
	}
	if code, ok := publicCodes[r.code]; ok {
		return Kind(code)
	}
	if r.advisesMove() {
		return KindAdvisesMove
	}
	return r.kind
}

// advisesMove reports whether r, or a reason among its facts, says how to go on with orch move after a migration has failed.
func (r *Reason) advisesMove() bool {
	switch r.code {
	case VolumeLost, PrimaryBehind, MountsStay, UseReplica, UseReplicaOfTime,
		ReplicaDamaged, ReplicaUnfit, StartsEmpty, StartsOld, StartsFree, OnlyOldData:
		return true
	}
	return slices.ContainsFunc(r.facts, func(fact any) bool {
		nested, _ := fact.(*Reason)
		return nested != nil && nested.advisesMove()
	})
}

// Public returns k as a code of the API, or "" if the API has no such code.
func (k Kind) Public() api.ReasonCode {
	for _, code := range publicCodes {
		if Kind(code) == k {
			return code
		}
	}
	return ""
}
