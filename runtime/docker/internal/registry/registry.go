// Package registry finds the credentials for image registries: those of this node, from docker's configuration file and its
// credential helpers, and the logins that the cluster shares. Only [Head] talks to a registry; the engine does the rest.
package registry

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"

	cerrdefs "github.com/containerd/errdefs"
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

// Engines pass on the errors of registries as text, whose words depend on the registry and on the image store.
var (
	// refusal matches what registries and engines say to somebody who may not have an image.
	refusal = regexp.MustCompile(`(?i)unauthorized|access denied|denied: |access forbidden|` +
		`authentication required|no basic auth|incorrect username or password|` +
		`403 forbidden|error from registry: `)
	// pullLimit matches what they say to somebody who has sent too many requests.
	pullLimit = regexp.MustCompile(`(?i)toomanyrequests:|too many requests|rate limit|rate exceeded|retry-after:|(http|status:?) 429\b`)
	// lockedOut matches what Docker Hub says once a wrong password has been tried too often. It has the status of a pull limit.
	lockedOut = regexp.MustCompile(`(?i)too many failed login attempts`)
)

// kindOf returns runtime.ErrRefused or runtime.ErrPullLimit if the error of a call to a registry means that, and otherwise nil.
func kindOf(err error) error {
	switch {
	case err == nil:
		return nil
	case lockedOut.MatchString(err.Error()):
		return runtime.ErrRefused
	case pullLimit.MatchString(err.Error()):
		return runtime.ErrPullLimit
	case refusal.MatchString(err.Error()):
		return runtime.ErrRefused
	}
	return nil
}

// An attempt is one call to a registry.
type attempt struct {
	auth  string // the credentials in the encoding that the engine wants, or "" for none
	isOwn bool   // they are this node's, and not the cluster's
	err   error
}

// login names the attempt's credentials for users. It omits the user name, in whose place some registries take a token.
func (a attempt) login() string {
	if a.isOwn {
		return "the node's docker login"
	}
	return "the cluster's login"
}

// Try runs call, which reaches the registry of an image, with credentials in the encoding that the engine wants, or with "" for none.
// Those of this node come first, since its owner chose them. If the registry refuses or limits them, Try uses the cluster's. After a
// refusal of the last login it uses none, since registries reject a wrong login even for a public image.
//
// At a pull limit, the error matches runtime.ErrPullLimit. After a refusal it matches runtime.ErrRefused, unless this node's credentials
// could not be read.
func (r *Credentials) Try(ctx context.Context, image string, call func(auth string) error) error {
	own, noAuth := ownCredentials(ctx, image)
	ref, fault := reference.ParseNormalizedNamed(image)
	if fault != nil {
		return call(own) // the engine says what is wrong with the name
	}
	domain := reference.Domain(ref)

	var attempts []attempt
	if own != "" {
		attempts = append(attempts, attempt{auth: own, isOwn: true})
	}
	if shared := r.sharedCredentials(domain); shared != "" {
		attempts = append(attempts, attempt{auth: shared})
	}
	attempts = append(attempts, attempt{})

	var failed []attempt
	for _, a := range attempts {
		if len(failed) > 0 {
			kind := kindOf(failed[len(failed)-1].err)
			mayHelp := errors.Is(kind, runtime.ErrRefused) || errors.Is(kind, runtime.ErrPullLimit) && a.auth != ""
			if !mayHelp {
				break
			}
		}

		a.err = call(a.auth)
		if a.err == nil || ctx.Err() != nil {
			return a.err
		}
		failed = append(failed, a)
	}
	return explain(domain, failed, noAuth)
}

// cause returns the attempt whose error explains a series of failed ones.
func cause(failed []attempt) attempt {
	last := failed[len(failed)-1]
	if last.auth != "" || len(failed) == 1 {
		return last
	}

	withLogin := failed[len(failed)-2]
	switch {
	case errors.Is(kindOf(last.err), runtime.ErrRefused):
		return withLogin // its error may say why, as for an expired token
	case cerrdefs.IsNotFound(last.err):
		// Some registries hide private images from strangers, so the image may exist all the same.
		withLogin.err = fmt.Errorf("%w; without a login: %s", withLogin.err, last.err.Error())
		return withLogin
	}
	return last
}

// explain returns the error for a series of failed attempts. It names refused logins and a pull limit first, since long messages are cut.
// NoAuth is why this node's credentials could not be read, or nil.
func explain(domain string, failed []attempt, noAuth error) error {
	var refused []string
	for _, a := range failed {
		if a.auth != "" && errors.Is(kindOf(a.err), runtime.ErrRefused) {
			refused = append(refused, a.login())
		}
	}

	decisive := cause(failed)
	err, kind := decisive.err, kindOf(decisive.err)
	switch isLimit := errors.Is(kind, runtime.ErrPullLimit); {
	case isLimit && decisive.auth != "":
		err = fmt.Errorf("%s has reached the pull limit of %s: %w (wait, or use another account: orch login %[2]s)",
			decisive.login(), domain, err)
	case isLimit:
		err = fmt.Errorf("the node has reached the pull limit of %s: %w (wait, or log in to raise the limit: orch login %[1]s)", domain, err)
	case noAuth != nil:
		kind = nil
	case kind != nil && len(refused) > 0:
		err = fmt.Errorf("%w (check the image name; to give all nodes a valid login, run: orch login %s)", err, domain)
	case kind != nil:
		err = fmt.Errorf("%w (check the image name; to give all nodes access, run: orch login %s)", err, domain)
	}

	if len(refused) > 0 {
		separator := ":"
		if decisive.auth == "" {
			separator = "; without a login:"
		}
		err = fmt.Errorf("%s refused %s%s %w", domain, strings.Join(refused, " and "), separator, err)
	}
	if noAuth != nil {
		err = fmt.Errorf("%w (no credentials: %w)", err, noAuth)
	}
	if kind != nil {
		err = engine.WithKind(kind, err)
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
