package registry

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/distribution/reference"
	registrytypes "github.com/docker/docker/api/types/registry"
	"oras.land/oras-go/v2/registry/remote/auth"
	"oras.land/oras-go/v2/registry/remote/errcode"
)

// headTime is how long a registry may take for [Head], with the login.
const headTime = 5 * time.Second

// manifestTypes are those that engines accept. A registry that is offered others may answer with another digest.
const manifestTypes = "application/vnd.docker.distribution.manifest.list.v2+json, application/vnd.oci.image.index.v1+json, " +
	"application/vnd.docker.distribution.manifest.v2+json, application/vnd.oci.image.manifest.v1+json"

// ErrNoAnswer is wrapped by the error of [Head] if the registry has neither named a digest nor said why not.
var ErrNoAnswer = errors.New("the registry is not responding")

// Head asks the registry of an image for the digest of its tag, with a HEAD request. The credentials are those of [Credentials.Try].
func Head(ctx context.Context, image, credentials string) (digest string, err error) {
	at, err := manifestURL(image)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, headTime)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodHead, at.String(), nil)
	if err != nil {
		return "", err
	}
	req.Header.Set("Accept", manifestTypes)
	login, _ := registrytypes.DecodeAuthConfig(credentials) // Try has encoded them; "" gives an empty login
	client := auth.Client{Credential: auth.StaticCredential(at.Host,
		auth.Credential{Username: login.Username, Password: login.Password, RefreshToken: login.IdentityToken})}
	res, err := client.Do(req)
	if denied, ok := errors.AsType[*errcode.ErrorResponse](err); ok { // by the server that hands out tokens
		return "", statusError(denied.StatusCode)
	}
	switch {
	case errors.Is(err, auth.ErrBasicCredentialNotFound):
		return "", statusError(http.StatusUnauthorized)
	case err != nil:
		return "", fmt.Errorf("%w: %w", ErrNoAnswer, err)
	}
	defer res.Body.Close()
	digest = res.Header.Get("Docker-Content-Digest")
	if res.StatusCode != http.StatusOK || !strings.HasPrefix(digest, "sha256:") {
		return "", statusError(res.StatusCode)
	}
	return digest, nil
}

// statusError returns the error for a response without a digest.
func statusError(status int) error {
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden:
		return errors.New("access denied") // which [refusal] matches
	case http.StatusNotFound:
		return errors.New("tag not found")
	case http.StatusTooManyRequests:
		return errors.New("rate limit exceeded")
	}
	return fmt.Errorf("%w: status %d", ErrNoAnswer, status)
}

// manifestURL returns where the manifest of an image's tag is. As for engines, a registry on loopback needs no TLS.
func manifestURL(image string) (*url.URL, error) {
	ref, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return nil, err
	}
	tag := "latest"
	if tagged, ok := ref.(reference.Tagged); ok {
		tag = tagged.Tag()
	}
	at := &url.URL{Scheme: "https", Host: reference.Domain(ref), Path: "/v2/" + reference.Path(ref) + "/manifests/" + tag}
	address, _ := netip.ParseAddr(at.Hostname()) // a name gives an address that is not loopback
	switch {
	case at.Host == "docker.io":
		at.Host = "registry-1.docker.io"
	case at.Hostname() == "localhost" || address.IsLoopback():
		at.Scheme = "http"
	}
	return at, nil
}
