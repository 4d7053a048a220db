package docker

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/registry"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// UseLogins sets what returns the cluster's login for a registry.
func (d *Driver) UseLogins(login func(registry string) (api.Login, bool)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.login = login
}

// refusal matches what registries and engines say to somebody who may not have an image.
var refusal = regexp.MustCompile(`(?i)unauthorized|access denied|denied: |access forbidden|authentication required|no basic auth|incorrect username or password`)

// ask calls the registry of an image with the credentials for it. Those of this node come first, since its owner chose
// them, and then those of the cluster, if there are none or the registry refuses them.
func (d *Driver) ask(ctx context.Context, image string, call func(auth string) error) error {
	own, noAuth := ownCredentials(ctx, image)
	ref, fault := reference.ParseNormalizedNamed(image)
	if fault != nil {
		return call(own) // the engine says what is wrong with the name
	}
	domain := reference.Domain(ref)
	shared := d.sharedCredentials(domain)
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
		err = kindError{runtime.ErrRefused, fmt.Errorf("%w (if the name is right, orch login %s lets all nodes have it)", err, domain)}
	}
	return err
}

// sharedCredentials returns the cluster's credentials for a registry, in the form that the engine wants, or "".
func (d *Driver) sharedCredentials(domain string) string {
	d.mu.Lock()
	login := d.login
	d.mu.Unlock()
	if login == nil {
		return ""
	}
	l, ok := login(domain)
	if !ok {
		return ""
	}
	encoded, _ := registry.EncodeAuthConfig(registry.AuthConfig{Username: l.Username, Password: l.Password, ServerAddress: domain}) // it cannot fail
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
	c, err := readConfig()
	if err != nil {
		return "", err
	}
	domain := reference.Domain(ref)
	auth, err := c.find(domain)
	if auth.Username+auth.IdentityToken == "" || c.helperFor(domain) != "" {
		if helped, helpErr := c.askHelperFor(ctx, domain); helpErr != nil {
			err = errors.Join(err, helpErr)
		} else if helped.Password+helped.IdentityToken != "" {
			auth = helped
		}
	}
	if auth.Username+auth.IdentityToken == "" {
		return "", err
	}
	encoded, encodeErr := registry.EncodeAuthConfig(auth)
	return encoded, errors.Join(err, encodeErr)
}

// find returns the credentials for a registry from the file itself.
func (c dockerConfig) find(domain string) (registry.AuthConfig, error) {
	for key, a := range c.Auths {
		if api.RegistryName(key) != domain {
			continue
		}
		out := registry.AuthConfig{Username: a.Username, Password: a.Password, IdentityToken: a.IdentityToken, ServerAddress: key}
		if a.Auth != "" {
			plain, err := base64.StdEncoding.DecodeString(a.Auth)
			user, password, ok := strings.Cut(string(plain), ":")
			if err != nil || !ok {
				return registry.AuthConfig{}, fmt.Errorf("the credentials for %s are not user:password in base64", key)
			}
			out.Username, out.Password = user, strings.TrimRight(password, "\x00")
		}
		if out.Username != "" || out.IdentityToken != "" {
			return out, nil
		}
	}
	return registry.AuthConfig{}, nil
}

// helperFor returns the name of the helper that the file has for this registry alone, or
// "".
func (c dockerConfig) helperFor(domain string) string {
	for key, name := range c.CredHelpers {
		if api.RegistryName(key) == domain {
			return name
		}
	}
	return ""
}

// askHelperFor asks the helper for a registry, if there is one. It is no error if the
// helper knows no credentials.
func (c dockerConfig) askHelperFor(ctx context.Context, domain string) (registry.AuthConfig, error) {
	name := cmp.Or(c.helperFor(domain), c.CredsStore)
	if name == "" {
		return registry.AuthConfig{}, nil
	}
	server := domain
	if domain == "docker.io" {
		server = "https://index.docker.io/v1/" // the name under which docker login stores it
	}
	auth, err := askHelper(ctx, name, server)
	if errors.Is(err, errNoCredentials) {
		return registry.AuthConfig{}, nil
	}
	return auth, err
}
