package gateway

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/runtime/util/taskname"
)

// An agent answers the DNS queries of the tasks. While there is none, they would not even find names of the
// internet. So when an agent has been away for a while, the program passes such queries on to the engine's
// DNS server. Before, queries wait in the sockets, since an agent that restarts answers all of them. A task can be a
// DNS server too. Queries to it get the same answers then, since the program cannot tell them from others.

const (
	absence     = 10 * time.Second // how long no agent must be connected before the program answers DNS queries itself
	answerLimit = 5 * time.Second  // how long the engine's DNS server may take; clients wait as long
	queries     = 64               // how many DNS queries one socket answers at once
	queriesEach = 16               // how many of those may come from one task
)

// engineDNS is the DNS server that the engine has in each container.
var engineDNS = netip.MustParseAddrPort("127.0.0.11:53")

// arrive counts an agent that has connected, stops answering DNS queries in its place, and returns the agent's number.
func (s *server) arrive() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.standBack()
	s.agents++
	s.present++
	return s.agents
}

// depart counts an agent that has disconnected. If it was the last one, standIn is called after s.absence.
func (s *server) depart() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.present--
	if s.present == 0 {
		s.waiting = time.AfterFunc(s.absence, s.standIn)
	}
}

// standIn begins to answer the DNS queries on the gateway's sockets in place of an agent, unless one is connected. standBack ends that.
// It closes the sockets of the machine, whose clients would wait in vain.
func (s *server) standIn() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.present > 0 {
		return
	}
	s.closeKept(func(string, *socket) bool { return true })
	for what, k := range s.sockets {
		if !strings.HasPrefix(what, "udp ") || !strings.HasSuffix(what, fmt.Sprint(":", s.dnsPort)) {
			// other datagrams wait for the next agent
			continue
		}
		fd, err := unix.FcntlInt(uintptr(k.fd), unix.F_DUPFD_CLOEXEC, 0)
		if err != nil {
			continue
		}
		f := os.NewFile(uintptr(fd), what)
		if c, err := net.FilePacketConn(f); err == nil {
			s.standInConns = append(s.standInConns, c)
			go s.answer(c)
		}
		f.Close()
	}
}

// standBack stops answering DNS queries in place of an agent, and cancels the timer for that. The caller holds s.mu.
func (s *server) standBack() {
	if s.waiting != nil {
		s.waiting.Stop()
	}
	for _, c := range s.standInConns {
		c.Close()
	}
	s.standInConns = nil
}

// answer answers the DNS queries that come to c, until c is closed.
func (s *server) answer(c net.PacketConn) {
	busy := make(chan struct{}, queries)
	var mu sync.Mutex // guards asking
	asking := map[string]int{}
	count := func(task string, more int) int {
		mu.Lock()
		defer mu.Unlock()
		asking[task] += more
		if asking[task] == 0 {
			delete(asking, task)
			return 0
		}
		return asking[task]
	}
	for buf := make([]byte, dns.MaxMsgSize); ; {
		n, from, err := c.ReadFrom(buf)
		if err != nil {
			return
		}
		q := new(dns.Msg)
		if q.Unpack(buf[:n]) != nil || len(q.Question) != 1 {
			continue
		}
		task, _, _ := net.SplitHostPort(from.String())
		if count(task, 1) > queriesEach { // it asks for names that nobody answers, and others want to ask as well
			count(task, -1)
			continue
		}
		busy <- struct{}{}
		go func() {
			defer func() { <-busy; count(task, -1) }()
			if b, err := s.lookUp(from, q).Pack(); err == nil {
				_, _ = c.WriteTo(b, from) // a client that gets nothing asks again
			}
		}()
	}
}

// lookUp forwards a DNS query to the engine's server. That server does not know the cluster's services, whose names have no dot, also
// after the prefix "tasks.". Queries for those get SERVFAIL, as do queries that the server does not answer, and those of internal tasks.
func (s *server) lookUp(from net.Addr, q *dns.Msg) *dns.Msg {
	_, name, _ := taskname.Cut(strings.ToLower(q.Question[0].Name))
	if strings.Contains(strings.TrimSuffix(name, "."), ".") && s.forwardsFor(from) {
		client := dns.Client{Timeout: answerLimit, UDPSize: dns.MaxMsgSize}
		if m, _, err := client.Exchange(q, s.dns.String()); err == nil {
			return m
		}
	}
	return new(dns.Msg).SetRcode(q, dns.RcodeServerFailure)
}
