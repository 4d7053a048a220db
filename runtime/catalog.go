package runtime

import (
	"context"
	"time"
)

// ListedImage is an image in the list of an engine.
type ListedImage struct {
	ID      string    `json:"id"`
	Tags    []string  `json:"tags,omitempty"`    // "nginx:1.27"
	Digests []string  `json:"digests,omitempty"` // as in [Image]: "nginx@sha256:…"
	Created time.Time `json:"created"`
	Size    int64     `json:"size"`
	Jobs    []string  `json:"jobs,omitempty"` // those whose tasks on this node run it now

	Content    string   `json:"content,omitempty"`    // as in [Image]; may be empty for an image from a registry
	OtherIDs   []string `json:"other_ids,omitempty"`  // as in [Image]
	Unverified bool     `json:"unverified,omitempty"` // the engine may have made up the Digests
}

// CatalogDriver is a Driver that can say which images there are, in its engine and in registries.
type CatalogDriver interface {
	Driver
	// ListImages lists the images of the engine.
	ListImages(ctx context.Context) ([]ListedImage, error)
	// TagDigest returns the digest that the registry has for the tag of an image, whatever the engine has under that name. It uses
	// the logins of [RegistryDriver], and asks in a way that registries do not count as a pull, where it can.
	TagDigest(ctx context.Context, image string) (string, error)
}
