package catalog

import (
	"cmp"
	"slices"
	"time"
)

// This file finds the image that a tag has meant, without a registry.

// Pulled returns the digest of the newest image that a node has pulled for the tag of image, or "". An image that was pulled by
// digest has no tag, so the nodes note the tag; jobDigests adds those of the jobs with that tag, for nodes that have no such note.
//
// The result is also "" if the nodes find an image by the tag anyway, and none that was pulled by digest competes with it.
func (s Stock) Pulled(image string, jobDigests []string) string {
	tag := parseName(image)
	digestOf := func(h Held) string {
		digests := h.digestsIn(tag.repository)
		if i := slices.IndexFunc(digests, func(digest string) bool { return slices.Contains(jobDigests, digest) }); i >= 0 {
			return digests[i]
		}
		if h.is(tag) || slices.ContainsFunc(h.PulledFor, func(one string) bool { return parseName(one) == tag }) {
			return cmp.Or(digests...)
		}
		return ""
	}

	var candidates []Held
	for _, h := range s.Images {
		digest := digestOf(h)
		if digest == "" && h.is(tag) {
			return "" // a local image has taken the tag
		}
		if digest != "" {
			candidates = append(candidates, h)
		}
	}
	if !slices.ContainsFunc(candidates, func(h Held) bool { return !h.is(tag) }) {
		return ""
	}
	return digestOf(slices.MaxFunc(candidates, func(a, b Held) int { return a.Created.Compare(b.Created) }))
}

// Tagged returns what pins the image that has the tag on a node: a digest, or the ID of a local image. It prefers the given
// digest, since one image can have several. The result is "" if the node has no such tag.
func (s Stock) Tagged(node, image, preferred string) (digest string, created time.Time) {
	tag := parseName(image)
	for _, h := range s.Images {
		if h.Node != node || !h.is(tag) {
			continue
		}

		digests := h.digestsIn(tag.repository)
		if slices.Contains(digests, preferred) {
			return preferred, h.Created
		}
		return cmp.Or(cmp.Or(digests...), h.ID), h.Created
	}
	return "", time.Time{}
}

// Has reports whether a node has the image with that digest or ID.
func (s Stock) Has(digest string) bool {
	return slices.ContainsFunc(s.Images, func(h Held) bool { return h.is(name{digest: digest}) })
}

// IsLocal reports whether the digest that a node has found for a tag is the ID of an image that came from no registry. Only that
// node can tell: in the containerd store, another one may list an image from "docker pull" in the same way.
func (s Stock) IsLocal(node, digest string) bool {
	return slices.ContainsFunc(s.Images, func(h Held) bool { return h.Node == node && h.ID == digest && len(h.Digests) == 0 })
}

// WasPushed reports whether an image other than the one with that digest was pushed under the tag after the given time.
func (s Stock) WasPushed(image, digest string, since time.Time) bool {
	tag := parseName(image)
	return slices.ContainsFunc(s.Images, func(h Held) bool { return h.is(tag) && h.PushedAt.After(since) && !h.is(name{digest: digest}) })
}
