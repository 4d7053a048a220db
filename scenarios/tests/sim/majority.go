package sim

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// This file has the invariant that a change made with a majority beats every change that a minority made without knowing of it.

// A changeID identifies a user's change to a job. Unlike a stamp, it does not depend on the rules that this file checks.
type changeID struct {
	key, writer string
	updatedAt   int64
}

// A userChange is what the oracle knows of a user's change to a job.
type userChange struct {
	sawMajority bool
	// known lists the changes with a majority from which this one descends, oldest first. It ends with this one if that had a majority.
	known []changeID
}

// reachesMajority stands for the poll of a write: it reports whether more than half of the members would respond now.
func (a *agent) reachesMajority() bool {
	responsive := 1
	for _, id := range a.core.Peers.Alive() {
		h := a.sim.byID[api.NodeID(id)]
		if h != nil && h.awake() && a.sim.passes(a.host, h) && a.sim.passes(h, a.host) {
			responsive++
		}
	}
	return 2*responsive > a.core.Peers.CountMembers()
}

func changeIDOf(job *record.Job) changeID {
	return changeID{key: record.JobKey(job.Spec.Name), writer: job.Stamp.Writer, updatedAt: job.UpdatedAt.UnixNano()}
}

// noteChange tells the oracle of a user's change that the agent is about to store. The oracle ignores a change that is based on a
// version which a node wrote by itself, since it does not know that version's ancestors.
func (s *Sim) noteChange(a *agent, next *record.Job, sawMajority bool) {
	change := userChange{sawMajority: sawMajority}
	if sawMajority {
		s.majorityWrote[record.JobKey(next.Spec.Name)] = true
	}
	if old := a.core.Table.Job(next.Spec.Name); old != nil {
		base, isKnown := s.changes[changeIDOf(old)]
		if !isKnown {
			return
		}
		change.known = base.known
	}

	if sawMajority {
		change.known = append(slices.Clone(change.known), changeIDOf(next))
	}
	s.changes[changeIDOf(next)] = change
}

// changeIn returns the user's change that a record has, or false.
func (s *Sim) changeIn(r gossip.Record) (userChange, bool) {
	job, err := record.ReadJob(r.Value)
	if !isJob(r) || err != nil {
		return userChange{}, false
	}

	job.Stamp = r.Stamp
	change, isKnown := s.changes[changeIDOf(job)]
	return change, isKnown
}

// minorityPrevails reports whether the final record is a minority's change that lacks the acknowledged change of a majority.
func (s *Sim) minorityPrevails(final, acked gossip.Record) bool {
	// A change that a later incarnation has replaced is only in the memory of the nodes that had it, until they write it again.
	if final.Stamp.Major != acked.Stamp.Major && !s.plan.agentsStayUp {
		return false
	}

	winner, isKnown := s.changeIn(final)
	loser, _ := s.changeIn(acked)
	if !isKnown || winner.sawMajority || !loser.sawMajority {
		return false
	}

	// A winner that descends from a concurrent change of another majority may stand.
	return len(winner.known) < len(loser.known) && slices.Equal(winner.known, loser.known[:len(winner.known)])
}

// majorityMayPrevail reports whether a removal may lose, because a minority made it and a majority has changed the job too.
func (s *Sim) majorityMayPrevail(removal gossip.Record) bool {
	isMinoritys := removal.Stamp.Mid != "" && removal.Stamp.Mid < record.RemovedMid
	return isMinoritys && (!isJob(removal) || s.majorityWrote[removal.Key])
}

func isJob(r gossip.Record) bool { return strings.HasPrefix(r.Key, "j/") }
