package change

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A tag can move to another image at any time. So a job has the digest that the registry had when the
// job was written, and all its tasks run that, whenever and wherever they start.

// AskRegistry is the error of [Core.Next] and [core.Core.DryRun] if a change depends on what the registry
// has under the name of an image. The caller has to ask the driver, and then to try again with the
// answer in Change.Digest, and with CanAsk false.
type AskRegistry struct{ Driver, Image string }

// Error says what has to be asked.
func (e *AskRegistry) Error() string {
	return "it is not known yet what the registry has as " + e.Image
}

// pin sets the versions of the secrets and the digest of spec, with which ch replaces old, or creates a
// job if old is nil. A digest that the user has given stays. If the registry does not answer, the tasks go
// on with the image that they have: its digest if the name is the same, or else what the tag means on each
// node.
func (e *Editor) pin(ch Change, spec, old *api.Job) error {
	spec.Secrets = record.CurrentSecrets(spec.Secrets, e.Index.Secret)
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
	case ch.CanAsk:
		return &AskRegistry{spec.Driver, spec.Image}
	case same:
		spec.Digest = old.Digest
	}
	return nil
}

// pinAgain asks the registry anew for a job that restarts and pulls its image at every start. Next is
// what follows old. Without a digest there is nothing to ask, since the nodes pull what the tag means.
func (e *Editor) pinAgain(ch Change, next, old *record.Job) error {
	if next.Spec.Pull != "always" || next.Spec.Digest == "" {
		return nil
	}
	ch.Options = api.WriteOptions{} // they are about a specification that a user sends
	next.Spec.Digest = ""
	err := e.pin(ch, &next.Spec, &old.Spec)
	if next.Spec.Digest != old.Spec.Digest {
		next.Previous = old.AsRead()
	}
	return err
}
