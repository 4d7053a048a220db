package api

import (
	"regexp"
	"strings"

	"github.com/distribution/reference"
)

// LabelFiles is the label of images that contain only files for tasks to mount. These images are never run, so they work on every
// architecture.
const LabelFiles = "orch.files"

// FilesImage is the name prefix of the images that orch deploy builds from local files, so that tasks on other nodes can mount the files.
// These images are not in any registry.
const FilesImage = "orch-files:"

var (
	filesImage = regexp.MustCompile(`^` + FilesImage + `[0-9a-f]{20}$`)
	imageID    = regexp.MustCompile(`^sha256:[0-9a-f]{64}$`)
)

// IsFilesImage reports whether name refers to an image that orch deploy builds from local files. The tag is a hash of the files.
func IsFilesImage(name string) bool { return filesImage.MatchString(name) }

// ImageLayers lists the layers of an image.
type ImageLayers struct {
	Layers []string `json:"layers"` // the layer digests, base layer first, as in RootFS.Layers of docker image inspect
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

// PresentLayers reports how many layers of an image a node already has.
type PresentLayers struct {
	// Present is the number of layers, counting from the base layer. An uploaded archive may omit the files of these layers if it contains
	// an omitted.json file that maps their names to their sizes. If the engine turns out to need them, the load fails with Invalid.
	Present int `json:"present"`
}

// ImageLoad identifies the image that a client uploads.
type ImageLoad struct {
	Image string `json:"image"`        // the name to give the image, such as "app:1"
	ID    string `json:"id,omitempty"` // the image ID ("sha256:…") in the client's engine; empty for an orch-files image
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

// ImagePush is a request to copy an image from the responding node to other nodes.
type ImagePush struct {
	Image string   `json:"image"`           // the image name on the responding node, such as "app:1"
	Nodes []string `json:"nodes,omitempty"` // the target nodes, by ID, short ID or name; empty for all nodes that run containers
	// Temporary makes the responding node remove the image once no job needs it. The target nodes always do so with images they receive.
	Temporary bool `json:"temporary,omitempty"`
}

// Validate returns an Invalid error unless Image is a name that the image can be tagged with on other nodes.
func (p ImagePush) Validate() error {
	if (Job{Image: p.Image}).CanPin() {
		return nil
	}
	e := Errorf(Invalid, "cannot send an image to another node under the name %.80q", p.Image).
		WithHint("to name the image, run: docker tag IMAGE app:1")
	e.Fields = []FieldError{{Pointer: "#/image", Detail: "must be a name, such as app:1"}}
	return e
}

// ImageCopy is a progress update for an image transfer to one node. The last update for each node has Done or Error set.
type ImageCopy struct {
	Node     NodeID `json:"node"`
	NodeName string `json:"node_name"`
	Progress string `json:"progress,omitempty"` // such as "40% of 104MiB from n1"
	Done     bool   `json:"done,omitempty"`     // the image is ready for use on the node
	Error    string `json:"error,omitempty"`    // why the transfer failed
	// WrongPlatform is true if Error is set because the image does not exist for the node's platform, so that another push cannot help.
	WrongPlatform bool `json:"wrong_platform,omitempty"`
}

var wellFormedDigest = regexp.MustCompile(`^sha256:[0-9a-f]{64}$`)

// PinnedImage returns the image reference that the tasks of j run: Image, followed by the digest if the job has one.
func (j Job) PinnedImage() string {
	if j.Digest == "" {
		return j.Image
	}
	return j.Image + "@" + j.Digest
}

// CanPin reports whether a digest can be appended to Image. It returns false if Image is empty, is an image ID, or already has a digest.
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

// Login holds the credentials for a registry. It is stored as JSON in a secret.
type Login struct {
	Username string `json:"username"`
	Password string `json:"password"`
}

// LoginPrefix is the name prefix of secrets that hold registry logins. It is followed by the registry name, as in "login@ghcr.io". Jobs
// cannot mount these secrets.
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

// MissingImage is an image that a job needs but that is not available from any live node or registry.
type MissingImage struct {
	Job   string `json:"job"`
	Image string `json:"image"` // the image name, including the digest if the job has one
	Hint  string `json:"hint"`  // how to restore the image
}
