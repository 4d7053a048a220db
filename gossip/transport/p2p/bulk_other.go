//go:build !linux

package p2p

import "syscall"

// SetBulkPriority does nothing: only Linux has priorities of sockets.
func SetBulkPriority(syscall.Conn) {}
