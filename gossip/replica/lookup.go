package replica

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/gossip"
)

const (
	// arbiterCount is how many nodes a lookup queries. The second knows what was written while the first was stalled or down.
	arbiterCount = 2
	// LookupWait is how long all lookups of one request may take together. It leaves the request less than half a second slower.
	LookupWait = 480 * time.Millisecond
	// replyMargin is the part of a lookup's time that an arbiter leaves for the network when it waits for a lock.
	replyMargin = 100 * time.Millisecond
	// lookupTimeout is how long a late reply is still read, and so how long a late peer is skipped at most.
	lookupTimeout = 5 * time.Second
	// lookupSlotsPerPeer limits the lookups in progress at one peer, and separately the messages that follow them.
	lookupSlotsPerPeer = 24
	// maxListedVersions is the size of a topic above which a lookup first sends only the sum of its versions.
	maxListedVersions = 256
	// maxEagerRecords is the size of a topic up to which [Share] sends its records unasked, which can save a round trip.
	maxEagerRecords = 8
)

// A Purpose says what the caller of [Replica.LookUp] is about to do.
type Purpose int

// The purposes.
const (
	Read  Purpose = iota
	Share         // read, and promise that later lookups at any node find what this node has now
	Write         // write, while other lookups of the topic wait
)

// A Lookup is the result of comparing a topic with its arbiters.
type Lookup struct {
	Late      bool // an arbiter did not give its full response in time
	Disputed  bool // an arbiter ranks the nodes differently
	Confirmed bool // this node has the records of another node that considers itself an arbiter

	sawMajority bool

	began   time.Time
	once    sync.Once
	written []gossip.Record // set before ended is closed
	ended   chan struct{}
}

// End releases the lock of a lookup for a [Write], and sends the written records to the arbiters. It does not wait for them, since later
// lookups wait for the lock. Only the first call counts, and l may be nil.
func (l *Lookup) End(written ...gossip.Record) {
	if l == nil {
		return
	}
	l.once.Do(func() {
		l.written = written
		close(l.ended)
	})
}

// Expired reports whether the arbiter may have given the lock to another writer. That takes a stall of this node.
func (l *Lookup) Expired() bool {
	return time.Since(l.began.Round(0)) >= lockLease // by the wall clock, which also runs while a host sleeps
}

// An arbiterResult is the part of a [Lookup] that one arbiter contributes.
type arbiterResult struct {
	id           peer.ID
	expectedRank int
	rank         int // in the arbiter's own view
	complete     bool
}

// LookUp merges what the arbiters of a topic have, and returns when OnChange has seen it, or after wait. It has no context, because a
// write whose client has gone needs the lookup most. After a lookup for a [Write], the caller must call End.
func (r *Replica) LookUp(topic gossip.Topic, purpose Purpose, wait time.Duration) *Lookup {
	l := &Lookup{began: time.Now(), ended: make(chan struct{})}
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()

	// The poll gets some time even if earlier lookups of the request have used it up.
	poll := make(chan bool, 1)
	if purpose == Write {
		go func() { poll <- r.pollMajority(topic, max(wait, replyMargin)) }()
		defer func() { l.sawMajority = <-poll }()
	}

	// The next node stands in for an arbiter that is known to be late.
	var arbiters []peer.ID
	for _, id := range r.ranking(topic) {
		switch {
		case len(arbiters) == arbiterCount:
		case r.isOverdue(id):
			l.Late = true
		default:
			arbiters = append(arbiters, id)
		}
	}

	results := make(chan arbiterResult, len(arbiters))
	for rank, id := range arbiters {
		q := query{r: r, lookup: l, topic: topic, purpose: purpose, arbiter: id, rank: rank, wait: wait}
		if !r.spawn(func(ctx context.Context) { q.run(ctx, results) }) {
			results <- arbiterResult{}
		}
	}

	for range arbiters {
		var result arbiterResult
		select {
		case result = <-results:
		case <-ctx.Done():
		}

		if !result.complete {
			l.Late = true
			continue
		}
		l.Disputed = l.Disputed || result.rank != result.expectedRank
		l.Confirmed = l.Confirmed || result.id != r.self && result.rank < arbiterCount
	}

	if !r.awaitCallbacks(ctx) {
		l.Late = true
		l.Confirmed = false // the caller would decide by what it knew before
	}
	return l
}

// Poll merges what other nodes have of a topic, until the wanted number of nodes have responded or the rest have timed out. It returns
// how many have responded, this node included. Unlike the member list, the result is right in the first seconds of a partition.
func (r *Replica) Poll(ctx context.Context, topic gossip.Topic, wanted int) (responded int) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()

	peers := slices.DeleteFunc(r.cfg.Rank(topic.Name), func(id peer.ID) bool { return id == r.self })
	peers = peers[:min(len(peers), pollSample)]
	results := make(chan bool, len(peers))
	for _, id := range peers {
		q := query{r: r, lookup: &Lookup{began: time.Now()}, topic: topic, arbiter: id, wait: lookupTimeout}
		if !r.spawn(func(ctx context.Context) { results <- q.poll(ctx) }) {
			results <- false
		}
	}

	responded = 1
	for pending := len(peers); pending > 0 && responded < wanted; pending-- {
		select {
		case ok := <-results:
			if ok {
				responded++
			}
		case <-ctx.Done():
			return responded
		}
	}
	r.awaitCallbacks(context.WithoutCancel(ctx))
	return responded
}

// poll merges the node's records of the topic, and reports whether it has succeeded.
func (q query) poll(ctx context.Context) bool {
	if !q.r.Synced(q.arbiter) {
		return q.r.SyncNow(ctx, q.arbiter) == nil
	}
	reply, _, err := q.compare(ctx, lookupRequest{Topic: q.topic})
	return err == nil && !reply.Truncated
}

// ranking returns this node and its synced peers in the order in which they are a topic's arbiters.
func (r *Replica) ranking(topic gossip.Topic) []peer.ID {
	return slices.DeleteFunc(r.cfg.Rank(topic.Name), func(id peer.ID) bool { return id != r.self && !r.Synced(id) })
}

// isOverdue reports whether a peer owes the reply to a lookup that has timed out. Skipping it makes a stall delay few requests.
func (r *Replica) isOverdue(id peer.ID) bool {
	r.peersMu.Lock()
	defer r.peersMu.Unlock()
	p := r.peers[id]
	return p != nil && p.overdue.Load() > 0
}

// A query is the exchange of one lookup with one arbiter, which may be this node.
type query struct {
	r       *Replica
	lookup  *Lookup
	topic   gossip.Topic
	purpose Purpose
	arbiter peer.ID
	rank    int
	wait    time.Duration
}

// run sends one result, and continues until the arbiter has what it lacks and any lock is released.
func (q query) run(ctx context.Context, results chan<- arbiterResult) {
	req := lookupRequest{Topic: q.topic}
	if q.rank == 0 {
		req.Wait = max(q.wait-replyMargin, q.wait/2)
	}
	if q.rank == 0 && q.purpose == Write {
		req.Lock = fmt.Sprintf("%s/%d", q.r.cfg.Boot, q.r.lockCount.Add(1))
	}

	reply, lacking, err := q.compare(ctx, req)
	result := arbiterResult{id: q.arbiter, expectedRank: q.rank, rank: reply.Rank}
	result.complete = err == nil && !reply.Locked && !reply.Truncated

	switch q.purpose {
	case Read:
		results <- result
		q.deliver(ctx, lacking, "")
	case Share:
		delivered := q.deliver(ctx, lacking, "")
		result.complete = result.complete && delivered
		results <- result
	case Write:
		results <- result
		select {
		case <-q.lookup.ended:
			q.deliver(ctx, slices.Concat(lacking, q.lookup.written), req.Lock)
		case <-ctx.Done():
		}
	}
}

// compare merges the arbiter's records, and returns its reply and the records that it lacks.
func (q query) compare(ctx context.Context, req lookupRequest) (reply lookupReply, lacking []gossip.Record, err error) {
	r := q.r
	if q.arbiter == r.self {
		reply.Rank = slices.Index(r.ranking(q.topic), r.self)
		reply.Locked = !r.locks.await(ctx, q.topic.Name, req.Lock, req.Wait)
		return reply, nil, nil
	}

	r.mu.Lock()
	versions := r.table.Versions(q.topic)
	if q.purpose == Share && len(versions) <= maxEagerRecords {
		isMain := func(rec gossip.Record) bool { return slices.Contains(q.topic.Keys, rec.Key) } // it can be large, and its writer has sent it
		req.Records = slices.DeleteFunc(r.table.Select(q.topic, versions), isMain)
	}
	r.mu.Unlock()

	// A large topic is usually the same on both nodes, which its sum shows at a fraction of the traffic.
	if len(versions) > maxListedVersions {
		summary := req
		summary.Sum = new(sumOf(versions))
		reply, err = q.send(ctx, summary)
		if err != nil || !reply.Differs {
			return reply, nil, err
		}
	}

	req.Versions = versions
	reply, err = q.fetch(ctx, req)
	if err != nil || len(reply.Lacking) == 0 {
		return reply, nil, err
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	return reply, r.table.Select(q.topic, reply.Lacking), nil
}

// fetch merges the records whose versions the request does not list, frame by frame until the lookup's time is up. It returns the last reply.
func (q query) fetch(ctx context.Context, req lookupRequest) (lookupReply, error) {
	for {
		reply, err := q.send(ctx, req)
		if err == nil {
			err = q.r.mergeLookup(q.arbiter, reply.Records)
		}
		if err != nil || !reply.Truncated || time.Since(q.lookup.began) >= q.wait {
			return reply, err
		}

		for _, rec := range reply.Records {
			req.Versions = append(req.Versions, rec.Version())
		}
	}
}

// deliver gives records to the arbiter, and then releases the lock unless that is "". It reports whether it has succeeded.
func (q query) deliver(ctx context.Context, recs []gossip.Record, lock string) bool {
	if q.arbiter == q.r.self {
		q.r.locks.release(q.topic.Name, lock)
		return true
	}

	frames := q.r.table.Split(q.r.stillInTable(recs))
	if len(frames) == 0 && lock != "" {
		frames = append(frames, nil)
	}
	for i, frame := range frames {
		req := lookupRequest{Topic: gossip.Topic{Name: q.topic.Name}, Delivery: true, Records: frame}
		if i == len(frames)-1 {
			req.Lock = lock
		}
		if _, err := q.send(ctx, req); err != nil {
			return false
		}
	}
	return true
}

// send makes one request to the arbiter.
func (q query) send(ctx context.Context, req lookupRequest) (reply lookupReply, err error) {
	r := q.r
	ctx, cancel := context.WithTimeout(network.WithNoDial(ctx, "gossip keeps the connections"), lookupTimeout)
	defer cancel()
	r.peersMu.Lock()
	p := r.peer(q.arbiter)
	r.peersMu.Unlock()

	// The release of a lock must not queue behind the lookups that wait for it.
	slots := p.lookupSlots
	if req.Delivery {
		slots = p.deliverySlots
	}
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	case <-ctx.Done():
		return reply, context.Cause(ctx)
	}

	overdue := time.AfterFunc(LookupWait, func() { p.overdue.Add(1) })
	req.Boot = r.cfg.Boot
	err = r.lookups.Request(ctx, q.arbiter, req, &reply)
	if !overdue.Stop() {
		p.overdue.Add(-1)
	}

	if err == nil && reply.Error != "" {
		err = fmt.Errorf("%w: %.200s", gossip.ErrProtocol, reply.Error)
	}
	if err != nil {
		r.log.WithField("peer", r.cfg.Name(q.arbiter)).WithError(err).Debug("lookup failed")
	}
	return reply, err
}

// mergeLookup merges the records in a lookup's request or reply.
func (r *Replica) mergeLookup(from peer.ID, recs []gossip.Record) error {
	if len(recs) == 0 {
		return nil
	}

	inTree := r.needsTree(r.livePeers())
	merged, _, synced := r.mergeFromPeer(from, recs, inTree)
	if !synced {
		return errNotSynced
	}

	// The records will not be new when they arrive through the tree, and would stop here.
	if inTree {
		r.broadcast(merged.Changed, "", 0)
	}
	return nil
}

func sumOf(versions []uint64) (sum uint64) {
	for _, hash := range versions {
		sum += hash
	}
	return sum
}
