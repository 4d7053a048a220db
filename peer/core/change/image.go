package change

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// AskRegistry is returned by [Editor.Next] and [core.Core.DryRun] when a change needs an image's digest from its registry. The caller
// must look up the digest through the driver, and retry with Change.Digest set and Change.CanAsk false.
type AskRegistry struct {
	Driver, Image string
	Digest        string // the job's current digest for the image, or ""
}

// Error names the image that has to be looked up.
func (e *AskRegistry) Error() string {
	return "a registry lookup is required for image " + e.Image
}

// resolveVersions pins the secret versions and the image digest in a new spec. The old spec is nil for a new job. A tag can move at any
// time, so all tasks run the digest that the registry had when the job was written.
//
// A digest given by the user is kept. If the registry does not respond, an unchanged image keeps its old digest, and a new image is left
// for each node to resolve.
func (e *Editor) resolveVersions(ch Change, spec, old *api.Job) error {
	e.resolveSecrets(ch, spec)
	sameImage := old != nil && spec.Image == old.Image && spec.Driver == old.Driver
	switch {
	case !spec.CanPin():
		spec.Digest = ""
		return nil
	case ch.Options.KeepDigest, !ch.Options.Knows(api.FormatTwo) && sameImage:
		return nil
	case old != nil && !sameImage && spec.Digest == old.Digest:
		spec.Digest = "" // the client has read the job and changed only the name of the image
	}

	switch {
	case spec.Digest != "", spec.Pull == "never":
		// The digest is already set, or the registry must not be used.
	case ch.Digest != "":
		spec.Digest = ch.Digest
	case ch.CanAsk && sameImage:
		return &AskRegistry{Driver: spec.Driver, Image: spec.Image, Digest: old.Digest}
	case ch.CanAsk:
		return &AskRegistry{Driver: spec.Driver, Image: spec.Image}
	case sameImage:
		// The registry gave no digest.
		spec.Digest = old.Digest
	}
	return nil
}

// resolveAgain refreshes the image digest when a job with the pull policy "always" is restarted. A job without a pinned digest needs no
// lookup, because each node pulls the tag itself.
func (e *Editor) resolveAgain(ch Change, next, old *record.Job) error {
	if next.Spec.Pull != "always" || next.Spec.Digest == "" {
		return nil
	}

	ch.Options = api.WriteOptions{} // the options apply only to a specification that a user sends
	next.Spec.Digest = ""
	err := e.resolveVersions(ch, &next.Spec, &old.Spec)
	if next.Spec.Digest != old.Spec.Digest {
		next.Previous = old.PublicSpec()
	}
	return err
}
