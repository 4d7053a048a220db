package listens

import (
	"bufio"
	"io"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// udpPause is the least time between two polls of the UDP ports of a task.
const udpPause = 50 * time.Millisecond

// ListensUDP reports whether the task with the address of at listens on that UDP port, or did so at its last poll. UDP ports are polled
// only here, when a port is asked for that is not known yet. For an address without a tracked task it returns true.
func (s *Tracker) ListensUDP(at netip.AddrPort) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.tasks {
		if t.address != at.Addr() {
			continue
		}
		if now := time.Now(); !slices.Contains(t.udpPorts, at.Port()) && now.Sub(t.lastUDPPoll) >= udpPause {
			t.udpPorts = udpPorts(netFolder(t.pid))
			t.lastUDPPoll = now
		}
		return slices.Contains(t.udpPorts, at.Port())
	}
	return true
}

// udpPorts returns the UDP ports that are open in a network namespace, except on the loopback device. folder is /proc/PID/net/.
func udpPorts(folder string) (ports []uint16) {
	for _, name := range []string{"udp", "udp6"} {
		f, err := os.Open(folder + name)
		if err != nil {
			continue // the task has ended, or the machine has no IPv6
		}
		ports = append(ports, readUDP(f)...)
		f.Close()
	}
	return ports
}

// readUDP parses /proc/net/udp or udp6, and returns the ports of the unconnected sockets that are not on the loopback device.
func readUDP(text io.Reader) (ports []uint16) {
	const unconnected = "07"
	lines := bufio.NewScanner(text)
	lines.Scan() // the heads of the columns
	for lines.Scan() {
		f := strings.Fields(lines.Text())
		if len(f) < 4 || f[3] != unconnected {
			continue
		}
		address, port, _ := strings.Cut(f[1], ":")
		if n, err := strconv.ParseUint(port, 16, 16); err == nil && !readAddress(address).IsLoopback() {
			ports = append(ports, uint16(n))
		}
	}
	return ports
}
