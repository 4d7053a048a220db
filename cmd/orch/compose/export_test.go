package compose

// Visit goes through all keys that a project has.
var Visit = visit

// ImagesUsed returns the images that a Dockerfile reads.
var ImagesUsed = imagesUsed

// Key is an entry of the table of keys, in words.
type Key struct{ Path, Support, Note, Reason string }

// Keys returns the table of keys.
func Keys() []Key {
	words := map[verdict]string{isHonoured: "yes", isNeedless: "no effect", isIgnored: "ignored", isRefused: "refused"}
	var all []Key
	for _, k := range keys {
		all = append(all, Key{k.path, words[k.verdict], k.note, k.reason})
	}
	return all
}
