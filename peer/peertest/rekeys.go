package peertest

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/identity"
)

// Rekeys has the nodes of a cluster start again when they are to use another secret. Those in Deaf ignore the first
// order.
type Rekeys struct {
	Cluster *Cluster
	Deaf    []*Node
	mu      sync.Mutex        // guards the next two
	Got     []identity.Secret // of all orders that were not ignored; read it after CarryOut
	next    map[*Node]identity.Secret
}

// Listen restarts all agents so that r gets their orders.
func (r *Rekeys) Listen() {
	r.next = map[*Node]identity.Secret{}
	for _, n := range r.Cluster.Nodes {
		n.Configure = func(cfg *peer.Config) {
			if s, ok, err := cfg.Dir.Secret(); ok && err == nil {
				cfg.Secret = s
			}
			cfg.Rekey = func(s identity.Secret) {
				r.mu.Lock()
				defer r.mu.Unlock()
				if i := slices.Index(r.Deaf, n); i >= 0 {
					r.Deaf = slices.Delete(r.Deaf, i, i+1)
					return
				}
				r.Got = append(r.Got, s)
				r.next[n] = s
			}
		}
	}
	r.Cluster.Restart(r.Cluster.Nodes...)
	r.Cluster.Settle(time.Minute, r.Cluster.Nodes...)
}

// CarryOut restarts the nodes that were told to, for as long as that lasts, and returns which were.
func (r *Rekeys) CarryOut(lasts time.Duration) (names []string) {
	for end := time.Now().Add(lasts); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		r.mu.Lock()
		next := r.next
		r.next = map[*Node]identity.Secret{}
		r.mu.Unlock()
		for n, s := range next {
			n.Stop()
			dir, err := identity.Open(n.DataDir)
			testkit.Must(r.Cluster.T, err)
			testkit.Must(r.Cluster.T, errors.Join(dir.SetSecret(s), dir.Close()))
			n.Start()
			names = append(names, n.Name)
		}
	}
	slices.Sort(names)
	return names
}
