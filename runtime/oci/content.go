package oci

import (
	"encoding/json"
	"fmt"
	"time"
)

// Content identifies an image on every image store. The ID does not: the classic store hashes the configuration, and the containerd
// store hashes a manifest, which changes with the compression of the layers and with each attestation of a build.
type Content struct {
	Hash   string   // of the platform, the creation time, the layers and the settings for containers; "" if they are unknown
	Layers []string // the diff IDs, from the bottom up
}

// inspected has the fields of docker image inspect that all engines take from the configuration of the image. Engines differ in whether
// they print empty values, so these are left out of the hash.
type inspected struct {
	Os, Architecture string
	Created          string
	RootFS           struct {
		Layers []string `json:",omitempty"`
	}
	Config struct {
		User, WorkingDir, StopSignal         string
		Env, Entrypoint, Cmd, Shell, OnBuild []string            `json:",omitempty"`
		ExposedPorts, Volumes                map[string]struct{} `json:",omitempty"`
		Labels                               map[string]string   `json:",omitempty"`
		Healthcheck                          struct {
			Test                                                   []string `json:",omitempty"`
			Interval, Timeout, StartPeriod, StartInterval, Retries int64
		}
	}
}

// ContentOf returns the content of the image that docker image inspect describes with that JSON object. The digest of the configuration
// would identify it too, but the containerd store reveals that only in an archive of the whole image.
func ContentOf(inspect []byte) (Content, error) {
	var image inspected
	if err := json.Unmarshal(inspect, &image); err != nil {
		return Content{}, fmt.Errorf("cannot read the description of the image: %w", err)
	}

	if image.Os == "" { // Docker 28 reports no configuration for an image that lacks blobs
		return Content{}, nil
	}

	created, _ := time.Parse(time.RFC3339Nano, image.Created) // without a time, some engines print the zero time and some nothing
	image.Created = created.UTC().Format(time.RFC3339Nano)

	normalized, err := json.Marshal(image)
	if err != nil {
		return Content{}, err
	}
	return Content{Hash: hashOf(normalized), Layers: image.RootFS.Layers}, nil
}

// Same reports whether both contents are known and equal.
func (c Content) Same(other Content) bool { return c.Hash != "" && c.Hash == other.Hash }

// SharedLayers returns how many of the lowest layers c has in common with an image that has these layers. An engine can reuse a layer
// only on top of the same lower ones.
func (c Content) SharedLayers(layers []string) int {
	shared := 0
	for shared < min(len(c.Layers), len(layers)) && c.Layers[shared] == layers[shared] {
		shared++
	}
	return shared
}
