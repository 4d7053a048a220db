// Package registry finds the credentials for image registries: those of this node, from docker's configuration file and its
// credential helpers, and the logins that the cluster shares. Only [Head] talks to a registry; the engine does the rest.
package registry

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"

	"github.com/distribution/reference"
	registrytypes "github.com/docker/docker/api/types/registry"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// Credentials chooses the credentials for calls that reach a registry. The zero value knows only those of this node. It is safe for
// concurrent use.
type Credentials struct {
	mu    sync.Mutex                              // guards login
	login func(registry string) (api.Login, bool) // returns the cluster's login for a registry; nil until UseLogins
}

// UseLogins sets the function that returns the cluster's login for a registry.
func (r *Credentials) UseLogins(login func(registry string) (api.Login, bool)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.login = login
}

// refusal matches what registries and engines say to somebody who may not have an image.
var refusal = regexp.MustCompile(`(?i)unauthorized|access denied|denied: |access forbidden|` +
	`authentication required|no basic auth|incorrect username or password|` +
	`403 forbidden|error from registry: `)

// Try runs call, which reaches the registry of an image, with credentials in the encoding that the engine wants, or with "" if there are
// none. Those of this node come first, since its owner chose them. If there are none, or the registry refuses them, Try uses the
// cluster's. If the registry refuses the last try, the error matches runtime.ErrRefused, unless this node's credentials could not be
// read.
func (r *Credentials) Try(ctx context.Context, image string, call func(auth string) error) error {
	own, noAuth := ownCredentials(ctx, image)
	ref, fault := reference.ParseNormalizedNamed(image)
	if fault != nil {
		return call(own) // the engine says what is wrong with the name
	}
	domain := reference.Domain(ref)
	shared := r.sharedCredentials(domain)
	err := call(cmp.Or(own, shared))
	if err != nil && own != "" && shared != "" && refusal.MatchString(err.Error()) {
		err = call(shared)
	}
	switch {
	case err == nil || ctx.Err() != nil:
		return err
	case noAuth != nil:
		err = fmt.Errorf("%w (no credentials: %w)", err, noAuth)
	case refusal.MatchString(err.Error()):
		err = engine.WithKind(runtime.ErrRefused,
			fmt.Errorf("%w (check the image name; to give all nodes access, run: orch login %s)", err, domain))
	}
	return err
}

// sharedCredentials returns the cluster's credentials for a registry, in the form that the engine wants, or "".
func (r *Credentials) sharedCredentials(domain string) string {
	r.mu.Lock()
	login := r.login
	r.mu.Unlock()
	if login == nil {
		return ""
	}
	l, ok := login(domain)
	if !ok {
		return ""
	}
	// The encoding cannot fail.
	encoded, _ := registrytypes.EncodeAuthConfig(registrytypes.AuthConfig{Username: l.Username,
		Password: l.Password, ServerAddress: domain})
	return encoded
}

// ownCredentials returns this node's credentials for the registry of an image, in the form
// that the engine wants, or "" if there are none. They come from the credential helper for
// that registry, from the file itself, or from the helper for all registries. The file is
// read each time, so a login counts at once. An error says why credentials may be missing.
func ownCredentials(ctx context.Context, image string) (string, error) {
	ref, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return "", nil //nolint:nilerr // the engine reports that with a better message
	}
	c, err := engine.ReadCLIConfig()
	if err != nil {
		return "", err
	}
	domain := reference.Domain(ref)
	auth, err := fromFile(c, domain)
	if auth.Username+auth.IdentityToken == "" || helperFor(c, domain) != "" {
		if helped, helpErr := askHelperFor(ctx, c, domain); helpErr != nil {
			err = errors.Join(err, helpErr)
		} else if helped.Password+helped.IdentityToken != "" {
			auth = helped
		}
	}
	if auth.Username+auth.IdentityToken == "" {
		return "", err
	}
	encoded, encodeErr := registrytypes.EncodeAuthConfig(auth)
	return encoded, errors.Join(err, encodeErr)
}

// fromFile returns the credentials for a registry that are stored in docker's configuration file itself, or the zero value.
func fromFile(c engine.CLIConfig, domain string) (registrytypes.AuthConfig, error) {
	for key, a := range c.Auths {
		if api.RegistryName(key) != domain {
			continue
		}
		out := registrytypes.AuthConfig{Username: a.Username, Password: a.Password, IdentityToken: a.IdentityToken, ServerAddress: key}
		if a.Auth != "" {
			plain, err := base64.StdEncoding.DecodeString(a.Auth)
			user, password, ok := strings.Cut(string(plain), ":")
			if err != nil || !ok {
				return registrytypes.AuthConfig{}, fmt.Errorf("the credentials for %s are not user:password in base64", key)
			}
			out.Username = user
			out.Password = strings.TrimRight(password, "\x00")
		}
		if out.Username != "" || out.IdentityToken != "" {
			return out, nil
		}
	}
	return registrytypes.AuthConfig{}, nil
}

// helperFor returns the name of the credential helper that docker's configuration has for this particular registry, or "".
func helperFor(c engine.CLIConfig, domain string) string {
	for key, name := range c.CredHelpers {
		if api.RegistryName(key) == domain {
			return name
		}
	}
	return ""
}

// askHelperFor gets the credentials for a registry from its credential helper, or else from the helper for all registries. It returns
// the zero value if there is no helper, or if the helper knows no credentials.
func askHelperFor(ctx context.Context, c engine.CLIConfig, domain string) (registrytypes.AuthConfig, error) {
	name := cmp.Or(helperFor(c, domain), c.CredsStore)
	if name == "" {
		return registrytypes.AuthConfig{}, nil
	}
	server := domain
	if domain == "docker.io" {
		server = "https://index.docker.io/v1/" // the name under which docker login stores it
	}
	auth, err := askHelper(ctx, name, server)
	if errors.Is(err, errNoCredentials) {
		return registrytypes.AuthConfig{}, nil
	}
	return auth, err
}
