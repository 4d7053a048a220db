package change

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// AskRegistry is returned by [Editor.Next] and [core.Core.DryRun] when a change needs an image's digest from its
// registry. The caller must look up the digest through the driver, and retry with Change.Digest set and Change.CanQueryRegistry
// false.
type AskRegistry struct {
	Driver, Image string
	Digest        string // the job's current digest for the image, or ""
	Always        bool   // the job's pull policy asks for the newest image
	IsNew         bool   // the job is new, or had another image
}

// Error names the image that has to be looked up.
func (e *AskRegistry) Error() string {
	return "a registry lookup is required for image " + e.Image
}

// resolveVersions pins the secret versions and the image digest in a new spec. A tag can move at any time, so all tasks
// run the digest that the registry had when the job was written. The old spec is nil for a new job.
func (e *Editor) resolveVersions(ch Change, spec, old *api.Job) error {
	e.resolveSecrets(ch, spec)

	if !spec.CanPin() {
		spec.Digest = ""
		return nil
	}
	if ch.Options.KeepDigest {
		return nil
	}

	// A client that reads the job and changes only the image's name sends back the digest of the old image.
	imageChanged := old != nil && !hasSameImage(spec, old)
	if imageChanged && spec.Digest == old.Digest {
		spec.Digest = ""
	}
	return fillDigest(ch, spec, old)
}

// fillDigest sets the spec's image digest, unless the user gave one or forbade pulls. It returns an [AskRegistry] error
// if the caller has to look up the digest first.
func fillDigest(ch Change, spec, old *api.Job) error {
	if spec.Digest != "" || spec.Pull == "never" {
		return nil
	}
	if ch.Digest != "" {
		spec.Digest = ch.Digest // the result of the lookup
		return nil
	}

	var oldDigest string
	if hasSameImage(spec, old) {
		oldDigest = old.Digest
	}
	if ch.CanQueryRegistry {
		isNew := !hasSameImage(spec, old)
		return &AskRegistry{Driver: spec.Driver, Image: spec.Image, Digest: oldDigest, Always: spec.Pull == "always", IsNew: isNew}
	}

	// The registry gave no digest. An unchanged image keeps its old one, and a new image is left for each node to resolve.
	spec.Digest = oldDigest
	return nil
}

// hasSameImage reports whether both specs use the same image and driver. The old spec may be nil.
func hasSameImage(spec, old *api.Job) bool {
	return old != nil && spec.Image == old.Image && spec.Driver == old.Driver
}

// refreshDigest refreshes the image digest when a job with the pull policy "always" is restarted. A job without a pinned
// digest needs no lookup, because each node pulls the tag itself.
func (e *Editor) refreshDigest(ch Change, next, old *record.Job) error {
	if next.Spec.Pull != "always" || next.Spec.Digest == "" {
		return nil
	}

	// The request's options apply only to a spec that a user sends.
	withoutOptions := ch
	withoutOptions.Options = api.WriteOptions{}

	// Clearing the digest forces a new lookup.
	next.Spec.Digest = ""
	err := e.resolveVersions(withoutOptions, &next.Spec, &old.Spec)

	// If the image has changed, a rollback returns to the old one.
	if next.Spec.Digest != old.Spec.Digest {
		next.Previous = old.PublicSpec()
	}
	return err
}
