package core

import "github.com/exitae337/orchestergo/api"

// imageOf returns the image that tasks of spec run, and when to pull it. What a digest names never
// changes, so a node that has it needs no registry.
func imageOf(spec *api.Job) (image, pull string) {
	if spec.Digest == "" {
		return spec.Image, spec.Pull
	}
	return spec.PinnedImage(), PulledAs(spec.Pull)
}
