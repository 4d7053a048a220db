package reason

import (
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// A Kind is a stable identifier for a message, so that a node can act on a stored or received message without parsing it. The wording of
// a [Code] may change, but the value of a Kind never does. Most reasons have the empty kind, because no decision depends on them.
type Kind string

// The kinds of the reason why an attempt is in its state.
const (
	KindAwaitsDisk    Kind = "awaits_disk"
	KindAwaitsQuorum  Kind = "awaits_quorum"
	KindAwaitsNewData Kind = "awaits_new_data"
	KindPaused        Kind = "paused"
	KindNotWanted     Kind = "not_wanted"
	KindRestarted     Kind = "restarted"
	KindRerun         Kind = "rerun"
	KindAwaitsNetwork      = Kind(api.ReasonAwaitsNetwork)
	KindTimeLimit          = Kind(api.ReasonTimeLimit)
	KindMaxAttempts        = Kind(api.ReasonMaxAttempts)
	KindNotRestarted       = Kind(api.ReasonNotRestarted)
)

// KindAwaitsNode marks the refusals of an auction that a starting or slow node has missed. It has no sentence of its own.
const KindAwaitsNode = Kind(api.ReasonAwaitsNode)

// KindFirstPlacement marks the auction of a slot that has never been assigned.
const KindFirstPlacement Kind = "first_placement"

// KindSpare marks an auction that starts a second instance because the slot's owner has stopped responding.
const KindSpare Kind = "spare"

// KindLastGood marks an auction that starts a spare in the job's previous version, because the
// slot has lost its last good instance during an update.
const KindLastGood Kind = "last_good"

// IsSpare reports whether the kind marks the auction of a spare, in whichever version.
func (k Kind) IsSpare() bool { return k == KindSpare || k == KindLastGood }

// KindReclaimed marks an attempt with which a node has taken its task back from a replacement.
const KindReclaimed Kind = "reclaimed"

// KindOwnerFailed returns the kind that marks an auction held because the slot's owner, the named node, has failed.
func KindOwnerFailed(node string) Kind { return Kind(ownerFailedPrefix + node) }

const ownerFailedPrefix = "owner_failed:"

// FailedOwner returns the node that was passed to [KindOwnerFailed]. For any other kind, ok is false.
func (k Kind) FailedOwner() (node string, ok bool) {
	return strings.CutPrefix(string(k), ownerFailedPrefix)
}

// PresumesOwnerLost reports whether the kind marks an auction that was held because the slot's
// owner seemed silent or dead. That owner may have been running its task all along.
func (k Kind) PresumesOwnerLost() bool {
	return k.IsSpare() || strings.HasPrefix(string(k), ownerFailedPrefix)
}

// The kinds of the reason why a migration has failed. Both tell the user how to continue with orch move.
const (
	KindNoWholeCopy Kind = "no_whole_copy" // the primary has lost its data, and the best copy is damaged
	KindAdvisesMove Kind = "advises_move"  // any other failure with such advice
)

// KindLacksCopy marks a replication error in which a copy is missing, as opposed to outdated.
const KindLacksCopy Kind = "lacks_replica"

// publicCodes has the reasons whose kinds are also codes of the API.
var publicCodes = map[Code]api.ReasonCode{
	AwaitsNetworkOwner:   api.ReasonAwaitsNetwork,
	AwaitsFinishing:      api.ReasonAwaitsRoom,
	AwaitsPreemption:     api.ReasonAwaitsRoom,
	AwaitsWriter:         api.ReasonAwaitsWriter,
	AwardUnanswered:      api.ReasonAwaitsAnswer,
	DiskMissing:          api.ReasonAwaitsDisk,
	LacksPort:            api.ReasonLacksPort,
	NotRestarted:         api.ReasonNotRestarted,
	OutOfAttempts:        api.ReasonMaxAttempts,
	StartsKeepFailing:    api.ReasonMaxAttempts,
	PastTimeLimit:        api.ReasonTimeLimit,
	ReplacedSoon:         api.ReasonNotYetReplaced,
	Migrating:            api.ReasonCopiesData,
	OwnerSilent:          api.ReasonNodeSilent,
	EngineSilent:         api.ReasonEngineSilent,
	EngineSilentWithData: api.ReasonEngineSilent,
	OnUnfilteredNode:     api.ReasonEngineSilent,
	OnFaultyNode:         api.ReasonEngineSilent,
}

// Kind returns the reason's stable identifier, or "" if the reason is nil or has none.
func (r *Reason) Kind() Kind {
	if r == nil {
		return ""
	}

	switch r.code {
	case NoQuorum:
		return KindAwaitsQuorum
	case AwaitsNewData:
		return KindAwaitsNewData
	case Preempted:
		return KindPreempted
	case Paused:
		return KindPaused
	case Restarted:
		return KindRestarted
	case Rerun:
		return KindRerun
	case NotWanted:
		return KindNotWanted
	case SecondWriter, SecondServer:
		return KindSecondWriter
	case SharedData, SameProgram:
		return KindSharedData
	case DataOfOthers:
		return KindDataOfOthers
	case WritersUnknown:
		return KindWritersUnknown
	case FirstPlacement:
		return KindFirstPlacement
	case RanAllAlong:
		return KindReclaimed
	case OwnerFailed, OwnerFailedAs:
		return KindOwnerFailed(fmt.Sprint(r.facts[0]))
	case NoIntactCopy:
		return KindNoWholeCopy
	case FewCopies, NoCopyYet, MountsNotReplicated:
		return KindLacksCopy
	}

	if code, ok := publicCodes[r.code]; ok {
		return Kind(code)
	}
	if r.advisesMove() {
		return KindAdvisesMove
	}
	return r.kind
}

// advisesMove reports whether the reason, or one nested in it, tells the user how to recover from a failed migration with orch move.
func (r *Reason) advisesMove() bool {
	switch r.code {
	case VolumeLost, PrimaryBehind, MountsStay, UseCopy, UseCopyOfTime,
		CopyDamaged, CopyUnfit, HintStartEmpty, HintUseOldData, HintSkipOldData, OnlyOldData:
		return true
	}
	return slices.ContainsFunc(r.facts, func(fact any) bool {
		nested, _ := fact.(*Reason)
		return nested != nil && nested.advisesMove()
	})
}

// Public returns the API reason code for the kind, or "" if there is none.
func (k Kind) Public() api.ReasonCode {
	if k == KindAwaitsNode {
		return api.ReasonAwaitsNode
	}
	for _, code := range publicCodes {
		if Kind(code) == k {
			return code
		}
	}
	return ""
}
