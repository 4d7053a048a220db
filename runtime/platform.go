package runtime

import (
	"context"
	"slices"
	"strings"
)

// Architectures lists CPU architectures by their names in Go, such as amd64.
type Architectures []string

// narrower maps a 64-bit architecture to the 32-bit one whose images Docker also runs there.
var narrower = map[string]string{"amd64": "386", "arm64": "arm"}

// RunOn reports whether an image for these architectures runs on a node without emulation. It
// returns true if either side is unknown.
func (a Architectures) RunOn(nodeArch string) bool {
	if len(a) == 0 || nodeArch == "" {
		return true
	}
	return slices.Contains(a, nodeArch) || slices.Contains(a, narrower[nodeArch])
}

// With returns the sorted union of a and others, without empty names.
func (a Architectures) With(others ...string) Architectures {
	all := slices.DeleteFunc(slices.Concat(a, others), func(arch string) bool { return arch == "" })
	slices.Sort(all)
	return slices.Compact(all)
}

// String names the platforms for users, as in "linux/amd64 and linux/arm64".
func (a Architectures) String() string { return "linux/" + strings.Join(a, " and linux/") }

// Emulation says which other architectures an engine can run. The zero value means unknown.
type Emulation struct {
	Known bool          `json:"known,omitempty"`
	Archs Architectures `json:"archs,omitempty"`
}

// MayRun reports whether the engine may be able to emulate one of the architectures.
func (e Emulation) MayRun(archs Architectures) bool {
	return !e.Known || slices.ContainsFunc(archs, func(arch string) bool { return slices.Contains(e.Archs, arch) })
}

// Published describes the platforms of an image in a registry.
type Published struct {
	Archs Architectures `json:"archs"`
	// Indexed means that the image is a list of platforms, which Docker pulls only if the list has
	// the engine's own. Docker pulls any other image everywhere, so an emulator can run it.
	Indexed bool `json:"indexed,omitempty"`
}

// PlatformDriver is an ImageDriver whose images may run only on some nodes.
type PlatformDriver interface {
	ImageDriver
	// PublishedPlatforms queries the registry of an image. The registry may count that as a pull.
	PublishedPlatforms(ctx context.Context, image string) (Published, error)
	// Emulation returns the other architectures that the engine can run.
	Emulation(ctx context.Context) Emulation
}
