package registry

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"

	"github.com/distribution/reference"
	registrytypes "github.com/docker/docker/api/types/registry"
	"oras.land/oras-go/v2/registry/remote/auth"
	"oras.land/oras-go/v2/registry/remote/errcode"
)

// dockerHub is the host that serves the images of docker.io.
const dockerHub = "registry-1.docker.io"

// validDigest matches the digests that a job can be pinned to.
var validDigest = regexp.MustCompile(`^sha256:[0-9a-f]{64}$`)

// manifestTypes are those that engines accept. A registry that is offered others may answer with another digest.
const manifestTypes = "application/vnd.docker.distribution.manifest.list.v2+json, application/vnd.oci.image.index.v1+json, " +
	"application/vnd.docker.distribution.manifest.v2+json, application/vnd.oci.image.manifest.v1+json"

// ErrNoAnswer is wrapped by the error of [Head] if the registry has neither named a digest nor said why not.
var ErrNoAnswer = errors.New("the registry is not responding")

// ErrNotFound is the error of [Head] if the registry lacks the tag or digest.
var ErrNotFound = errors.New("tag not found")

// Head asks the registry of an image for its digest with a HEAD request, for as long as ctx allows.
// The credentials are those of [Credentials.Try]. If the engine has mirrors of Docker Hub, the first
// one stands in for Docker Hub, as it does in a pull.
func Head(ctx context.Context, image, credentials string, mirrors []string) (digest string, err error) {
	at, err := manifestURL(image)
	if err != nil {
		return "", err
	}
	if at.Host != dockerHub || len(mirrors) == 0 {
		return head(ctx, at, credentials)
	}

	mirror, err := url.Parse(mirrors[0])
	if err != nil {
		return "", err
	}

	// A mirror does not get the login for Docker Hub, and its failure says nothing about the image.
	digest, err = head(ctx, mirror.JoinPath(at.Path), "")
	if err != nil {
		return "", fmt.Errorf("%w: mirror %s named no digest", ErrNoAnswer, mirror.Host)
	}
	return digest, nil
}

// head returns the digest of the manifest at a URL.
func head(ctx context.Context, at *url.URL, credentials string) (digest string, err error) {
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
	if res.StatusCode != http.StatusOK || !validDigest.MatchString(digest) {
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
		return ErrNotFound
	case http.StatusTooManyRequests:
		return errors.New("rate limit exceeded")
	}
	return fmt.Errorf("%w: status %d", ErrNoAnswer, status)
}

// manifestURL returns where the manifest of an image is. As for engines, a registry on loopback needs no TLS.
func manifestURL(image string) (*url.URL, error) {
	ref, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return nil, err
	}
	tag := "latest"
	if tagged, ok := ref.(reference.Tagged); ok {
		tag = tagged.Tag()
	}
	if digested, ok := ref.(reference.Digested); ok {
		tag = digested.Digest().String()
	}
	at := &url.URL{Scheme: "https", Host: reference.Domain(ref), Path: "/v2/" + reference.Path(ref) + "/manifests/" + tag}
	address, _ := netip.ParseAddr(at.Hostname()) // a name gives an address that is not loopback
	switch {
	case at.Host == "docker.io":
		at.Host = dockerHub
	case at.Hostname() == "localhost" || address.IsLoopback():
		at.Scheme = "http"
	}
	return at, nil
}
