package discover

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"
)

// namePrefix marks a [Name] among the addresses that users give, as in dns:nodes.example.org.
const namePrefix = "dns:"

// A Name is a DNS name that stands for the nodes of a cluster.
type Name struct {
	Host string
	Port uint16 // of the nodes' gossip; 0 takes that of SRV records, or else the default port
}

var validName = regexp.MustCompile(`^[A-Za-z0-9_]([A-Za-z0-9._-]{0,251}[A-Za-z0-9])?\.?$`)

// ParseName reads dns:NAME or dns:NAME:PORT. If text is something else, ok is false. That includes
// dns:7071, which is a port of a host called dns.
func ParseName(text string) (n Name, ok bool, err error) {
	rest, found := strings.CutPrefix(text, namePrefix)
	if _, err := strconv.Atoi(rest); !found || err == nil {
		return n, false, nil
	}
	host, port, found := strings.Cut(rest, ":")
	if found {
		p, err := strconv.ParseUint(port, 10, 16)
		if err != nil || p == 0 {
			return n, true, fmt.Errorf("%.300q: the port must be from 1 to 65535", text)
		}
		n.Port = uint16(p)
	}
	n.Host = host
	if !validName.MatchString(host) {
		return n, true, fmt.Errorf("%.300q: expected dns:NAME or dns:NAME:PORT, as in dns:nodes.example.org", text)
	}
	return n, true, nil
}

// String returns n as ParseName reads it.
func (n Name) String() string {
	if n.Port == 0 {
		return namePrefix + n.Host
	}
	return namePrefix + n.Host + ":" + strconv.Itoa(int(n.Port))
}

// Lookup asks the DNS for the nodes, and returns at least one address or an error. If n has a port,
// it asks for addresses only. Otherwise it asks for SRV records too, which have ports, and the
// addresses that these do not name get defaultPort.
func (n Name) Lookup(ctx context.Context, r *net.Resolver, defaultPort uint16) ([]netip.AddrPort, error) {
	if n.Port != 0 {
		addrs, err := lookupAddrs(ctx, r, n.Host, n.Port)
		return addrs, n.explain(addrs, err, nil)
	}
	var srv []netip.AddrPort
	var srvErr error
	var asking sync.WaitGroup
	asking.Go(func() { srv, srvErr = lookupSRV(ctx, r, n.Host) })
	addrs, err := lookupAddrs(ctx, r, n.Host, defaultPort)
	asking.Wait()
	for _, a := range addrs {
		if !slices.ContainsFunc(srv, func(s netip.AddrPort) bool { return s.Addr() == a.Addr() }) {
			srv = append(srv, a)
		}
	}
	return srv, n.explain(srv, err, srvErr)
}

// explain returns the error of a lookup: nil if it found addresses, or else the more serious of the errors of the
// address and the SRV query. It is normal that only one of the two kinds of records exists.
func (n Name) explain(found []netip.AddrPort, err, srvErr error) error {
	var dnsErr *net.DNSError
	switch {
	case len(found) > 0:
		return nil
	case srvErr != nil && (!errors.As(srvErr, &dnsErr) || !dnsErr.IsNotFound):
		err = srvErr
	case err == nil:
		err = errors.New("no usable address in the answer")
	}
	return fmt.Errorf("%s: %w: check that the name has A, AAAA or SRV records that point to nodes", n, err)
}

func lookupAddrs(ctx context.Context, r *net.Resolver, host string, port uint16) ([]netip.AddrPort, error) {
	ips, err := r.LookupNetIP(ctx, "ip", host)
	var addrs []netip.AddrPort
	for _, ip := range ips {
		ip = ip.Unmap()
		if !ip.IsUnspecified() && !ip.IsMulticast() {
			addrs = append(addrs, netip.AddrPortFrom(ip, port))
		}
	}
	return addrs, err
}

func lookupSRV(ctx context.Context, r *net.Resolver, name string) ([]netip.AddrPort, error) {
	_, records, err := r.LookupSRV(ctx, "", "", name)
	found := make([][]netip.AddrPort, len(records))
	var all errgroup.Group
	all.SetLimit(16)
	for i, rec := range records {
		if rec.Port == 0 || rec.Target == "." {
			continue // this is how the DNS says that there is no service
		}
		all.Go(func() (err error) {
			found[i], err = lookupAddrs(ctx, r, rec.Target, rec.Port)
			return err
		})
	}
	err = errors.Join(err, all.Wait())
	return slices.Concat(found...), err
}
