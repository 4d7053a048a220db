package oci

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
)

// Annotations of the manifests in index.json.
const (
	labelName    = "io.containerd.image.name"
	labelSubject = "io.containerd.manifest.subject" // marks a signature, and names the manifest that it is about
)

// ErrIncomplete is the error of [Archive.Check] if files of the image are missing. The containerd image store does not download layers
// that it has unpacked for another image, and then saves such an archive without an error (moby issue 49473).
var ErrIncomplete = errors.New("the archive is missing some image layers")

// Check fails unless the archive has the image with that ID, no other image, and no tags, which would replace those of the engine.
//
// The ID is the hash of the image's configuration, which has the hashes of the layers. The containerd image store uses the hash of the
// manifest, or of the index of manifests, instead.
func (a *Archive) Check(id string) error {
	var index manifest
	if data, ok := a.documents[indexFile]; ok {
		if err := json.Unmarshal(data, &index); err != nil {
			return fmt.Errorf("cannot read %s: %w", indexFile, err)
		}
	}
	targets := slices.DeleteFunc(index.Manifests, func(m descriptor) bool {
		return m.Annotations[labelSubject] != "" && m.Annotations[labelName] == ""
	})

	if len(a.images) == 0 && len(targets) == 1 {
		return ErrIncomplete
	}
	if len(a.images) != 1 || len(targets) > 1 {
		return fmt.Errorf("the archive contains %d images, expected 1", max(len(a.images), len(targets)))
	}
	if len(a.images[0].RepoTags) > 0 || len(targets) > 0 && targets[0].Annotations[labelName] != "" {
		return errors.New("the archive must not contain tags")
	}

	config, hasConfig := a.documents[path.Clean(a.images[0].Config)]
	lacksLayer := slices.ContainsFunc(a.layerFiles(), func(name string) bool {
		_, ok := a.layerSize(name)
		return !ok
	})
	if !hasConfig || lacksLayer {
		return ErrIncomplete
	}

	if digest := hashOf(config); digest != id && !a.leadsTo(id, digest) {
		return fmt.Errorf("found image %s", digest)
	}
	return nil
}

// leadsTo reports whether the blob with the digest id is the manifest of the configuration with the digest config, or an index that
// lists such a manifest.
func (a *Archive) leadsTo(id, config string) bool {
	first := readBlob[manifest](a, id)
	for _, m := range first.Manifests {
		if readBlob[manifest](a, m.Digest).Config.Digest == config {
			return true
		}
	}
	return first.Config.Digest == config
}

func hashOf(data []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(data)) }
