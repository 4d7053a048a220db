package lab

import (
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// inNetworkOf calls open in the network namespace of a process. Sockets and devices that it opens stay in that namespace.
func inNetworkOf(pid int, open func() error) error {
	ns, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", pid))
	if err != nil {
		return err
	}
	defer ns.Close()

	done := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, so that no other goroutine gets a thread in the wrong namespace
		if err := unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET); err != nil {
			done <- fmt.Errorf("enter the network: %w", err)
			return
		}
		done <- open()
	}()
	return <-done
}

// missingCapabilities returns the names of the capabilities that node networks require and this process lacks.
func missingCapabilities() (names []string) {
	var sets [2]unix.CapUserData
	if unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0]) != nil {
		return nil // unknown
	}

	if sets[0].Effective&(1<<unix.CAP_SYS_ADMIN) == 0 {
		names = append(names, "CAP_SYS_ADMIN")
	}
	if sets[0].Effective&(1<<unix.CAP_NET_ADMIN) == 0 {
		names = append(names, "CAP_NET_ADMIN")
	}
	return names
}
