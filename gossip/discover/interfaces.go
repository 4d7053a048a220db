package discover

import (
	"fmt"
	"net"
	"regexp"
	"slices"
)

// engineInterface matches the names of Docker's network interfaces: docker0, docker_gwbridge, the bridges of other
// networks, and veth pairs. It does not match a bridge such as br-lan.
var engineInterface = regexp.MustCompile(`^(docker|veth|br-[0-9a-f]{12}$)`)

// IsEngineInterface reports whether an interface belongs to a container engine. Such interfaces have
// the same address on every host, and no other machine is behind them.
func IsEngineInterface(name string) bool { return engineInterface.MatchString(name) }

// usable returns the interfaces through which nodes may be found. Loopback is one of them, for other
// nodes on this machine; on Linux it has no multicast flag, though it can do it.
func usable() ([]net.Interface, error) {
	all, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("cannot list network interfaces: %w", err)
	}
	return slices.DeleteFunc(all, func(i net.Interface) bool {
		return i.Flags&net.FlagUp == 0 || i.Flags&(net.FlagMulticast|net.FlagLoopback) == 0 || IsEngineInterface(i.Name)
	}), nil
}

// isLoopback reports whether only this machine is behind an interface.
func isLoopback(i net.Interface) bool { return i.Flags&net.FlagLoopback != 0 }
