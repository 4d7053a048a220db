//go:build !race

package peertest

// raceEnabled says whether the race detector is on. Tests in virtual time do not work with it.
const raceEnabled = false
