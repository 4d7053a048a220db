package runtime

import (
	"context"
	"errors"
	"io"
	"os"
)

// Image is an image that an engine has.
type Image struct {
	ID      string   `json:"id"`                // "sha256:…", which stands for its content
	Size    int64    `json:"size"`              // in bytes, unpacked
	Arch    string   `json:"arch"`              // the processor that it is for, such as amd64; "" if it has only files
	Digests []string `json:"digests,omitempty"` // the names with digests that registries have for it; none if it came from no registry
}

// For reports whether nodes with that processor can use the image.
func (i Image) For(arch string) bool { return i.Arch == "" || i.Arch == arch }

// ErrNoImage is wrapped by the error of FindImage if the engine lacks the image, and by that of Start and
// Prepare if no registry gives it either.
var ErrNoImage = errors.New("the node lacks the image")

// ErrOtherImage is wrapped by the error of LoadImage if the archive does not have the image, the
// whole image and nothing else.
var ErrOtherImage = errors.New("this is not the image")

// ImageDriver is a Driver whose images can be transferred from one node to another, without a registry.
type ImageDriver interface {
	Driver
	// FindImage returns the image that tasks with that name would run, or ErrNoImage.
	FindImage(ctx context.Context, name string) (Image, error)
	// SaveImage returns an archive of the image with that ID. It has the same bytes each time, unless
	// the engine was upgraded. The caller must close it.
	SaveImage(ctx context.Context, id string) (io.ReadCloser, error)
	// LoadImage adds the image with that ID from an archive that another engine has saved. It
	// adds nothing if the archive has something else, and returns ErrOtherImage. Otherwise it returns
	// the ID that the image has here, since some engines make IDs in another way.
	LoadImage(ctx context.Context, id string, archive *os.File) (here string, err error)
	// NameImage lets tasks use an image under a name. A tag moves to the image, as with docker tag,
	// unless the name has a digest too.
	NameImage(ctx context.Context, i Image, name string) error
	// AdoptImage lets the driver remove the engine's image of that name once nothing needs it, as if the driver had pulled it. The image
	// stays if it has other names too.
	AdoptImage(ctx context.Context, name string) error
}
