package sim

import (
	"crypto/ed25519"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	libp2ppeer "github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// detection is how long gossip alone needs to find a node dead.
const detection = 5 * time.Second

// Sim is the state of one run: virtual time, hosts, network and oracle.
type Sim struct {
	queue
	rng       *rand.Rand
	hosts     []*host
	byID      map[api.NodeID]*host
	retired   []api.NodeID         // node IDs that wiped hosts had
	cut       map[[2]int]linkFault // broken links, by the two hosts
	natConns  map[[2]int]*natConn  // connections across NAT, by the two hosts, the lower one first
	chaosOver bool                 // the chaos is over
	triggers  []Step               // triggerKinds that wait for their event
	plan      Plan
	noise     noise
	retention time.Duration // how long tombstones are kept
	ids       int
	syncs     int
	trace     uint64            // a hash of all events, to compare runs
	tell      func(line string) // gets each line of the trace; may be nil
	oracle

	auctions, writes, starts int // how many auctions, writes of records and starts of containers there were
}

// linkFault says how a link is broken.
type linkFault int

const (
	open      linkFault = iota
	silent              // packets vanish
	resetting           // connections are reset
	deaf                // only gossip gets through
	slow                // streams are slow, as when packets are lost
)

// noise is what the network does to messages until the chaos ends.
type noise struct {
	lost, twice, late float64       // shares of all messages
	delay             time.Duration // the longest extra delay of a late message
}

func newSim(p Plan) *Sim {
	s := &Sim{
		rng: rand.New(rand.NewPCG(p.Seed, 0)), byID: map[api.NodeID]*host{}, cut: map[[2]int]linkFault{},
		natConns: map[[2]int]*natConn{}, noise: p.noise, retention: p.retention, plan: p, oracle: newOracle(),
	}
	for i := range p.Nodes {
		h := &host{sim: s, index: i, name: fmt.Sprintf("n%d", i),
			room: api.Resources{CPUs: 4000, Memory: 4 << 30}, disk: disk{records: map[string]gossip.Record{}}}
		h.engine = engine{
			host: h, sick: map[string]bool{}, ending: map[string]bool{}, fetched: map[string]bool{},
			volumes: map[string]volume{}, networkOwners: map[string]string{}, leases: map[string]time.Duration{},
		}
		if p.homes != nil {
			h.home = p.homes[i]
		}
		s.hosts = append(s.hosts, h)
		s.identify(h)
	}
	for i, h := range s.hosts {
		s.after(time.Duration(i)*s.upTo(time.Second), h.boot)
	}
	s.repeat(500*time.Millisecond, s.gossip)
	s.repeat(time.Second, s.watch)
	return s
}

// identify gives a host a new node ID.
func (s *Sim) identify(h *host) {
	seed := make([]byte, ed25519.SeedSize)
	for i := range seed {
		seed[i] = byte(s.rng.UintN(256))
	}
	key, err := crypto.UnmarshalEd25519PrivateKey(ed25519.NewKeyFromSeed(seed))
	if err != nil {
		panic(err) // cannot happen: the key has the right length
	}
	id, err := libp2ppeer.IDFromPrivateKey(key)
	if err != nil {
		panic(err)
	}
	h.id = api.NodeID(id.String())
	s.byID[h.id] = h
}

// retire makes a host another node, since its data directory is gone.
func (s *Sim) retire(h *host) {
	s.retired = append(s.retired, h.id)
	delete(s.byID, h.id)
	s.identify(h)
}

func (s *Sim) newID() string {
	s.ids++
	return fmt.Sprintf("a%d", s.ids)
}

func (s *Sim) busy() bool { return !s.chaosOver }

func (s *Sim) chance(p float64) bool { return s.rng.Float64() < p }

func (s *Sim) upTo(d time.Duration) time.Duration {
	if d <= 0 {
		return 0
	}
	return time.Duration(s.rng.Int64N(int64(d)))
}

func (s *Sim) between(least, most time.Duration) time.Duration { return least + s.upTo(most-least) }

// delay draws how long a message takes.
func (s *Sim) delay() time.Duration {
	d := s.between(time.Millisecond, 10*time.Millisecond)
	if s.busy() && s.chance(s.noise.late) {
		d += s.upTo(s.noise.delay)
	}
	return d
}

// repeat calls do again and again until the run ends.
func (s *Sim) repeat(d time.Duration, do func()) {
	var again func()
	again = func() {
		do()
		s.after(d, again)
	}
	s.after(d, again)
}

// passes reports whether messages get from one host to another.
func (s *Sim) passes(from, to *host) bool { return s.uncut(from, to) && s.crosses(from, to) }

// uncut reports whether no fault keeps messages from one host to another.
func (s *Sim) uncut(from, to *host) bool {
	how := s.cut[[2]int{from.index, to.index}]
	return how == open || how == slow
}

// gossips reports whether gossip packets get through between two hosts in both directions.
func (s *Sim) gossips(a, b *host) bool { return s.hears(a, b) && s.hears(b, a) }

// hears reports whether gossip packets get from one host to another.
func (s *Sim) hears(from, to *host) bool {
	return s.passes(from, to) || s.cut[[2]int{from.index, to.index}] == deaf && from.home == to.home
}

// linked reports whether messages get through between two hosts in both directions.
func (s *Sim) linked(a, b *host) bool { return s.passes(a, b) && s.passes(b, a) }

func (s *Sim) appeared(h *host) { s.note("boot", h.name, h.agent.boot) }

// vanished closes the connections of an agent that has ended.
func (s *Sim) vanished(h *host, a *agent) {
	s.note("end", h.name, a.boot)
	for _, o := range s.hosts {
		b := o.agent
		if b == nil || o == h || !s.linked(o, h) {
			continue
		}
		b.after(s.upTo(10*time.Millisecond), func() { b.disconnected(a.id, a.boot) })
	}
	s.closeNATConnsOf(h)
}

// gossip updates what every agent knows from gossip.
func (s *Sim) gossip() {
	s.updateNATConns()
	for _, h := range s.hosts {
		if h.awake() {
			h.agent.view()
		}
	}
}

// reaches reports whether b is alive in the gossip of a. A node that does not answer is suspected.
// If it hears of that, even through other nodes, it denies it.
func (s *Sim) reaches(a, b *host) bool {
	return s.now-b.heard() < detection && (s.gossips(a, b) || s.tells(b, a) && s.tells(a, b))
}

// tells reports whether gossip gets from one host to another, directly or through others.
func (s *Sim) tells(from, to *host) bool {
	know := []*host{from}
	for i := 0; i < len(know); i++ {
		if s.hears(know[i], to) {
			return true
		}
		for _, h := range s.hosts {
			if h.awake() && !slices.Contains(know, h) && s.hears(know[i], h) {
				know = append(know, h)
			}
		}
	}
	return false
}

// note adds a line to the trace of the run.
func (s *Sim) note(words ...string) {
	for _, w := range append(words, s.now.String()) {
		for i := range len(w) {
			s.trace = (s.trace ^ uint64(w[i])) * 1099511628211
		}
		s.trace = (s.trace ^ 255) * 1099511628211
	}
	if s.tell != nil {
		s.tell(fmt.Sprintf("%10s  %s", s.now.Round(time.Millisecond), strings.Join(words, " ")))
	}
}

func sortedKeys[K ~string, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }
