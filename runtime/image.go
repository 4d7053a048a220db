package runtime

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"
)

// Image is an image that an engine has. Nodes of 0.5.0 and earlier send only the first four fields.
type Image struct {
	ID      string   `json:"id"`                // "sha256:…"; image stores give the same image different IDs
	Size    int64    `json:"size"`              // in bytes, unpacked
	Arch    string   `json:"arch"`              // the processor that it is for, such as amd64; "" if it has only files
	Digests []string `json:"digests,omitempty"` // the names with digests that registries are known to have for it

	Content    string   `json:"content,omitempty"`    // a hash that is the same on every image store
	OtherIDs   []string `json:"other_ids,omitempty"`  // the IDs that other engines have for that content
	Layers     []string `json:"layers,omitempty"`     // the diff IDs, from the bottom up
	Unverified []string `json:"unverified,omitempty"` // like Digests, but the engine does not know whether a registry has them
	Incomplete bool     `json:"incomplete,omitempty"` // the engine can run the image, but cannot save it
}

// IDs returns all IDs that engines are known to have for the image.
func (i Image) IDs() []string { return slices.Concat([]string{i.ID}, i.OtherIDs) }

// Same reports whether i and other have the same content, whichever engines have them.
func (i Image) Same(other Image) bool {
	return i.ID == other.ID || i.Content != "" && i.Content == other.Content
}

// For reports whether nodes with that processor can use the image.
func (i Image) For(arch string) bool { return i.Arch == "" || i.Arch == arch }

// ErrNoImage is wrapped by the error of FindImage if the engine lacks the image, and by that of Start and
// Prepare if no registry gives it either.
var ErrNoImage = errors.New("the node lacks the image")

// Errors of LoadImage.
var (
	// ErrOtherImage means that the archive has another image, or more than the image.
	ErrOtherImage = errors.New("this is not the image")
	// ErrIncomplete means that the engine which has saved the archive lacks layers of the image.
	ErrIncomplete = errors.New("docker cannot export the image, because it did not download layers that it had unpacked already")
	// ErrNeedsAllLayers means that layers were left out of the archive, and the engine cannot do without them after all.
	ErrNeedsAllLayers = errors.New("the docker engine needs the layers that were left out")
)

// ImageDriver is a Driver whose images can be transferred from one node to another, without a registry.
type ImageDriver interface {
	Driver
	// FindImage returns the image that tasks with that name would run, or ErrNoImage. It asks the engine, and no registry.
	FindImage(ctx context.Context, name string) (Image, error)
	// FindImageContent returns a complete image with that Content, or ErrNoImage.
	FindImageContent(ctx context.Context, content string) (Image, error)
	// CountImageLayers returns how many of the lowest of these layers the engine has, so that an archive can leave them out.
	CountImageLayers(ctx context.Context, layers []string) (int, error)
	// SaveImage returns an archive of the image with that ID. It has the same bytes each time, unless
	// the engine was upgraded. The caller must close it.
	SaveImage(ctx context.Context, id string) (io.ReadCloser, error)
	// LoadImage adds the image with that ID from an archive that another engine has saved, and returns the ID that it has here. If it
	// succeeds, the engine can both run and save the image. Otherwise it adds nothing.
	LoadImage(ctx context.Context, id string, archive *os.File) (here string, err error)
	// NameImage lets tasks use an image under a name. A tag moves to the image, as with docker tag,
	// unless the name has a digest too.
	NameImage(ctx context.Context, i Image, name string) error
	// AddImageIDs lets jobs pin the image with that ID by the IDs that other engines have for it.
	AddImageIDs(ctx context.Context, id string, others []string) error
	// AdoptImage lets the driver remove the engine's image of that name once nothing needs it, as if the driver had pulled it. The image
	// stays if it has other names too.
	AdoptImage(ctx context.Context, name string) error
}
