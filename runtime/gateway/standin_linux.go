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
)

// An agent answers the DNS queries of the tasks. While there is none, they would not even find names of the
// internet. So when an agent has been away for a while, the program passes such queries on to the engine's
// DNS server. Before, queries wait in the sockets, since an agent that restarts answers all of them. A task can be a
// DNS server too. Queries to it get the same answers then, since the program cannot tell them from others.

const (
	absence     = 10 * time.Second
	answerLimit = 5 * time.Second // for the DNS server; clients wait as long
	queries     = 64              // answered at once by one socket
	queriesEach = 16              // of these, for one task
)

// engineDNS is the DNS server that the engine has in each container.
var engineDNS = netip.MustParseAddrPort("127.0.0.11:53")

// arrive counts an agent that has connected, and returns its number.
func (s *server) arrive() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.standBack()
	s.agents++
	s.present++
	return s.agents
}

// depart counts an agent that has gone.
func (s *server) depart() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.present--; s.present == 0 {
		s.waiting = time.AfterFunc(s.absence, s.standIn)
	}
}

// standIn answers queries until standBack.
func (s *server) standIn() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.present > 0 {
		return
	}
	for what, k := range s.sockets {
		if !strings.HasPrefix(what, "udp ") || !strings.HasSuffix(what, fmt.Sprint(":", s.dnsPort)) { // other datagrams wait for the next agent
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

// standBack ends standIn. Lock held.
func (s *server) standBack() {
	if s.waiting != nil {
		s.waiting.Stop()
	}
	for _, c := range s.standInConns {
		c.Close()
	}
	s.standInConns = nil
}

// answer answers what comes to a socket until that is closed.
func (s *server) answer(c net.PacketConn) {
	busy := make(chan struct{}, queries)
	var mu sync.Mutex // guards asking
	asking := map[string]int{}
	count := func(task string, more int) int {
		mu.Lock()
		defer mu.Unlock()
		if asking[task] += more; asking[task] == 0 {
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
			if b, err := s.lookUp(q).Pack(); err == nil {
				_, _ = c.WriteTo(b, from) // a client that gets nothing asks again
			}
		}()
	}
}

// lookUp asks the engine's server. That does not know the services, which are all names without a dot, also after
// "tasks.".
func (s *server) lookUp(q *dns.Msg) *dns.Msg {
	name := strings.TrimPrefix(strings.ToLower(q.Question[0].Name), "tasks.")
	if strings.Contains(strings.TrimSuffix(name, "."), ".") {
		client := dns.Client{Timeout: answerLimit, UDPSize: dns.MaxMsgSize}
		if m, _, err := client.Exchange(q, s.dns.String()); err == nil {
			return m
		}
	}
	return new(dns.Msg).SetRcode(q, dns.RcodeServerFailure)
}
