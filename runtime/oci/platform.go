package oci

import (
	"encoding/json"
	"io"
	"slices"
)

// ForArchitecture returns the archive for the classic image store of an engine that runs these
// architectures, the best one first. That store loads only the image in manifest.json, which is for
// the platform of the engine that saved it. If the image with that ID has a variant for one of the
// architectures, the result names that variant instead. The caller has checked the archive.
func (a *Archive) ForArchitecture(id string, archs []string) (io.Reader, error) {
	variants := a.variantsOf(id)
	best := slices.IndexFunc(archs, func(arch string) bool { return variants[arch].Config != "" })
	if best < 0 || len(variants) == 1 {
		archive, _, err := a.rewrite(nil, nil)
		return archive, err
	}

	list, err := json.Marshal([]savedImage{variants[archs[best]]})
	if err != nil {
		return nil, err
	}
	archive, _, err := a.rewrite(map[string]int64{manifestFile: 0}, map[string][]byte{manifestFile: list})
	return archive, err
}

// variantsOf returns the Linux images in the archive that the index with that digest lists, by architecture.
func (a *Archive) variantsOf(id string) map[string]savedImage {
	variants := map[string]savedImage{}
	for _, listed := range readBlob[manifest](a, id).Manifests {
		image := readBlob[manifest](a, listed.Digest)
		config := readBlob[struct{ OS, Architecture string }](a, image.Config.Digest)
		if _, seen := variants[config.Architecture]; seen || config.OS != "linux" {
			continue
		}

		variant := savedImage{Config: blobFile(image.Config.Digest)}
		for _, layer := range image.Layers {
			variant.Layers = append(variant.Layers, blobFile(layer.Digest))
		}
		variants[config.Architecture] = variant
	}
	return variants
}

// readBlob decodes the JSON file with that digest. The result is empty if the file is missing or has other content.
func readBlob[T any](a *Archive, digest string) (value T) {
	if data := a.documents[blobFile(digest)]; hashOf(data) == digest {
		_ = json.Unmarshal(data, &value) // a malformed file leads nowhere
	}
	return value
}
