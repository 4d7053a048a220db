package api

import (
	"context"
	"io"
	"regexp"
)

// LabelFiles is the label of images that no task runs. They have only files to mount, and so suit every
// processor.
const LabelFiles = "orch.files"

// FilesImage begins the names of images that orch deploy makes of files. No registry has them.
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
		return Errorf(Invalid, "%.80q is not an ID that %.80s can have", l.ID, l.Image).WithHint("docker image inspect shows the ID; an image of files has none")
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
	e := Errorf(Invalid, "%.80q is no name that an image can have on another node", p.Image).WithHint("docker tag gives an image a name, such as app:1")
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
