package oci

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
)

// IsPartial reports whether the archive was made by [Archive.WithoutLayers], and lacks layers on purpose.
func (a *Archive) IsPartial() bool { return len(a.omitted) > 0 }

// WithoutLayers returns the archive without the files of its lowest count layers, and its size. An engine that has these layers can
// load it. The bytes are the same at each call, so a broken transfer can resume.
func (a *Archive) WithoutLayers(count int) (io.Reader, int64, error) {
	layers := a.layerFiles()
	count = min(max(count, 0), len(layers))

	omitted := map[string]int64{}
	for _, name := range layers[:count] {
		size, present := a.sizes[name]
		if present && !slices.Contains(layers[count:], name) { // a higher layer may have the same content
			omitted[name] = size
		}
	}

	list, err := json.Marshal(omitted)
	if err != nil {
		return nil, 0, err
	}
	return a.rewrite(omitted, map[string][]byte{omittedFile: list})
}

// Media types of Docker's image manifest, version 2.
const (
	manifestType = "application/vnd.docker.distribution.manifest.v2+json"
	configType   = "application/vnd.docker.container.image.v1+json"
	layerType    = "application/vnd.docker.image.rootfs.diff.tar"
)

// A manifest is an image manifest or an index, with the fields in the order in which containerd writes them.
type manifest struct {
	SchemaVersion int          `json:"schemaVersion"`
	MediaType     string       `json:"mediaType,omitempty"`
	Config        descriptor   `json:"config,omitzero"`
	Layers        []descriptor `json:"layers,omitempty"`
	Manifests     []descriptor `json:"manifests,omitempty"`
}

// A descriptor refers to a file of an archive by its hash.
type descriptor struct {
	MediaType   string            `json:"mediaType"`
	Digest      string            `json:"digest"`
	Size        int64             `json:"size"`
	Annotations map[string]string `json:"annotations,omitempty"`
}

// WithIndex returns the archive in the OCI layout, for the containerd image store. That store loads an archive in Docker's own layout
// only if no layer is missing. The caller has checked the archive.
func (a *Archive) WithIndex() (io.Reader, error) {
	added := map[string][]byte{}
	if _, ok := a.documents[indexFile]; !ok {
		image, err := a.makeManifest()
		if err != nil {
			return nil, err
		}
		target := descriptor{MediaType: manifestType, Digest: hashOf(image), Size: int64(len(image))}
		index, err := json.Marshal(manifest{SchemaVersion: 2, Manifests: []descriptor{target}})
		if err != nil {
			return nil, err
		}

		added[blobFile(target.Digest)] = image
		added[indexFile] = index
		added[layoutFile] = []byte(`{"imageLayoutVersion":"1.0.0"}`)
	}

	archive, _, err := a.rewrite(nil, added)
	return archive, err
}

// makeManifest returns the manifest for an archive in Docker's own layout. Its layers are not compressed, so their digests are the
// diff IDs of the configuration.
func (a *Archive) makeManifest() ([]byte, error) {
	config := a.documents[path.Clean(a.images[0].Config)]
	var parsed struct {
		RootFS struct {
			DiffIDs []string `json:"diff_ids"`
		}
	}
	if err := json.Unmarshal(config, &parsed); err != nil {
		return nil, fmt.Errorf("cannot read the configuration of the image: %w", err)
	}

	layers := a.layerFiles()
	if len(layers) != len(parsed.RootFS.DiffIDs) {
		return nil, errors.New("the archive and the configuration of the image have different numbers of layers")
	}

	m := manifest{SchemaVersion: 2, MediaType: manifestType}
	m.Config = descriptor{MediaType: configType, Digest: hashOf(config), Size: int64(len(config))}
	for i, name := range layers {
		size, _ := a.layerSize(name)
		m.Layers = append(m.Layers, descriptor{MediaType: layerType, Digest: parsed.RootFS.DiffIDs[i], Size: size})
	}
	return json.Marshal(m)
}

// rewrite returns the archive without the files in omitted and with those in added, and its size.
func (a *Archive) rewrite(omitted map[string]int64, added map[string][]byte) (io.Reader, int64, error) {
	var parts []io.Reader
	var size int64
	for _, e := range a.entries {
		if _, ok := omitted[e.name]; !ok {
			parts = append(parts, io.NewSectionReader(a.file, e.start, e.end-e.start))
			size += e.end - e.start
		}
	}

	var tail bytes.Buffer
	out := tar.NewWriter(&tail)
	for _, name := range slices.Sorted(maps.Keys(added)) {
		if err := out.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: int64(len(added[name]))}); err != nil {
			return nil, 0, err
		}
		if _, err := out.Write(added[name]); err != nil {
			return nil, 0, err
		}
	}
	if err := out.Close(); err != nil {
		return nil, 0, err
	}

	size += int64(tail.Len())
	return io.MultiReader(append(parts, &tail)...), size, nil
}

// blobFile returns the name under which the OCI layout has the file with that digest.
func blobFile(digest string) string { return "blobs/sha256/" + strings.TrimPrefix(digest, "sha256:") }
