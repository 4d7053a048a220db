package state

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api/consistency"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	// resyncWait is how long after this node's stall or start a write waits for another node.
	resyncWait = 10 * time.Second
	// resyncPause is the time between the lookups of a request that waits for another node.
	resyncPause = 50 * time.Millisecond
	// minStall is the shortest pause of this node during which a client is likely to give up and retry elsewhere.
	minStall = time.Second
	// tokenLookupEvery limits the lookups that unknown tokens cause.
	tokenLookupEvery = 100 * time.Millisecond
)

// rankArbiters is the table's callback for the order of the nodes for a topic.
func (s *State) rankArbiters(topic string) []peer.ID {
	return peerIDs(s.RPC, s.core.Peers.RankArbiters(topic))
}

// LookUp brings topics up to date before a client reads them. It does nothing for the node's own reads, or if the client wants this node's
// own view.
func (s *State) LookUp(ctx context.Context, purpose replica.Purpose, topics ...gossip.Topic) {
	report := consistency.ReportOf(ctx)
	if report == nil || !report.WantsLookups || len(topics) == 0 {
		return
	}

	began := time.Now()
	if purpose == replica.Share {
		s.awaitUpdates()
	}
	unordered := s.lookUpAll(purpose, began.Add(timeLeft(report)), topics)
	report.NoteLookup(unordered, time.Since(began))
}

// timeLeft returns how long the further lookups of a request may take.
func timeLeft(report *consistency.Report) time.Duration {
	return max(replica.LookupWait-report.Outcome().Spent, time.Millisecond)
}

// lookUpAll looks up topics in parallel, and returns why one of them is unordered, or "".
func (s *State) lookUpAll(purpose replica.Purpose, deadline time.Time, topics []gossip.Topic) consistency.Reason {
	reasons := make([]consistency.Reason, len(topics))
	var lookups sync.WaitGroup
	for i, topic := range topics {
		lookups.Go(func() {
			lookup := s.Table.LookUp(topic, purpose, time.Until(deadline))
			for time.Until(deadline) > 2*resyncPause && s.needsResync(lookup) && timing.Sleep(s.Ctx, resyncPause) {
				lookup = s.Table.LookUp(topic, purpose, time.Until(deadline))
			}
			reasons[i] = s.whyUnordered(lookup)
		})
	}
	lookups.Wait()
	return cmp.Or(reasons...)
}

// whyUnordered returns why a lookup may have missed an acknowledged write, or "".
func (s *State) whyUnordered(lookup *replica.Lookup) consistency.Reason {
	switch {
	case lookup.Late:
		return consistency.Timeout
	case lookup.Disputed:
		return consistency.Membership
	}
	return s.Get(func(c *core.Core) consistency.Reason { return c.Peers.WhyUnordered() })
}

// needsResync reports whether a lookup should be repeated, because this node has just stalled or started and no arbiter has told it
// what it has missed.
func (s *State) needsResync(lookup *replica.Lookup) bool {
	if lookup.Confirmed {
		return false
	}

	unordered := s.whyUnordered(lookup)
	if unordered == "" {
		return false // there is no other arbiter to wait for
	}
	return s.isCatchingUp() || unordered != consistency.Minority && s.Membership.Lateness() >= minStall
}

// isCatchingUp reports whether this node started or woke less than resyncWait ago, and has yet to sync with other members.
func (s *State) isCatchingUp() bool {
	now := time.Now()
	since := s.Get(func(c *core.Core) time.Time { return c.Freshness.CatchingUpSince(now) })
	return !since.IsZero() && now.Sub(since) < resyncWait
}

// LockTopic brings a topic up to date and locks it for a write, which must follow at once. It looks up the topics that the write reads
// at the same time. The caller must end the lock.
func (s *State) LockTopic(ctx context.Context, topic gossip.Topic, reads ...gossip.Topic) (replica.Lock, error) {
	if err := s.Ready(); err != nil {
		return replica.Lock{}, err
	}

	report := consistency.ReportOf(ctx)
	wait := timeLeft(report)
	giveUpAt := time.Now().Add(resyncWait)
	for stalls := 0; ; {
		began := time.Now()
		readReason := make(chan consistency.Reason, 1)
		go func() { readReason <- s.lookUpAll(replica.Read, began.Add(wait), reads) }()
		lookup := s.Table.LookUp(topic, replica.Write, wait)
		unorderedRead := <-readReason

		// A stall during the lookup has used up the time without giving other nodes a chance.
		if lookup.Expired() && stalls < maxLockRenewals {
			stalls++
			giveUpAt = time.Now().Add(resyncWait)
		}

		// A client that has given up during a stall may have retried at another node, or changed its mind.
		if ctx.Err() != nil && (s.isCatchingUp() || s.Membership.Lateness() >= minStall) {
			lookup.End()
			return replica.Lock{}, ctx.Err()
		}

		shouldRepeat := lookup.Expired() || s.needsResync(lookup)
		if !shouldRepeat || time.Now().After(giveUpAt) || s.Ctx.Err() != nil {
			unordered := s.whyUnordered(lookup)
			report.NoteLookup(cmp.Or(unordered, unorderedRead), time.Since(began))
			return replica.Lock{Lookup: lookup, Topic: topic, Exclusive: unordered == "" || unordered == consistency.Minority}, nil
		}

		lookup.End()
		if !timing.Sleep(ctx, resyncPause) {
			return replica.Lock{}, ctx.Err()
		}
		wait = replica.LookupWait
	}
}

// maxLockRenewals is how often one write starts over because its lock has expired. A host that is always that slow must still write.
const maxLockRenewals = 2

// tokenLookups lets all requests with unknown tokens share a few lookups.
type tokenLookups struct {
	mu     sync.Mutex
	next   *tokenLookup // has not begun yet; may be nil
	lastAt time.Time    // when the last one began
}

type tokenLookup struct {
	unordered consistency.Reason // set before done is closed
	done      chan struct{}
}

// LookUpTokens brings the API tokens up to date. Each caller waits for a lookup that begins after its call, so a flood of bad tokens
// cannot hide a new one.
func (s *State) LookUpTokens(ctx context.Context) {
	began := time.Now()
	shared := &s.tokenLookups

	shared.mu.Lock()
	lookup := shared.next
	if lookup == nil {
		lookup = &tokenLookup{done: make(chan struct{})}
		shared.next = lookup
		time.AfterFunc(time.Until(shared.lastAt.Add(tokenLookupEvery)), func() {
			shared.mu.Lock()
			shared.next = nil
			shared.lastAt = time.Now()
			shared.mu.Unlock()

			lookup.unordered = s.lookUpAll(replica.Read, began.Add(replica.LookupWait), []gossip.Topic{record.TokensTopic()})
			close(lookup.done)
		})
	}
	shared.mu.Unlock()

	<-lookup.done
	consistency.ReportOf(ctx).NoteLookup(lookup.unordered, time.Since(began))
}
