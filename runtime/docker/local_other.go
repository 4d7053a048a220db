//go:build !linux

package docker

// diskID returns "", because only Linux has a mount table in which to find the disk.
func diskID(string) string { return "" }
