package presence

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// A node that notices a missed beat knocks at the peer port with TCP connection attempts, and soon asks two helpers to knock too.
// If nothing answers and one helper agrees, it tells all members. Each of them then knocks by itself, until the machine answers or Serf
// declares it failed.
//
// When many machines stop at once, no helper may be left, and the fault may be this node's own.
// Such members become silent only once they are overdue.
//
// Only near members notice a missed beat. A far member accepts their announcements, since it may have to start the spares, and
// it helps if no near member can.
//
// Serf's verdict can take half a minute when few members are left, and more may die meanwhile. So in a small cluster, each node asks all
// others to confirm a silence at once; see [members.Route.Witnesses].

const (
	silenceProtocol = "/orch/silence/1"

	knockEvery     = 50 * time.Millisecond
	knocksAlone    = 5 // before helpers are asked, so that a single lost packet bothers nobody
	silenceHelpers = 2
	helperGrace    = 300 * time.Millisecond // how much longer than the watcher a helper may take
	recheckEvery   = 200 * time.Millisecond // between two knocks at a member that is silent

	witnessKnocks = 10
	maxWitnesses  = 16 // with more members, enough of them outlive Serf's verdict

	farHelperGrace   = 2 * helperGrace // also covers the round trip to a far helper
	farRecheckKnocks = 5               // so many knocks at a far silent member stay open, since its answer can take longer than recheckEvery

	// A member is overdue when its connection has been quiet for as long as a small cluster needs
	// for a verdict. An idle connection is quiet anyway, so it must also have been checked for a while.
	overdueAfter  = 6 * time.Second
	overdueChecks = 4 * time.Second

	// resetDataAfter is how long a silent member keeps its data connections. That is about when a
	// small cluster declares it failed; clients should not wait longer because theirs is large.
	resetDataAfter = 4500 * time.Millisecond
)

type silenceRequest struct {
	ID      string `json:"id"`
	Boot    string `json:"boot"`
	Knocks  int    `json:"knocks,omitempty"`  // how often to knock; 0 announces that the member is silent
	Overdue bool   `json:"overdue,omitempty"` // in an announcement
	Recheck bool   `json:"recheck,omitempty"` // knock even at a member that counts as silent, which may rest on a wrong announcement
}

// A silenceResponse has neither field set if the helper cannot judge.
type silenceResponse struct {
	Silent   bool `json:"silent,omitempty"`
	Answered bool `json:"answered,omitempty"`
}

func (m *Membership) isSilent(id string) bool { return !m.silences.Since(id).IsZero() }

// checkSilence finds out whether a member is silent, and if so tells all members. If its machine
// answers this node or a helper, the connection or the path is examined instead.
func (m *Membership) checkSilence(ctx context.Context, beat missedBeat) {
	mem := beat.member
	m.nudge(beat.conn) // after a lost keepalive, the next one may be many seconds away
	if m.knock(ctx, mem, knocksAlone, knockEvery) {
		m.checkConnection(ctx, beat)
		return
	}

	// Go on knocking together with the helpers, until anybody gets an answer.
	asking, cancel := context.WithCancel(ctx)
	defer cancel()
	knocks := m.silences.Knocks(mem.ID, beat.noticed) - knocksAlone
	helpers, grace := m.helpersFor(mem), helperGrace
	if len(helpers) == 0 {
		helpers, grace = m.farHelpersFor(mem), farHelperGrace
	}
	opinions := make(chan silenceResponse, len(helpers))
	var answersHelper atomic.Bool
	for _, helper := range helpers {
		m.tasks.Go(func() {
			opinion := m.askSilence(asking, helper, silenceRequest{ID: mem.ID, Boot: mem.Boot, Knocks: knocks})
			if opinion.Answered {
				answersHelper.Store(true)
				cancel()
			}
			opinions <- opinion
		})
	}
	if m.knock(asking, mem, knocks, knockEvery) {
		if answersHelper.Load() {
			m.checkPath(ctx, beat)
		}
		return
	}
	m.judgeSilence(ctx, beat, isConfirmed(opinions, grace))
}

// judgeSilence decides about a member that has answered no knock, and tells all if it is silent.
func (m *Membership) judgeSilence(ctx context.Context, beat missedBeat, confirmed bool) {
	mem := beat.member
	reading, _ := beat.pulse.Read()
	overdue := reading.Quiet >= overdueAfter && time.Since(beat.firstNoticed) >= overdueChecks

	witnesses := m.witnessesOf(mem)
	if !confirmed && len(witnesses) > 0 {
		m.nudgeAll()
		if !overdue || slices.ContainsFunc(witnesses, m.mayAnswer) || m.serfPing(serfName(mem.ID, mem.Boot), mem.GossipAddr()) {
			return
		}
	}

	// A starved process can miss answers, so the kernel has the last word.
	if !beat.lasts() || !isQuietSince(beat.mainPulse, beat.noticed) {
		return
	}
	if !m.beginSilence(mem, overdue) {
		return
	}
	for _, other := range m.Newest() {
		if other.ID != mem.ID && m.takesPart(other) {
			m.tasks.Go(func() { m.askSilence(ctx, other.ID, silenceRequest{ID: mem.ID, Boot: mem.Boot, Overdue: overdue}) })
		}
	}
}

// witnessesOf returns the live members other than this node and mem.
func (m *Membership) witnessesOf(mem members.Member) (witnesses []members.Member) {
	for id, other := range m.livingOthers() {
		if dead, _, _ := m.Dead(id); id != mem.ID && !dead {
			witnesses = append(witnesses, other)
		}
	}
	return witnesses
}

// mayAnswer reports whether a member is neither silent nor missing a beat.
func (m *Membership) mayAnswer(mem members.Member) bool {
	_, pulse := m.near(mem)
	return !m.isSilent(mem.ID) && !hasMissed(pulse)
}

// helpersFor returns some near members that can check mem.
func (m *Membership) helpersFor(mem members.Member) (helpers []string) {
	for _, other := range m.witnessesOf(mem) {
		if conn, pulse := m.near(other); conn != nil && m.takesPart(other) && !hasMissed(pulse) {
			helpers = append(helpers, other.ID)
		}
	}

	rand.Shuffle(len(helpers), func(i, j int) { helpers[i], helpers[j] = helpers[j], helpers[i] })
	return helpers[:min(len(helpers), silenceHelpers)]
}

// farHelpersFor returns some members at any distance that can check mem.
func (m *Membership) farHelpersFor(mem members.Member) (helpers []string) {
	for _, other := range m.witnessesOf(mem) {
		if m.canKnock(other) && m.takesPart(other) && m.mayAnswer(other) {
			helpers = append(helpers, other.ID)
		}
	}
	return helpers[:min(len(helpers), silenceHelpers)]
}

// canKnock reports whether another member is connected directly at its address, at any distance, and is not silent.
func (m *Membership) canKnock(mem members.Member) bool {
	if !m.detectsSilence() || m.RouteTo(mem.ID) != (members.Route{}) {
		return false
	}
	id, err := peer.Decode(mem.ID)
	return err == nil && m.cfg.Host.Network().Connectedness(id) == network.Connected
}

// isNear reports whether [Membership.near] finds a connection with the member.
func (m *Membership) isNear(mem members.Member) bool {
	conn, _ := m.near(mem)
	return conn != nil
}

// isConfirmed reports whether the first helper that can judge agrees. One that gets an answer responds at once, and so comes first.
func isConfirmed(opinions chan silenceResponse, grace time.Duration) bool {
	late := time.After(grace)
	for range cap(opinions) {
		select {
		case opinion := <-opinions:
			if opinion.Silent || opinion.Answered {
				return opinion.Silent
			}
		case <-late:
			return false
		}
	}
	return false
}

// knock begins that many connection attempts, and returns false if the member's kernel answers none of them. It counts attempts and not
// time, so that a starved process does not give up early.
func (m *Membership) knock(ctx context.Context, mem members.Member, count int, every time.Duration) (answered bool) {
	ctx, cancel := context.WithCancel(ctx)
	var dials sync.WaitGroup
	defer dials.Wait()
	defer cancel()

	for range count {
		dials.Go(func() {
			conn, err := m.cfg.Dial(ctx, "tcp", mem.PeerAddr().String())
			if err == nil {
				_ = conn.Close()
			}

			// EHOSTUNREACH means that ARP has no answer either. A fault of this node, such as a missing route, proves no silence.
			if !errors.Is(err, syscall.EHOSTUNREACH) {
				cancel()
			}
		})
		if !timing.Sleep(ctx, every) {
			return true
		}
	}
	return false
}

func (m *Membership) askSilence(ctx context.Context, to string, req silenceRequest) (resp silenceResponse) {
	ctx, cancel := context.WithTimeout(network.WithNoDial(ctx, "silence"), time.Second+time.Duration(req.Knocks)*knockEvery)
	defer cancel()

	id, err := peer.Decode(to)
	if err == nil {
		err = p2p.Request(ctx, m.cfg.Host, id, silenceProtocol, frameLimits, req, &resp)
	}
	if err != nil {
		return silenceResponse{}
	}
	return resp
}

// serveSilence answers askSilence. It knocks only at members, at the addresses known here.
func (m *Membership) serveSilence(ctx context.Context, st *p2p.Stream) error {
	var req silenceRequest
	if err := st.Receive(&req); err != nil {
		return fmt.Errorf("cannot read the request to check an unresponsive node: %w", err)
	}

	var resp silenceResponse
	mem, known := m.newestBoot(req.ID)
	switch {
	case !known || mem.Boot != req.Boot || mem.Status != members.Alive:
	case req.Recheck:
		if _, isDirect := m.directAddr(mem.ID); isDirect {
			resp = m.knockFor(ctx, mem, req)
		}
	case m.isSilent(mem.ID):
		resp.Silent = true
	case !m.canKnock(mem): // this node could not tell when the silence ends
	case req.Knocks <= 0:
		// A near node finds out by itself whether the member is overdue.
		m.beginSilence(mem, req.Overdue && !m.isNear(mem))
	default:
		resp = m.knockFor(ctx, mem, req)
	}
	return st.Send(resp)
}

// knockFor knocks at a member as often as another node has asked for.
func (m *Membership) knockFor(ctx context.Context, mem members.Member, req silenceRequest) silenceResponse {
	answered := m.knock(ctx, mem, min(req.Knocks, members.MaxSilenceKnocks), knockEvery)
	return silenceResponse{Answered: answered, Silent: !answered}
}

// pollWitnesses asks all other members to knock at one that has fallen silent at the given time, and records how many get no answer.
func (m *Membership) pollWitnesses(mem members.Member, since time.Time) {
	witnesses := slices.DeleteFunc(m.witnessesOf(mem), func(other members.Member) bool { return m.isSilent(other.ID) })
	if len(witnesses) > maxWitnesses {
		return
	}

	req := silenceRequest{ID: mem.ID, Boot: mem.Boot, Knocks: witnessKnocks, Recheck: true}
	opinions := make(chan silenceResponse, len(witnesses))
	for _, witness := range witnesses {
		m.tasks.Go(func() { opinions <- m.askSilence(m.closeCtx, witness.ID, req) })
	}

	var count int
	for range witnesses {
		opinion := <-opinions
		if opinion.Answered {
			return // only links have failed
		}
		if opinion.Silent {
			count++
		}
	}
	m.silences.SetWitnesses(mem.ID, since, count)
	m.cfg.OnChange()
}

// beginSilence has mem count as silent until it answers or fails, and reports whether that is news.
func (m *Membership) beginSilence(mem members.Member, overdue bool) bool {
	if m.closeCtx.Err() != nil || !m.isLiveBoot(mem) {
		return false
	}

	now := time.Now()
	recheckKnocks := farRecheckKnocks
	var heardAt time.Time
	if _, pulse := m.near(mem); pulse != nil {
		recheckKnocks = 1
		if reading, ok := pulse.Read(); ok {
			heardAt = now.Add(-reading.Quiet)
		}
	}

	alive := 1 + len(m.livingOthers())
	limit := members.PromptSilences(alive)
	resetAfter := resetDataAfter
	if overdue {
		limit = alive
		resetAfter = overdueAfter - overdueChecks
	}
	isNews := m.silences.Begin(mem.ID, limit, heardAt, now)

	// Further machines may have stopped, whose neighbours are dead or not allowed to report them.
	if m.silences.Len() >= min(2, limit) {
		m.nudgeAll()
	}
	if !isNews {
		return false
	}

	log := m.log.WithField("node", m.NameOf(mem.ID))
	log.Warn("a node is not responding")
	m.cfg.OnChange()

	m.tasks.Go(func() { m.pollWitnesses(mem, now) })
	m.tasks.Go(func() {
		resetData := time.AfterFunc(resetAfter, func() { m.closeUnanswered(m.dataConnsTo(mem.ID)) })
		defer resetData.Stop()

		answered := m.awaitAnswer(mem, recheckKnocks, m.cfg.Profile.DetectionTime(alive))
		hasStalled := answered && !overdue // otherwise this node may have been cut off
		m.silences.End(mem.ID, hasStalled, time.Now())
		if answered {
			log.Info("a node is responding again")
		}
		m.cfg.OnChange()
	})
	return true
}

// isLiveBoot reports whether Serf still has mem as alive, and knows no later boot of that node, which may have another address.
func (m *Membership) isLiveBoot(mem members.Member) bool {
	newest, _ := m.newestBoot(mem.ID)
	return newest.Boot == mem.Boot && newest.Status == members.Alive
}

// awaitAnswer knocks at a silent member until it answers, or until Serf gives it up. Serf takes about detection for that, and much
// longer while most of its probes fail.
func (m *Membership) awaitAnswer(mem members.Member, knocks int, detection time.Duration) (answered bool) {
	const longestSuspicion = 6 // times the usual one, if no member confirms it
	for end := time.Now().Add(longestSuspicion * detection); time.Now().Before(end) || m.serfIsSlowed(); {
		if !m.isLiveBoot(mem) {
			return false
		}
		if m.knock(m.closeCtx, mem, knocks, recheckEvery) {
			return m.closeCtx.Err() == nil
		}
	}
	return true // it answers gossip, so a firewall may drop only TCP
}
