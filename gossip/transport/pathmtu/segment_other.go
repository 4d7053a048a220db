//go:build !linux

package pathmtu

// On other systems, segments are left to the kernel. All probes then fare alike, so no path is found to be narrow.

func setSegmentSize(uintptr, mss) {}

func segmentSize(uintptr) int { return 0 }
