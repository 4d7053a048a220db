package runtime

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// Image is an image that an engine has.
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

	OtherArchs Architectures `json:"other_archs,omitempty"` // the engine has the image for these too; Content and Layers describe Arch

	Standby bool `json:"-"` // the image is a standby copy, or is on another node that does not tell
}

// IDs returns all IDs that engines are known to have for the image.
func (i Image) IDs() []string { return slices.Concat([]string{i.ID}, i.OtherIDs) }

// Same reports whether i and other have the same content, whichever engines have them.
func (i Image) Same(other Image) bool {
	return i.ID == other.ID || i.Content != "" && i.Content == other.Content
}

// Architectures returns all architectures for which the engine has the image.
func (i Image) Architectures() Architectures { return i.OtherArchs.With(i.Arch) }

// For reports whether nodes with that processor can use the image.
func (i Image) For(arch string) bool { return i.Architectures().RunOn(arch) }

// ErrNoImage is wrapped by the error of FindImage if the engine lacks the image, and by that of Start and
// Prepare if no registry gives it either.
var ErrNoImage = errors.New("image not found on the node")

// Errors of LoadImage.
var (
	// ErrOtherImage means that the archive has another image, or more than the image.
	ErrOtherImage = errors.New("the archive does not match image")
	// ErrIncomplete means that the engine which has saved the archive lacks layers of the image.
	ErrIncomplete = errors.New("docker cannot export the image: some layers were never downloaded because they were already unpacked")
	// ErrNeedsAllLayers means that layers were left out of the archive, and the engine cannot do without them after all.
	ErrNeedsAllLayers = errors.New("the docker engine cannot load an archive with omitted layers")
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

// StandbyDriver is an ImageDriver that knows standby copies: images that a node has fetched only in case of a failover.
type StandbyDriver interface {
	ImageDriver
	// MarkStandby marks the images as standby copies, except those that the engine had before the given time. The mark ends when a
	// container uses the image, or when the image is named again, as by a push.
	MarkStandby(ctx context.Context, names []string, since time.Time) error
	// ListStandby returns the standby copies, each with those of the names that refer to it.
	ListStandby(ctx context.Context, names []string) ([]StandbyCopy, error)
	// RemoveStandby removes the image with that ID if it is still a standby copy, and reports whether it did.
	RemoveStandby(ctx context.Context, id string) (removed bool, err error)
}

// A StandbyCopy is an image in the list of a [StandbyDriver].
type StandbyCopy struct {
	ID     string
	Pinned string   // a name with a digest, by which other nodes find the image
	Names  []string // those of the caller's names that refer to the image
	Size   int64    // in bytes, without the layers that other images share
}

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

	PulledFor []string  `json:"pulled_for,omitempty"` // the tags for which this is the last image that the node has fetched
	PushedAt  time.Time `json:"pushed_at,omitzero"`   // when a transfer between nodes last moved a tag to it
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

// ErrRefused is wrapped by the errors of drivers if a registry denies access to an image with the node's credentials. Many registries
// answer the same for an image that does not exist.
var ErrRefused = errors.New("the registry refused the node's request")

// ErrPullLimit is wrapped by the errors of drivers if a registry rejects a request because the node or its account has sent too many.
// That says nothing about the image.
var ErrPullLimit = errors.New("the registry's pull limit is reached")

// RegistryDriver is a Driver that can ask registries about images.
type RegistryDriver interface {
	Driver
	// Digest returns the digest of what the registry has under the name of an image, such as
	// "sha256:…". It returns "" if the tag is to decide, since this node has an image of that name
	// that came from no registry. If the registry refuses the node, the error is ErrRefused.
	Digest(ctx context.Context, image string) (string, error)
	// UseLogins sets the function that returns the cluster's login for a registry. The driver uses that login if this node has no
	// credentials of its own, or if the registry refuses them. If the registry refuses that too, the driver tries without a login.
	UseLogins(login func(registry string) (api.Login, bool))
}
