package change

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// AskRegistry is the error of [Editor.Next] and [core.Core.DryRun] if a change depends on which digest the registry has for an
// image. The caller has to ask the driver, and then to try again with the result in Change.Digest, and with Change.CanAsk false.
type AskRegistry struct {
	Driver, Image string
	Digest        string // the one that the job has for that image so far, or ""
}

// Error names the image that has to be looked up.
func (e *AskRegistry) Error() string {
	return "a registry lookup is required for image " + e.Image
}

// resolveVersions sets the versions of the secrets and the image digest in spec, with which ch replaces old, or creates a job if
// old is nil. A tag can move at any time, so all tasks run the digest that the registry had when the job was written.
//
// A digest that the user has given stays. If the registry does not respond, the tasks go on with the image that they have: the
// old digest if the name is the same, or else whatever the tag means on each node.
func (e *Editor) resolveVersions(ch Change, spec, old *api.Job) error {
	e.resolveSecrets(ch, spec)
	same := old != nil && spec.Image == old.Image && spec.Driver == old.Driver
	switch {
	case !spec.CanPin():
		spec.Digest = ""
		return nil
	case ch.Options.KeepDigest, !ch.Options.Knows(api.FormatTwo) && same:
		return nil
	case old != nil && !same && spec.Digest == old.Digest:
		spec.Digest = "" // the client has read the job and changed only the name of the image
	}

	switch {
	case spec.Digest != "", spec.Pull == "never":
	case ch.Digest != "":
		spec.Digest = ch.Digest
	case ch.CanAsk && same:
		return &AskRegistry{Driver: spec.Driver, Image: spec.Image, Digest: old.Digest}
	case ch.CanAsk:
		return &AskRegistry{Driver: spec.Driver, Image: spec.Image}
	case same:
		spec.Digest = old.Digest
	}
	return nil
}

// resolveAgain looks up the image digest anew for next, a restart of the job old, if the job pulls its image at every start. Without
// a digest there is nothing to look up, since the nodes pull whatever the tag means.
func (e *Editor) resolveAgain(ch Change, next, old *record.Job) error {
	if next.Spec.Pull != "always" || next.Spec.Digest == "" {
		return nil
	}

	ch.Options = api.WriteOptions{} // the options apply only to a specification that a user sends
	next.Spec.Digest = ""
	err := e.resolveVersions(ch, &next.Spec, &old.Spec)
	if next.Spec.Digest != old.Spec.Digest {
		next.Previous = old.AsRead()
	}
	return err
}
