package wire

import "fmt"

// Versions is the range of protocol versions that a node supports.
type Versions struct{ Min, Max int }

// SupportedVersions returns the versions that this build supports.
func SupportedVersions() Versions { return Versions{MinVersion, MaxVersion} }

func (w Versions) String() string { return fmt.Sprintf("%d to %d", w.Min, w.Max) }

// Overlaps reports whether the two ranges have a version in common.
func (w Versions) Overlaps(o Versions) bool { return w.Min <= o.Max && o.Min <= w.Max }

// NewestCommon returns the version that a node with the versions w uses to talk to one with the
// versions o: the newest that both support. If there is none, it returns the newest of w; the other
// node will refuse that, and say which versions it supports.
func (w Versions) NewestCommon(o Versions) int {
	if w.Overlaps(o) {
		return min(w.Max, o.Max)
	}
	return w.Max
}

// OldestSupported is the release that has introduced [MinVersion]. This build works with no earlier one.
const OldestSupported = "0.10.0"

// UpgradePaths completes a sentence that tells users to upgrade from a release before [OldestSupported].
const UpgradePaths = "to " + OldestSupported + " first, or replace the binary on all nodes, then stop all agents and start them together"
