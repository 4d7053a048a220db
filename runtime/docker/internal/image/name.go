package image

import "github.com/distribution/reference"

// canonical returns the full form of an image's name: with the registry, and with a digest or else a tag. An image ID stays an ID. The
// second result is false if the name is malformed.
func canonical(name string) (string, bool) {
	parsed, err := reference.ParseAnyReference(name)
	if err != nil {
		return "", false
	}
	ref, ok := parsed.(reference.Named)
	if !ok {
		return parsed.String(), true // "sha256:…", an ID
	}
	if digested, ok := ref.(reference.Digested); ok { // then the tag has no effect
		ref, err = reference.WithDigest(reference.TrimNamed(ref), digested.Digest())
		if err != nil {
			return "", false
		}
		return ref.String(), true
	}
	return reference.TagNameOnly(ref).String(), true
}

// repository returns a canonical name without its tag or digest.
func repository(name string) string {
	ref, err := reference.ParseNormalizedNamed(name)
	if err != nil {
		return name
	}
	return ref.Name()
}

// sameRepository reports whether two names of images differ at most in the tag or digest.
func sameRepository(a, b string) bool {
	a, okA := canonical(a)
	b, okB := canonical(b)
	return okA && okB && repository(a) == repository(b)
}

// sameName reports whether a and b are two spellings of one name.
func sameName(a, b string) bool {
	a, okA := canonical(a)
	b, okB := canonical(b)
	return okA && okB && a == b
}

// split returns an image's name with its tag but without a digest, such as "docker.io/library/app:1", and the digest if it has one. Both
// are "" if the name is an ID or malformed.
func split(name string) (tag, digest string) {
	ref, err := reference.ParseAnyReference(name)
	named, ok := ref.(reference.Named)
	if err != nil || !ok {
		return "", ""
	}
	if d, ok := ref.(reference.Digested); ok {
		digest = d.Digest().String()
	}
	tag = reference.TagNameOnly(reference.TrimNamed(named)).String()
	if t, ok := ref.(reference.Tagged); ok {
		tag = named.Name() + ":" + t.Tag()
	}
	return tag, digest
}
