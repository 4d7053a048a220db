package lab

import (
	"fmt"
	"io"
	"net"
	"runtime"
	"strconv"
	"syscall"
)

// A node has a block of ports: the API, gossip (both TCP and UDP) and peers.
const (
	blockStep = 10
	lastBlock = 32000 // below the ports that Linux hands out by itself
)

// ClaimBlock finds a block of free ports on the loopback interface: base for the API, base+1
// for gossip and base+2 for peers. It tries every tenth port from the given one on. Until the
// claim is closed, no other call returns the same block, in any process: the claim listens on
// the last port of the block.
func ClaimBlock(from int) (base int, claim io.Closer, err error) {
	for base := from; base <= lastBlock; base += blockStep {
		claim, err := net.Listen("tcp", loopback(base+blockStep-1))
		if err != nil {
			continue
		}
		if blockFree(base) {
			return base, claim, nil
		}
		claim.Close()
	}
	return 0, nil, fmt.Errorf("cannot find three consecutive free ports on 127.0.0.1 from %d to %d", from, lastBlock)
}

// ListenUnclaimed listens on a loopback port, unless its block is claimed: the node that the claim is for may not have opened the port yet.
// It holds the fork lock for the same reason as blockFree.
func ListenUnclaimed(port int) (net.Listener, error) {
	if runtime.GOOS == "linux" {
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
	}

	// Claim the block for a moment, to learn whether it is free. If its last port is the wanted one, the claim is the listener.
	last := port - port%blockStep + blockStep - 1
	claim, err := net.Listen("tcp", loopback(last))
	if err != nil || port == last {
		return claim, err
	}
	defer claim.Close()
	return net.Listen("tcp", loopback(port))
}

// blockFree opens and closes all four sockets of a node. It holds the fork lock, since a
// process that is started meanwhile would inherit them and keep the ports in use until it runs
// its program. On systems other than Linux, net.Listen takes this lock itself, so it cannot be
// held here, and a port may stay in use for a moment.
func blockFree(base int) bool {
	if runtime.GOOS == "linux" {
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
	}
	for port := base; port < base+3; port++ {
		l, err := net.Listen("tcp", loopback(port))
		if err != nil {
			return false
		}
		defer l.Close()
	}
	p, err := net.ListenPacket("udp", loopback(base+1))
	if err != nil {
		return false
	}
	p.Close()
	return true
}

func loopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
