package acme

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/gossip/ipscope"
)

const (
	checkTime    = 4 * time.Second // for the DNS, and then for all addresses
	maxAddresses = 32
)

// A Checker finds out whether a name leads to the cluster, as an authority would.
type Checker struct {
	Account Account
	Lookup  func(ctx context.Context, network, host string) ([]netip.Addr, error)
	Dial    func(ctx context.Context, network, address string) (net.Conn, error)
}

// Check fetches a made-up challenge from each address of a name, and says what is wrong, or returns "". A public authority cannot reach
// private addresses. The result is only a hint: many routers do not let a machine reach its own public address.
func (c Checker) Check(ctx context.Context, name string, public bool) string {
	looking, cancel := context.WithTimeout(ctx, checkTime)
	defer cancel()
	all, err := c.Lookup(looking, "ip", name+".")
	var dns *net.DNSError
	switch {
	case errors.As(err, &dns) && dns.IsNotFound:
		return fmt.Sprintf("no DNS address found for %s: add A or AAAA records that point to the nodes", name)
	case err != nil:
		return fmt.Sprintf("DNS lookup of %s failed", name)
	}
	for i := range all {
		all[i] = all[i].Unmap()
	}
	slices.SortFunc(all, netip.Addr.Compare)
	all = slices.Compact(all)
	all = all[:min(len(all), maxAddresses)]
	if public && !slices.ContainsFunc(all, ipscope.IsPublic) {
		return fmt.Sprintf("%s has only private addresses, such as %s, which the certificate authority cannot reach: "+
			"use a name that ends in .lan or .internal, or cert=SECRET", name, all[0])
	}
	faults := make([]string, len(all))
	var asking sync.WaitGroup
	for i, ip := range all {
		asking.Go(func() { faults[i] = c.fetch(ctx, name, ip) })
	}
	asking.Wait()
	faults = slices.DeleteFunc(faults, func(fault string) bool { return fault == "" })
	return strings.Join(faults[:min(len(faults), 3)], "; ")
}

// fetch says what is wrong with the answer of one address to a challenge, or returns "".
func (c Checker) fetch(ctx context.Context, name string, ip netip.Addr) string {
	path := challengePath + rand.Text()
	want, _ := c.Account.Answer(path)
	status, got, err := c.get(ctx, "http://"+name+path, netip.AddrPortFrom(ip, 80))
	switch {
	case errors.Is(err, syscall.ENETUNREACH):
		return fmt.Sprintf(
			"%s is in the domain's DNS records, but this node has no route to it: remove the record unless it points to a node", ip)
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Sprintf("port 80 of %s is closed: start the agent there without ORCH_NO_DOMAINS, or remove the address from DNS", ip)
	case err != nil:
		return fmt.Sprintf(
			"port 80 of %s is not responding: open the port in the firewall, or remove the address from DNS if the node is gone", ip)
	case status/100 == 3:
		return fmt.Sprintf("a server at %s redirects the challenge, which must reach port 80 or 443 of a node", ip)
	case got != want:
		return fmt.Sprintf("a server outside this cluster responds on port 80 of %s", ip)
	}
	return ""
}

// get returns the status and the beginning of the answer to a request for url at one address.
func (c Checker) get(ctx context.Context, url string, at netip.AddrPort) (status int, body string, err error) {
	ctx, cancel := context.WithTimeout(ctx, checkTime)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, "", err
	}
	resp, err := (&http.Transport{
		DisableKeepAlives: true, MaxResponseHeaderBytes: 64 << 10,
		DialContext: func(context.Context, string, string) (net.Conn, error) { return c.Dial(ctx, "tcp", at.String()) },
	}).RoundTrip(r)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, 512))
	return resp.StatusCode, string(text), err
}
