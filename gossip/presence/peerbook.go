package presence

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
)

// Limits of the peer book. They are larger than any cluster.
const (
	maxBookPeers = 4096
	maxBookBytes = 1 << 20
	maxEarlier   = 8   // earlier addresses of each node
	maxJoined    = 16  // addresses through which this node has joined
	maxRemoved   = 256 // addresses of nodes that have left or were removed
)

// bookPeer holds the addresses of a node.
type bookPeer struct {
	Addr    netip.AddrPort   `json:"addr"` // gossip address at which it was last seen alive
	Seen    time.Time        `json:"seen"`
	Earlier []netip.AddrPort `json:"earlier,omitempty"` // latest first; never changed in place

	PeerPort uint16 `json:"peer_port,omitempty"` // 0 if this node could not dial it at Addr

	StoppedBoot string `json:"stopped_boot,omitempty"` // set while [members.Route.Stopped] is
}

// movedTo returns p with addr as the current address. It keeps the former addresses, because some
// nodes, or all, may not reach the new one.
func (p bookPeer) movedTo(addr netip.AddrPort, now time.Time) bookPeer {
	earlier := p.Earlier
	if p.Addr.IsValid() && p.Addr != addr {
		earlier = slices.DeleteFunc(append([]netip.AddrPort{p.Addr}, earlier...), func(a netip.AddrPort) bool { return a == addr })
		earlier = earlier[:min(len(earlier), maxEarlier)]
	}
	return bookPeer{Addr: addr, Seen: now.UTC().Round(time.Second), Earlier: earlier, StoppedBoot: p.StoppedBoot}
}

// peerBook remembers every node that was seen alive and has not left. With it, a cluster whose
// nodes were all stopped finds itself again. Serf's own snapshot does not serve for that, because
// it forgets everything after a graceful stop.
type peerBook struct {
	path   string
	peers  map[string]bookPeer
	joined []string // host:port through which this node has joined, latest first
	// removed has the addresses of nodes that have left or were removed, latest first. They are not dialled even
	// if they are seeds. A new node at one of them has to dial by itself.
	removed []netip.AddrPort
}

// bookFile is the book on disk. A file that an earlier release has written may lack fields.
type bookFile struct {
	Version int                 `json:"version"`
	Peers   map[string]bookPeer `json:"peers"`
	Joined  []string            `json:"joined,omitempty"`
	Removed []netip.AddrPort    `json:"removed,omitempty"`
}

// BookEmpty reports whether the peer book at path contains no node. It returns false if the book
// cannot be read.
func BookEmpty(path string) bool {
	b, movedTo, err := openBook(path)
	return err == nil && movedTo == "" && len(b.peers) == 0
}

// BookEmpty reports whether the peer book contains no node. It works only after Open, which reads
// the book.
func (m *Membership) BookEmpty() bool {
	m.bookMu.Lock()
	defer m.bookMu.Unlock()
	return len(m.book.peers) == 0
}

// openBook reads the peer book at path; if path is "", the book is never written. If the file is damaged, openBook
// renames it and returns an empty book, and the new path as movedTo: without the book a user may have to join
// again, which is better than a node that does not start.
func openBook(path string) (book *peerBook, movedTo string, err error) {
	book = &peerBook{path: path, peers: map[string]bookPeer{}}
	if path == "" {
		return book, "", nil
	}
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return book, "", nil
	}
	if err != nil {
		return nil, "", fmt.Errorf("cannot open the list of known peers: %w", err)
	}
	var raw []byte
	if info.Size() <= maxBookBytes {
		raw, err = os.ReadFile(path)
		if err != nil {
			return nil, "", fmt.Errorf("cannot open the list of known peers: %w", err)
		}
	}
	if f, ok := parseBook(raw); ok {
		book.peers = f.Peers
		book.joined = f.Joined
		book.removed = f.Removed
		return book, "", nil
	}
	movedTo = path + ".corrupt"
	if err := os.Rename(path, movedTo); err != nil {
		return nil, "", fmt.Errorf("cannot rename the damaged list of known peers: %w", err)
	}
	return book, movedTo, nil
}

func parseBook(raw []byte) (f bookFile, ok bool) {
	if err := json.Unmarshal(raw, &f); err != nil || f.Version != 1 || len(f.Peers) > maxBookPeers {
		return bookFile{}, false
	}
	for id, p := range f.Peers {
		invalid := func(a netip.AddrPort) bool { return !a.IsValid() }
		if !wire.ValidID(id) || !p.Addr.IsValid() || len(p.Earlier) > maxEarlier || slices.ContainsFunc(p.Earlier, invalid) {
			return bookFile{}, false
		}
	}
	if f.Peers == nil {
		f.Peers = map[string]bookPeer{}
	}
	f.Joined, f.Removed = f.Joined[:min(len(f.Joined), maxJoined)], f.Removed[:min(len(f.Removed), maxRemoved)]
	return f, true
}

// update stores the addresses of the living members and deletes those that have left. It reports
// whether the book should be saved; a new time alone is no reason.
func (b *peerBook) update(all map[string]members.Member, self string, now time.Time) (changed bool) {
	for id, m := range all {
		have, ok := b.peers[id]
		switch {
		case id == self:
		case m.Status == members.Alive:
			seen := have.movedTo(m.GossipAddr(), now)
			seen.PeerPort = uint16(m.PeerPort)
			b.peers[id] = seen
			changed = b.reuse(seen.Addr) || changed || !ok || have.Addr != seen.Addr || have.PeerPort != seen.PeerPort
		case m.Status == members.Left:
			changed = b.remove(id) || changed
		}
	}
	return b.trim() || changed
}

// remove deletes a node, and notes its addresses as those of a removed node. It reports whether the node was in the book.
func (b *peerBook) remove(id string) bool {
	p, ok := b.peers[id]
	if !ok {
		return false
	}
	delete(b.peers, id)
	own := append([]netip.AddrPort{p.Addr}, p.Earlier...)
	others := slices.DeleteFunc(b.removed, func(a netip.AddrPort) bool { return slices.Contains(own, a) })
	b.removed = append(own, others...)
	b.removed = b.removed[:min(len(b.removed), maxRemoved)]
	return true
}

// reuse takes addr off the list of removed nodes' addresses, since a node is there again. It reports whether addr
// was listed.
func (b *peerBook) reuse(addr netip.AddrPort) bool {
	before := len(b.removed)
	b.removed = slices.DeleteFunc(b.removed, func(a netip.AddrPort) bool { return a == addr })
	return len(b.removed) != before
}

// removedAddresses returns the addresses of removed nodes, without those at which another node in the book may be.
func (b *peerBook) removedAddresses() []netip.AddrPort {
	out := slices.Clone(b.removed)
	for _, p := range b.peers {
		out = slices.DeleteFunc(out, func(a netip.AddrPort) bool { return a == p.Addr || slices.Contains(p.Earlier, a) })
	}
	return out
}

// trim deletes the nodes that were not seen for the longest time if there are too many.
func (b *peerBook) trim() bool {
	if len(b.peers) <= maxBookPeers {
		return false
	}
	ids := slices.SortedFunc(maps.Keys(b.peers), func(x, y string) int { return b.peers[x].Seen.Compare(b.peers[y].Seen) })
	for _, id := range ids[:len(ids)-maxBookPeers] {
		delete(b.peers, id)
	}
	return true
}

// join adds addresses through which this node has joined, and reports whether one of them is new.
func (b *peerBook) join(addrs []string) (changed bool) {
	for _, addr := range addrs {
		if target, err := gossipTarget(addr); err == nil && !slices.Contains(b.joined, target) {
			b.joined = append([]string{target}, b.joined...)
			changed = true
		}
	}
	b.joined = b.joined[:min(len(b.joined), maxJoined)]
	return changed
}

// encode returns the content of the file. If it would be larger than parseBook accepts, encode
// omits the oldest of the earlier addresses.
func (b *peerBook) encode() ([]byte, error) {
	for keep := maxEarlier; ; keep /= 2 {
		f := bookFile{Version: 1, Peers: make(map[string]bookPeer, len(b.peers)), Joined: b.joined, Removed: b.removed}
		for id, p := range b.peers {
			p.Earlier = p.Earlier[:min(len(p.Earlier), keep)]
			f.Peers[id] = p
		}
		raw, err := json.MarshalIndent(f, "", "  ")
		if err != nil || len(raw) <= maxBookBytes || keep == 0 {
			return raw, err
		}
	}
}

// save writes the book to disk. A crash leaves the old file or the new one.
func (b *peerBook) save() error {
	if b.path == "" {
		return nil
	}
	raw, err := b.encode()
	if err != nil {
		return fmt.Errorf("cannot save the list of known peers: %w", err)
	}
	if err := atomicfile.Replace(b.path, raw); err != nil {
		return fmt.Errorf("cannot save the list of known peers: %w", err)
	}
	return nil
}

// redialPlan is the backoff state of the addresses that do not answer. It does no I/O.
type redialPlan struct {
	first, cap time.Duration
	targets    map[string]redialTarget
}

type redialTarget struct {
	due  time.Time
	wait time.Duration
}

// backOff returns the next wait after a failed try, which doubles from first up to limit, and the time
// of the next try, which is up to a quarter of the wait earlier or later. jitter is in [0, 1).
func backOff(last, first, limit time.Duration, now time.Time, jitter float64) (wait time.Duration, due time.Time) {
	wait = min(max(2*last, first), limit)
	return wait, now.Add(time.Duration((0.75 + jitter/2) * float64(wait)))
}

// due returns which of the missing addresses to dial now, and when to call due again (zero for never). The backoff
// of an address starts anew if it was not missing in the meantime. jitter is in [0, 1).
func (p *redialPlan) due(missing []string, now time.Time, jitter float64) (try []string, next time.Time) {
	targets := make(map[string]redialTarget, len(missing))
	for _, addr := range missing {
		t, ok := p.targets[addr]
		if !ok {
			t = redialTarget{due: now}
		}
		if !now.Before(t.due) {
			t.wait, t.due = backOff(t.wait, p.first, p.cap, now, jitter)
			try = append(try, addr)
		}
		if next.IsZero() || t.due.Before(next) {
			next = t.due
		}
		targets[addr] = t
	}
	p.targets = targets
	return try, next
}
