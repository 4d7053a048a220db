//go:build !linux

package p2p

func pulseOf(*socket) Pulse { return nil }
