package discover

import (
	"context"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	refreshEvery = 10 * time.Second // how often the network interfaces are listed again
	maxAnswers   = 100              // mDNS responses per second, to all askers together
)

// Answer responds to mDNS queries from machines that have the cluster's key. For each query it calls self, which
// returns false if the node should not be found now. It returns nil when ctx ends.
func Answer(ctx context.Context, key []byte, self func() (Node, bool)) error {
	m, err := openMulticast(ctx)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, m.close)()
	refreshing, stop := context.WithCancel(ctx)
	defer stop()
	go m.refreshLoop(refreshing)
	var budget rateLimit
	return m.receive(func(p packet) {
		n, ok := readQuestion(key, p.data)
		if !ok || !budget.take(time.Now()) {
			return
		}
		node, ok := self()
		if !ok || node.Addr.Addr().IsLoopback() && !isLoopback(p.iface) {
			return // other machines do not reach it
		}
		if answer, err := packAnswer(key, n, node); err == nil {
			_ = p.socket.send(answer, &p.iface) // the query will be repeated
		}
	})
}

func (m *multicast) refreshLoop(ctx context.Context) {
	tick := timing.NewTicker(refreshEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C():
			_ = m.refresh() // the next one may work
		}
	}
}

// A rateLimit allows maxAnswers mDNS responses each second, so that nobody can use nodes to flood the network.
type rateLimit struct {
	mu     sync.Mutex
	second int64
	taken  int
}

func (b *rateLimit) take(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if now.Unix() != b.second {
		b.second, b.taken = now.Unix(), 0
	}
	b.taken++
	return b.taken <= maxAnswers
}
