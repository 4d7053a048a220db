package runtime

import (
	"context"
	"errors"

	"github.com/exitae337/orchestergo/api"
)

// ErrRefused is wrapped by the errors of drivers if a registry denies access to an image with the node's credentials. Many registries
// answer the same for an image that does not exist.
var ErrRefused = errors.New("the registry refuses the node")

// RegistryDriver is a Driver that can ask registries about images.
type RegistryDriver interface {
	Driver
	// Digest returns the digest of what the registry has under the name of an image, such as
	// "sha256:…". It returns "" if the tag is to decide, since this node has an image of that name
	// that came from no registry. If the registry refuses the node, the error is ErrRefused.
	Digest(ctx context.Context, image string) (string, error)
	// UseLogins sets the function that returns the cluster's login for a registry. The driver uses that login if this node has no
	// credentials of its own, or if the registry refuses them.
	UseLogins(login func(registry string) (api.Login, bool))
}
