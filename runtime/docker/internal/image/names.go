package image

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// An engine cannot be told the digests of an image that it has not pulled, nor the IDs that other engines have for it. Jobs pin images by
// both. So the notes record them, and the agent starts such an image by its local ID.

// maxIDs limits the IDs that are noted for one content. Each build with an attestation adds one. The oldest are dropped.
const maxIDs = 256

// setNames notes that the names stand for the image id.
func (f *notesFile) setNames(id string, names []string) {
	for _, name := range names {
		if f.Names == nil {
			f.Names = map[string]string{}
		}
		f.Names[name] = id
	}
}

// setUnverified notes that a registry may have the image id under the names.
func (f *notesFile) setUnverified(id string, names []string) {
	for _, name := range names {
		if f.Unverified == nil {
			f.Unverified = map[string]string{}
		}
		f.Unverified[name] = id
	}
}

// setTag notes that the image id was fetched for the tag in name.
func (f *notesFile) setTag(id, name string) {
	tag, _ := split(name)
	if tag == "" {
		return
	}
	if f.Tags == nil {
		f.Tags = map[string]string{}
	}
	f.Tags[tag] = id
}

// setPushed notes that a transfer has moved a tag to the image id.
func (f *notesFile) setPushed(id string, now time.Time) {
	if f.Pushed == nil {
		f.Pushed = map[string]time.Time{}
	}
	f.Pushed[id] = now.UTC()
}

// addIDs notes that the images with these IDs have the content with that hash.
func (f *notesFile) addIDs(hash string, ids []string) {
	if f.IDs == nil {
		f.IDs = map[string][]string{}
	}

	known := slices.Clone(f.IDs[hash])
	for _, id := range ids {
		if !slices.Contains(known, id) {
			known = append(known, id)
		}
	}
	f.IDs[hash] = known[max(0, len(known)-maxIDs):]
}

// forgetNames drops the names and IDs of the images that the engine no longer has. It has those in present.
func (f *notesFile) forgetNames(present map[string]bool) {
	isGone := func(_, id string) bool { return !present[id] }
	maps.DeleteFunc(f.Names, isGone)
	maps.DeleteFunc(f.Unverified, isGone)
	maps.DeleteFunc(f.Tags, isGone)
	maps.DeleteFunc(f.Pushed, func(id string, _ time.Time) bool { return !present[id] })
	maps.DeleteFunc(f.IDs, func(_ string, ids []string) bool {
		return !slices.ContainsFunc(ids, func(id string) bool { return present[id] })
	})
}

// read calls look with the notes. If their file cannot be read, they are empty.
func (p *notebook) read(look func(notesFile)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_ = p.load() // edit reports the error
	look(p.notes)
}

// namedID returns the ID that the notes have for a name, or "". For a tag, that means that the image was transferred from or to another
// node, and has no verified digest.
func (p *notebook) namedID(name string) (id string) {
	full, _ := canonical(name)
	p.read(func(notes notesFile) { id = notes.Names[full] })
	return id
}

// idsOf returns the IDs that the image called name may have on this engine, the most likely first. The digest in a name may be an ID.
func (p *notebook) idsOf(name string) (ids []string) {
	if id := p.namedID(name); id != "" {
		ids = append(ids, id)
	}
	if _, digest := split(name); digest != "" {
		ids = append(ids, digest)
		ids = append(ids, p.otherIDs(digest)...)
	}
	return ids
}

// otherIDs returns the other IDs that engines have for the content of the image id.
func (p *notebook) otherIDs(id string) (others []string) {
	p.read(func(notes notesFile) {
		for _, ids := range notes.IDs {
			if slices.Contains(ids, id) {
				others = slices.DeleteFunc(slices.Clone(ids), func(other string) bool { return other == id })
			}
		}
	})
	return others
}

// wasTransferred reports whether the image id was transferred from or to another node.
func (p *notebook) wasTransferred(id string) (found bool) {
	p.read(func(notes notesFile) {
		for _, named := range notes.Names {
			found = found || named == id
		}
		for _, ids := range notes.IDs {
			found = found || slices.Contains(ids, id)
		}
	})
	return found
}

// arrivalOf returns the sorted tags for which the image id was fetched, and when it was last pushed, or the zero time.
func (p *notebook) arrivalOf(id string) (tags []string, pushedAt time.Time) {
	p.read(func(notes notesFile) {
		for tag, image := range notes.Tags {
			if image == id {
				tags = append(tags, tag)
			}
		}
		pushedAt = notes.Pushed[id]
	})
	slices.Sort(tags)
	return tags, pushedAt
}

// digestsOf adds to digests the names with digests that the notes have for the image id, and returns them sorted.
func (p *notebook) digestsOf(id string, digests []string) (all []string) {
	p.read(func(notes notesFile) { all = withNotedDigests(digests, notes.Names, id) })
	return all
}

// unverifiedOf is like digestsOf, for the names that no registry has confirmed.
func (p *notebook) unverifiedOf(id string, digests []string) (all []string) {
	p.read(func(notes notesFile) { all = withNotedDigests(digests, notes.Unverified, id) })
	return all
}

func withNotedDigests(digests []string, noted map[string]string, id string) []string {
	for name, image := range noted {
		isListed := slices.ContainsFunc(digests, func(digest string) bool { return sameName(digest, name) })
		if image == id && strings.Contains(name, "@") && !isListed {
			digests = append(digests, name)
		}
	}
	slices.Sort(digests)
	return digests
}
