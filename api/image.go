package api

import (
	"context"
	"io"
	"regexp"
	"strings"

	"github.com/distribution/reference"
)

// LabelFiles is the label of images that hold only files for tasks to mount. No task runs them, so they suit every
// architecture.
const LabelFiles = "orch.files"

// FilesImage is the prefix of the names of images that orch deploy makes of local files, so that tasks on other nodes can mount
// them. No registry has them.
const FilesImage = "orch-files:"

var (
	filesImage = regexp.MustCompile(`^` + FilesImage + `[0-9a-f]{20}$`)
	imageID    = regexp.MustCompile(`^sha256:[0-9a-f]{64}$`)
)

// IsFilesImage reports whether name is that of an image that orch deploy makes of files. Its tag is a hash of them.
func IsFilesImage(name string) bool { return filesImage.MatchString(name) }

// An ImageLoader takes images from clients that have another engine, or none. The [Service] of a node and that of package rest
// are ImageLoaders.
type ImageLoader interface {
	// LoadImage gives an image to the engine of the node that is asked, which removes it once no job needs it. The archive is
	// what docker save writes for the ID or, if [IsFilesImage] holds for the name, a tar archive of the files. LoadImage fails with
	// Invalid if the archive has something else. It does not close the archive.
	LoadImage(ctx context.Context, load ImageLoad, archive io.Reader) error
}

// An ImageLayerCounter tells a client which layers it need not send to an [ImageLoader]. The [Service] of a node and that of package rest
// are ImageLayerCounters.
type ImageLayerCounter interface {
	// CountImageLayers returns how many of the lowest layers of an image the engine of the node that is asked has.
	CountImageLayers(ctx context.Context, image ImageLayers) (PresentLayers, error)
}

// ImageLayers lists the layers of an image.
type ImageLayers struct {
	Layers []string `json:"layers"` // from the bottom up, as RootFS.Layers of docker image inspect has them
}

// Validate returns an Invalid error unless each layer is a digest.
func (l ImageLayers) Validate() error {
	for _, layer := range l.Layers {
		if !wellFormedDigest.MatchString(layer) {
			return Errorf(Invalid, "invalid layer digest %.80q", layer).WithHint(
				"see RootFS.Layers in the output of docker image inspect")
		}
	}
	return nil
}

// PresentLayers says how many layers of an image a node has.
type PresentLayers struct {
	// Present counts from the bottom. An archive may lack the files of these layers, if it has a file omitted.json that maps their
	// names to their sizes. If the engine needs them after all, loading fails with Invalid.
	Present int `json:"present"`
}

// ImageLoad says which image a client sends.
type ImageLoad struct {
	Image string `json:"image"`        // the name that it gets, such as "app:1"
	ID    string `json:"id,omitempty"` // "sha256:…", as the engine of the client has it; empty for an image of files
}

// Validate returns an Invalid error unless the image has a name, and an ID if it needs one.
func (l ImageLoad) Validate() error {
	if err := (ImagePush{Image: l.Image}).Validate(); err != nil {
		return err
	}
	if files := IsFilesImage(l.Image); files && l.ID != "" || !files && !imageID.MatchString(l.ID) {
		return Errorf(Invalid, "invalid ID %.80q for image %.80s", l.ID, l.Image).
			WithHint("use the ID from docker image inspect; omit the ID for an orch-files image")
	}
	return nil
}

// ImagePush hands an image of the node that is asked to other nodes.
type ImagePush struct {
	Image string   `json:"image"`           // its name there, such as "app:1"
	Nodes []string `json:"nodes,omitempty"` // ids, short ids or names; empty for all nodes that run containers
	// Temporary has the node that is asked remove the image too once no job needs it. The others always do that
	// with images that they were handed.
	Temporary bool `json:"temporary,omitempty"`
}

// Validate returns an Invalid error unless Image is a name that the image can have on other nodes too.
func (p ImagePush) Validate() error {
	if (Job{Image: p.Image}).CanPin() {
		return nil
	}
	e := Errorf(Invalid, "cannot send an image to another node under the name %.80q", p.Image).
		WithHint("to name the image, run: docker tag IMAGE app:1")
	e.Fields = []FieldError{{Pointer: "#/image", Detail: "must be a name, such as app:1"}}
	return e
}

// ImageCopy says how far a node is with getting an image. The last one of each node has Done or Error.
type ImageCopy struct {
	Node     NodeID `json:"node"`
	NodeName string `json:"node_name"`
	Progress string `json:"progress,omitempty"` // "40% of 104MiB from n1"
	Done     bool   `json:"done,omitempty"`     // tasks can use the image there
	Error    string `json:"error,omitempty"`    // why the node did not get it
}

var wellFormedDigest = regexp.MustCompile(`^sha256:[0-9a-f]{64}$`)

// PinnedImage returns the name of the image that the tasks of j run: Image and, if the job has one,
// the digest.
func (j Job) PinnedImage() string {
	if j.Digest == "" {
		return j.Image
	}
	return j.Image + "@" + j.Digest
}

// CanPin reports whether Image is a name that a digest could be added to. That is not so for a job without an image, for the ID
// of an image, and for a name that has a digest.
func (j Job) CanPin() bool {
	ref, err := reference.ParseAnyReference(j.Image)
	if err != nil {
		return false
	}
	_, named := ref.(reference.Named)
	_, digested := ref.(reference.Digested)
	return named && !digested
}

func (j Job) validateDigest(bad *fieldErrors) {
	if j.Digest != "" && !wellFormedDigest.MatchString(j.Digest) {
		bad.add("digest", "invalid digest %.80q: expected sha256: and 64 lowercase hex digits; omit it to use the registry's current image",
			j.Digest)
	}
}

// keepDigest gives j the digest of old, if j has none and names the same image.
func keepDigest(j *Job, old Job) {
	if j.Digest == "" && j.Image == old.Image {
		j.Digest = old.Digest
	}
}

// Login is a user and password for a registry. It is the value of a secret, as JSON.
type Login struct {
	Username string `json:"username"`
	Password string `json:"password"`
}

// LoginPrefix begins the names of the secrets that are logins. The name of the registry follows, as in
// "login@ghcr.io". No job can mount them.
const LoginPrefix = "login@"

// RegistryName returns the host name of a registry that may be written as a URL. For all names of Docker Hub, and for "", it
// returns "docker.io".
func RegistryName(s string) string {
	s = strings.TrimPrefix(strings.TrimPrefix(s, "https://"), "http://")
	s, _, _ = strings.Cut(s, "/")
	switch s {
	case "", "index.docker.io", "registry-1.docker.io":
		return "docker.io"
	}
	return s
}

// An ImageChecker finds out whether the images of jobs can still be had. The [Service] of a node and that of package rest are
// ImageCheckers.
type ImageChecker interface {
	// MissingImages lists the images that jobs need, that no live node has, and that no registry gives, sorted by job. Jobs
	// that are stopped and batch jobs without a schedule do not count. It leaves out an image if a node does not say
	// whether it has it. It fails with NotSupported on a node that runs no containers.
	MissingImages(ctx context.Context) ([]MissingImage, error)
}

// MissingImage is an image that a job needs, that no live node has, and that no registry gives.
type MissingImage struct {
	Job   string `json:"job"`
	Image string `json:"image"` // with the digest, if the job has one
	Hint  string `json:"hint"`  // how to get it back
}
