package presence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/gossip/discover"
)

// DefaultGossipPort is used for addresses without a port.
const DefaultGossipPort = 7071

// Reasons why a node cannot join.
var (
	// ErrWrongToken means that the cluster at an address has another secret.
	ErrWrongToken = errors.New("wrong token")
	// ErrUnreachable means that nothing answers at an address, or that it is not a node of orch.
	ErrUnreachable = errors.New("cannot reach")
	errOnlyMembers = errors.New("found only nodes that have already joined or were removed")
)

const (
	joinDialTimeout = 3 * time.Second
	joinTimeout     = 9 * time.Second
	maxDials        = 16 // addresses dialled at once
	maxSeeds        = 64 // only the latest are kept
)

// Join tries once to enter a cluster through any of addrs (host[:port] or dns:name[:port]). When it returns nil, the
// members are known. It takes less than 10 s. The error says for each address what was wrong. It
// wraps ErrWrongToken, ErrUnreachable or ErrVersions.
func (m *Membership) Join(ctx context.Context, addrs []string) error {
	if len(addrs) == 0 {
		return errors.New("cannot join: no address given")
	}
	if m.serf == nil {
		return errNotOpen
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	addrs, nameErr := m.lookupNames(ctx, addrs)
	joined, err := m.joinAny(ctx, addrs, nil)
	if len(joined) == 0 {
		return cmp.Or(err, nameErr)
	}
	m.refresh()
	m.bookMu.Lock()
	defer m.bookMu.Unlock()
	if m.book.join(joined) {
		m.saveBook()
	}
	return nil
}

// joinAny joins through those of addrs that answer, and returns them. It dials each address itself
// first, all at the same time: that tells the possible faults apart, and Serf, which tries one
// address after the other, does not have to wait for those that are silent.
//
// Addresses in known are skipped. This matters only for host names, which can stand for several
// nodes. Known is nil if a user has asked for this join.
func (m *Membership) joinAny(ctx context.Context, addrs []string, known map[netip.AddrPort]bool) (joined []string, err error) {
	open := make([]netip.AddrPort, len(addrs))
	errs := make([]error, len(addrs))
	reached := make(chan int, len(addrs))
	slots := make(chan struct{}, maxDials)
	go func() {
		for i, addr := range addrs {
			slots <- struct{}{}
			go func() {
				defer func() { <-slots }()
				open[i], errs[i] = m.findListening(ctx, addr, known)
				reached <- i
			}()
		}
	}()
	for range addrs {
		i := <-reached // nodes that answer need not wait for the others
		if errs[i] != nil {
			continue
		}
		errs[i] = m.joinAt(ctx, open[i])
		if errs[i] == nil {
			joined = append(joined, addrs[i])
			m.joinedAt.Store(new(open[i]))
		}
	}
	for i, e := range errs {
		e = withPortHint(addrs[i], e)
		switch {
		case e == nil:
		case err == nil:
			err = e
		default:
			err = fmt.Errorf("%w; %w", err, e)
		}
	}
	return joined, err
}

// withPortHint adds advice to the error of a join if addr has one of a node's other default ports.
func withPortHint(addr string, err error) error {
	_, port, _ := net.SplitHostPort(addr)
	use := map[string]string{"7070": "API", "7072": "peer"}[port]
	if use == "" || !errors.Is(err, ErrUnreachable) {
		return err
	}
	return fmt.Errorf("%w (%s is the default %s port; omit it to use the gossip port, %d)", err, port, use, DefaultGossipPort)
}

// findListening returns an IP address of addr that accepts connections, except for those in known.
func (m *Membership) findListening(ctx context.Context, addr string, known map[netip.AddrPort]bool) (netip.AddrPort, error) {
	target, err := gossipTarget(addr)
	if err != nil {
		return netip.AddrPort{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, joinDialTimeout)
	defer cancel()
	candidates, err := resolveTarget(ctx, target)
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("%w %s: %w: check the hostname", ErrUnreachable, target, err)
	}
	candidates = unknownAddresses(candidates, known)
	if len(candidates) == 0 {
		return netip.AddrPort{}, errOnlyMembers
	}
	for _, ap := range candidates {
		if m.isSelf(ap) {
			err = fmt.Errorf("%w another node at %s: it is this node's own address", ErrUnreachable, target)
			continue
		}
		dial := m.cfg.Dial
		if known == nil || m.isNamed(addr) && !m.RouteTo(m.memberAt(ap).ID).Undialable {
			dial = m.dialUnfiltered
		}
		c, dialErr := dial(ctx, "tcp", ap.String())
		if dialErr == nil {
			m.cfg.Filter.Allow(ap.Addr()) // it is routed
			_ = c.Close()
			return ap, nil
		}
		err = dialError(target, dialErr)
	}
	return netip.AddrPort{}, err
}

// isNamed reports whether a user has told this node to dial addr, also by a name in the DNS. The user knows best what is routed.
func (m *Membership) isNamed(addr string) bool {
	m.bookMu.Lock()
	defer m.bookMu.Unlock()
	for _, found := range m.resolved {
		if slices.ContainsFunc(found, func(ap netip.AddrPort) bool { return ap.String() == addr }) {
			return true
		}
	}
	return slices.ContainsFunc(m.seeds, func(seed string) bool {
		target, _ := gossipTarget(seed)
		return addr == seed || addr == target
	})
}

// unknownAddresses returns those of a host name's addresses that belong to no known node. A name
// can stand for several nodes. But if a node is known by its IPv4 address, an IPv6 address of the
// same name is not another node.
func unknownAddresses(addrs []netip.AddrPort, known map[netip.AddrPort]bool) []netip.AddrPort {
	i := slices.IndexFunc(addrs, func(ap netip.AddrPort) bool { return known[ap] })
	if i < 0 {
		return addrs
	}
	v4 := addrs[i].Addr().Is4()
	return slices.DeleteFunc(slices.Clone(addrs), func(ap netip.AddrPort) bool { return known[ap] || ap.Addr().Is4() != v4 })
}

// joinThroughSerf has Serf exchange the lists of members with the node at addr. Serf cannot be
// interrupted: if ctx ends first, its attempt goes on in the background until it times out.
func (m *Membership) joinThroughSerf(ctx context.Context, addr netip.AddrPort) error {
	done := make(chan error, 1)
	m.tasks.Go(func() {
		_, err := m.serf.Join([]string{addr.String()}, true)
		done <- err
	})
	select {
	case err := <-done:
		return joinError(addr.String(), err)
	case <-ctx.Done():
		return fmt.Errorf("%w %s: it accepted a connection and did not answer", ErrUnreachable, addr)
	}
}

var hostName = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9._-]{0,251}[A-Za-z0-9])?$`)

// CheckAddress returns an error if addr is neither the gossip address of a node nor a [discover.Name].
func CheckAddress(addr string) error {
	if _, ok, err := discover.ParseName(addr); ok {
		return err
	}
	_, err := gossipTarget(addr)
	return err
}

// gossipTarget converts an address as users write it into host:port.
func gossipTarget(addr string) (string, error) {
	if ip, err := netip.ParseAddr(addr); err == nil {
		return netip.AddrPortFrom(ip, DefaultGossipPort).String(), nil
	}
	if ap, err := netip.ParseAddrPort(addr); err == nil && ap.Port() != 0 {
		return ap.String(), nil
	}
	host, port, found := strings.Cut(addr, ":")
	if !found {
		port = strconv.Itoa(DefaultGossipPort)
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 || !hostName.MatchString(host) {
		return "", fmt.Errorf("%w %q: invalid address: expected HOST or HOST:PORT, as in 192.0.2.7:%d",
			ErrUnreachable, addr, DefaultGossipPort)
	}
	return net.JoinHostPort(host, port), nil
}

func resolveTarget(ctx context.Context, target string) ([]netip.AddrPort, error) {
	if ap, err := netip.ParseAddrPort(target); err == nil {
		return []netip.AddrPort{netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port())}, nil
	}
	host, port, err := net.SplitHostPort(target)
	if err != nil {
		return nil, err
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return nil, err
	}
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	targets := make([]netip.AddrPort, len(ips))
	for i, ip := range ips {
		targets[i] = netip.AddrPortFrom(ip.Unmap(), uint16(n))
	}
	return targets, nil
}

func dialError(addr string, err error) error {
	_, port, _ := net.SplitHostPort(addr)
	var timeout net.Error
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Errorf("%w %s: connection refused: is orch running there, and is %s its gossip port?", ErrUnreachable, addr, port)
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.EACCES): // how firewalld rejects IPv4 and IPv6
		return fmt.Errorf("%w %s: %w: the host is down, or a firewall such as firewalld rejects the connection; "+
			"open port %s (tcp and udp) and the peer port (7072/tcp by default) on both hosts", ErrUnreachable, addr, err, port)
	case errors.As(err, &timeout) && timeout.Timeout(), errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%w %s: no answer: is the host up, and is port %s (tcp and udp) open to this node?", ErrUnreachable, addr, port)
	}
	return fmt.Errorf("%w %s: %w", ErrUnreachable, addr, err)
}

// joinError explains an error of memberlist. These errors have no types, so it searches their text.
// If the keys differ, each side reports that it cannot decrypt what the other sent.
func joinError(addr string, err error) error {
	_, port, _ := net.SplitHostPort(addr)
	if err == nil {
		return nil
	}
	text := err.Error()
	switch {
	case containsAny(text, ErrVersions.Error()):
		_, which, _ := strings.Cut(text, ErrVersions.Error()+": ")
		return fmt.Errorf("%w: %s", ErrVersions, strings.TrimSpace(which))
	case containsAny(text, "no installed keys could decrypt"):
		return fmt.Errorf("%w: it does not belong to the cluster at %s", ErrWrongToken, addr)
	case containsAny(text, "EOF", "reset by peer", "broken pipe", "remote state", "msgType"):
		return fmt.Errorf("%w a node at %s: another program is listening there, or the network drops large packets: "+
			"check that %s is the gossip port and that the MTU is correct", ErrUnreachable, addr, port)
	case containsAny(text, "timeout", "deadline"):
		return fmt.Errorf("%w %s: it accepted a connection and did not answer", ErrUnreachable, addr)
	}
	// The text is a list with one item: "1 error occurred:\n\t* failed to join ADDR: reason".
	_, reason, _ := strings.Cut(text, "failed to join ")
	return fmt.Errorf("%w %s", ErrUnreachable, strings.TrimSpace(cmp.Or(reason, text)))
}
