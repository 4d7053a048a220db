//go:build !linux

package docker

import "time"

// diskID returns "", because only Linux has a mount table in which to find the disk.
func diskID(string) string { return "" }

// birthTime returns the zero time, because the engine's files are in a virtual machine on other systems.
func birthTime(string) time.Time { return time.Time{} }
