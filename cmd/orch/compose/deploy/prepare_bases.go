package deploy

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// An image is out of date if one of its bases has changed (see [compose.Service.Bases]). The hash of the build inputs covers the files
// of the bases, and needs no image on this machine. A base can also change while its files do not, as with --no-cache or --pull, so the
// content of the bases is compared too, wherever this machine has them.

// A chosenImage is the image that a deploy has built or reused for a service.
type chosenImage struct {
	service compose.Service // its job still has the image name of the Compose files
	image   string          // "" if none was needed so far

	isRebuilt bool // this machine lacked the image, and has built it again as a base
}

// chosenFor returns what the deploy has chosen for the image of that name in the Compose files, or nil if it does not build that image.
func (b *builder) chosenFor(name string) *chosenImage {
	for i, chosen := range slices.Backward(b.chosen) {
		if chosen.service.Produces(name) {
			return &b.chosen[i]
		}
	}
	return nil
}

// baseContents returns a hash of the content of each base, or "" if this machine lacks it. Unlike an ID, the hash does not depend on
// the image store or on an attestation.
func (b *builder) baseContents(ctx context.Context, bases []string) map[string]string {
	contents := map[string]string{}
	for _, base := range bases {
		image := base
		if chosen := b.chosenFor(base); chosen != nil {
			image = chosen.image
		}

		contents[base] = ""
		if image != "" && b.engine.hasName(ctx, image) {
			content, _ := b.engine.imageContent(ctx, image) // after an error, the content is unknown
			contents[base] = content.Hash
		}
	}
	return contents
}

// hasNewBase reports whether a base has changed since the deployed image was built. A base that this deploy does not build may be
// left over from older files, while another machine has deployed the current ones. It counts only if it was built after that deploy.
func (b *builder) hasNewBase(ctx context.Context, s *compose.Service, deployed api.Job) bool {
	if !hasOtherBases(deployed, b.baseContents(ctx, s.Bases)) {
		return false
	}

	unbuilt := filter(s.Bases, func(base string) bool { return b.chosenFor(base) == nil })
	isNewer := func(base string) bool { return b.engine.taggedAt(ctx, base).After(deployed.UpdatedAt) }
	return len(unbuilt) == 0 || slices.ContainsFunc(unbuilt, isNewer)
}

// provideBases makes the names of the service's bases refer to the images that the deploy has chosen. If it has reused a deployed image,
// the name may be missing on this machine, or refer to a build of other files.
func (b *builder) provideBases(ctx context.Context, s *compose.Service) error {
	for _, base := range s.Bases {
		chosen := b.chosenFor(base)
		if chosen == nil || chosen.isRebuilt {
			continue
		}

		var err error
		switch {
		case chosen.image == "" || !b.engine.hasName(ctx, chosen.image):
			chosen.isRebuilt = true
			chosen.image = chosen.service.Job.Image
			_, err = b.build(ctx, &chosen.service)
		case !b.engine.hasSameContent(ctx, base, chosen.image):
			_, err = b.engine.output(ctx, nil, "tag", chosen.image, base)
		}
		if err != nil {
			return fmt.Errorf("base image %s: %w", base, err)
		}
	}
	return nil
}

// buildLabel returns the value of [api.LabelBuild]: the hash of the build inputs, followed by a hash of the bases if there are any.
func buildLabel(hash string, baseContents map[string]string) string {
	if len(baseContents) == 0 {
		return hash
	}

	sum := sha256.Sum256(fmt.Append(nil, baseContents)) // a map is printed in the order of its keys
	return fmt.Sprintf("%s-%x", hash, sum[:10])
}

// hasOtherBases reports whether the job's image is known to be built from other bases than those with these contents.
func hasOtherBases(job api.Job, baseContents map[string]string) bool {
	if slices.Contains(slices.Collect(maps.Values(baseContents)), "") {
		return false
	}

	label := job.Labels[api.LabelBuild]
	hash, _, _ := strings.Cut(label, "-")
	return label != buildLabel(hash, baseContents)
}
