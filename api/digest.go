package api

import (
	"regexp"

	"github.com/distribution/reference"
)

var wellFormedDigest = regexp.MustCompile(`^sha256:[0-9a-f]{64}$`)

// PinnedImage returns the name of the image that the tasks of j run: Image and, if the job has one,
// the digest.
func (j Job) PinnedImage() string {
	if j.Digest == "" {
		return j.Image
	}
	return j.Image + "@" + j.Digest
}

// CanPin reports whether a digest would say more than Image does. That is not so for a job without
// an image, for the ID of an image, and for a name that has a digest.
func (j Job) CanPin() bool {
	ref, err := reference.ParseAnyReference(j.Image)
	if err != nil {
		return false
	}
	_, named := ref.(reference.Named)
	_, digested := ref.(reference.Digested)
	return named && !digested
}

func (j Job) validateDigest(bad *faults) {
	if j.Digest != "" && !wellFormedDigest.MatchString(j.Digest) {
		bad.add("digest", "%.80q is no digest: write sha256: and 64 hexadecimal digits in lower case, or leave it out to get what the registry has now", j.Digest)
	}
}

// keepDigest gives j the digest of old, if j has none and names the same image.
func keepDigest(j *Job, old Job) {
	if j.Digest == "" && j.Image == old.Image {
		j.Digest = old.Digest
	}
}
