package runtime

import (
	"context"
	"net/netip"
)

// DiskDriver is a Driver that keeps images and volumes outside the node's data directory.
type DiskDriver interface {
	Driver
	// Dirs returns a directory on each disk that the driver fills. Several may be on one disk. There is none until Check has succeeded,
	// or if the engine may be on another machine.
	Dirs() []string
}

// LimitDriver is a Driver whose engine may start a task without the limits that it asks for.
type LimitDriver interface {
	Driver
	// DropsMemoryLimits reports whether the engine ignores limits of memory, since its kernel gives it no cgroup for that. It is false
	// until Check has succeeded.
	DropsMemoryLimits() bool
}

// RemoteDriver is a Driver whose tasks may run on another machine than the agent, such as a virtual one.
type RemoteDriver interface {
	Driver
	// IsRemote reports whether they do. It is false until Check has succeeded.
	IsRemote() bool
}

// PortDriver is a Driver whose engine may restrict published ports to one address by default.
type PortDriver interface {
	Driver
	// DefaultHostIP returns that address, or the zero Addr if the engine publishes ports on all addresses.
	DefaultHostIP(ctx context.Context) (netip.Addr, error)
}

// SELinuxDriver is a Driver whose engine may confine containers with SELinux.
type SELinuxDriver interface {
	Driver
	// UsesSELinux reports whether it does. It is false until Check has succeeded.
	UsesSELinux() bool
}

// SnapDriver is a Driver whose engine may have been installed from snap. AppArmor lets such an engine run no program with
// no-new-privileges, which tasks have, and the engine does not see the agent's data directory.
type SnapDriver interface {
	Driver
	// FromSnap reports whether the engine was installed from snap. It is false until Check has succeeded.
	FromSnap() bool
}
