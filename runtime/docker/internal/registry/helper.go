package registry

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/distribution/reference"
	registrytypes "github.com/docker/docker/api/types/registry"
	"oras.land/oras-go/v2/registry/remote/auth"
	"oras.land/oras-go/v2/registry/remote/credentials"
)

// helperTime is how long a credential helper may run. It may have to ask a cloud service.
const helperTime = 30 * time.Second

// ownCredentials returns this node's credentials for the registry of an image, in the form that the engine wants, or "" if there are
// none. They are those that the docker command would use. Its configuration is read each time, so a login counts at once.
func ownCredentials(ctx context.Context, image string) (string, error) {
	ref, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return "", nil //nolint:nilerr // the engine reports that with a better message
	}
	store, err := credentials.NewStoreFromDocker(credentials.StoreOptions{})
	if err != nil {
		return "", err
	}

	server := credentials.ServerAddressFromRegistry(reference.Domain(ref))
	login, err := getInTime(ctx, store, server)
	switch {
	case err != nil && strings.HasPrefix(err.Error(), "failed to decode auth field"): // the rest can quote the password
		return "", fmt.Errorf("the credentials for %s are not user:password in base64", server)
	case err != nil:
		return "", fmt.Errorf("the Docker credential store failed: %.300s", strings.Join(strings.Fields(err.Error()), " "))
	case login.Username+login.RefreshToken == "":
		return "", nil
	}

	return registrytypes.EncodeAuthConfig(registrytypes.AuthConfig{
		Username: login.Username, Password: login.Password, IdentityToken: login.RefreshToken, ServerAddress: server,
	})
}

// getInTime queries the store for at most helperTime. The store kills a helper that is late, but still waits for the helper's children,
// such as a gpg that asks for a passphrase.
func getInTime(ctx context.Context, store credentials.Store, server string) (auth.Credential, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, helperTime, errors.New("the credential helper timed out"))
	defer cancel()

	var login auth.Credential
	done := make(chan error, 1)
	go func() {
		var err error
		login, err = store.Get(ctx, server)
		done <- err
	}()

	select {
	case err := <-done:
		return login, err
	case <-ctx.Done():
		return auth.EmptyCredential, context.Cause(ctx)
	}
}
