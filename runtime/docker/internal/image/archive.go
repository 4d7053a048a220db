package image

import (
	"archive/tar"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
)

// maxDocument is the size, in bytes, of the largest file of an image archive that is read into memory. Only layers are larger.
const maxDocument = 4 << 20

// Annotations of the manifests in the index.json of an image archive.
const (
	labelName    = "io.containerd.image.name"
	labelSubject = "io.containerd.manifest.subject" // marks a signature, and names the manifest that it is about
)

// checkArchive fails unless an archive of docker save has the image with that ID, no other, and no
// tags, which would replace those that the engine has.
//
// The ID is the hash of the image's configuration, which has the hashes of the layers. Engines that
// store images in containerd take the hash of the manifest, or of the list of manifests, instead.
func checkArchive(r io.Reader, id string) error {
	files := map[string][]byte{} // all but the layers
	for in := tar.NewReader(r); ; {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		if h.Typeflag != tar.TypeReg || h.Size > maxDocument {
			continue
		}
		b, err := io.ReadAll(in)
		if err != nil {
			return err
		}
		if json.Valid(b) {
			files[path.Clean(h.Name)] = b
		}
	}
	var images []struct {
		Config   string
		RepoTags []string
	}
	if err := json.Unmarshal(files["manifest.json"], &images); err != nil {
		return fmt.Errorf("its manifest.json: %w", err)
	}
	var index struct{ Manifests []descriptor }
	if b, ok := files["index.json"]; ok {
		if err := json.Unmarshal(b, &index); err != nil {
			return fmt.Errorf("its index.json: %w", err)
		}
	}
	index.Manifests = slices.DeleteFunc(index.Manifests, func(m descriptor) bool {
		return m.Annotations[labelSubject] != "" && m.Annotations[labelName] == ""
	})
	if len(images) != 1 || len(index.Manifests) > 1 {
		return fmt.Errorf("it has %d images, and must have one", max(len(images), len(index.Manifests)))
	}
	if len(images[0].RepoTags) > 0 || len(index.Manifests) > 0 && index.Manifests[0].Annotations[labelName] != "" {
		return errors.New("it has tags, and must have none")
	}
	config := hashOf(files[path.Clean(images[0].Config)])
	if config != id && !leadsTo(files, id, config) {
		return fmt.Errorf("it has the image %s", config)
	}
	return nil
}

// descriptor is an OCI descriptor: it refers to a file of an image archive by its hash.
type descriptor struct {
	Digest      string            `json:"digest"`
	Annotations map[string]string `json:"annotations"`
}

// leadsTo reports whether, among the files of an image archive, the blob with the digest id is the manifest of the image configuration
// with the digest config, or an index that lists such a manifest.
func leadsTo(files map[string][]byte, id, config string) bool {
	read := func(digest string) (m struct {
		Config    descriptor   `json:"config"`
		Manifests []descriptor `json:"manifests"`
	}) {
		if b := files["blobs/sha256/"+strings.TrimPrefix(digest, "sha256:")]; hashOf(b) == digest {
			_ = json.Unmarshal(b, &m) // what is malformed leads nowhere
		}
		return m
	}
	first := read(id)
	for _, m := range first.Manifests {
		if read(m.Digest).Config.Digest == config {
			return true
		}
	}
	return first.Config.Digest == config
}

func hashOf(b []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(b)) }
