package registry

import (
	"cmp"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	cerrdefs "github.com/containerd/errdefs"
	registrytypes "github.com/docker/docker/api/types/registry"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
)

func TestKindOf(t *testing.T) {
	for text, want := range map[string]error{
		"unauthorized: incorrect username or password":                               runtime.ErrRefused,
		"error from registry: denied":                                                runtime.ErrRefused,
		"toomanyrequests: too many failed login attempts for username or IP address": runtime.ErrRefused,
		"toomanyrequests: You have reached your pull rate limit.":                    runtime.ErrPullLimit,
		"error from registry: You have reached your unauthenticated pull rate limit": runtime.ErrPullLimit,
		"unexpected status from GET request: 429 Too Many Requests":                  runtime.ErrPullLimit,
		"error parsing HTTP 429 response body: unexpected end of JSON input":         runtime.ErrPullLimit,
		"manifest for app:429 not found":                                             nil,
		"received unexpected HTTP status: 503 Service Unavailable":                   nil,
	} {
		if got := kindOf(errors.New(text)); !errors.Is(got, want) {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
	}
}

func TestTry(t *testing.T) {
	expired, denied := errors.New("unauthorized: expired"), errors.New("denied: denied")
	limited, down := errors.New("toomanyrequests: slow down"), errors.New("503")
	type answers = map[string]error // by user; the others get the image

	for name, c := range map[string]struct {
		logins  string
		answers answers
		tried   string
		kind    error
		words   string // with which the error begins
	}{
		"valid login":  {logins: "own shared", tried: "own"},
		"public image": {logins: "own shared", answers: answers{"own": expired, "shared": expired}, tried: "own shared none"},
		"own limit":    {logins: "own shared", answers: answers{"own": limited}, tried: "own shared"},
		"outage":       {"own shared", answers{"own": down}, "own", nil, "503"},
		"no login":     {"", answers{"none": denied}, "none", runtime.ErrRefused, "denied: denied (check the image name"},
		"private image": {"shared", answers{"shared": expired, "none": denied}, "shared none", runtime.ErrRefused,
			"r.test refused the cluster's login: unauthorized: expired"},
		"hidden image": {"own", answers{"own": expired, "none": cerrdefs.ErrNotFound}, "own none", runtime.ErrRefused,
			"r.test refused the node's docker login: unauthorized: expired; without a login: not found"},
		"refusal and outage": {"shared", answers{"shared": expired, "none": down}, "shared none", nil,
			"r.test refused the cluster's login; without a login: 503"},
		"refusal and limit": {"shared", answers{"shared": expired, "none": limited}, "shared none", runtime.ErrPullLimit,
			"r.test refused the cluster's login; without a login: the node has reached the pull limit"},
		"limit": {"", answers{"none": limited}, "none", runtime.ErrPullLimit,
			"the node has reached the pull limit of r.test: toomanyrequests: slow down (wait, or log in to raise the limit: orch login r.test)"},
		"limit of the account": {"shared", answers{"shared": limited}, "shared", runtime.ErrPullLimit,
			"the cluster's login has reached the pull limit of r.test"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			t.Setenv("DOCKER_CONFIG", dir)
			if strings.Contains(c.logins, "own") {
				testkit.Write(t, filepath.Join(dir, "config.json"), `{"auths":{"r.test":{"username":"own","password":"p"}}}`)
			}
			var credentials Credentials
			credentials.UseLogins(func(string) (api.Login, bool) {
				return api.Login{Username: "shared", Password: "p"}, strings.Contains(c.logins, "shared")
			})

			var tried []string
			err := credentials.Try(t.Context(), "r.test/app", func(auth string) error {
				login, _ := registrytypes.DecodeAuthConfig(auth)
				user := cmp.Or(login.Username, "none")
				tried = append(tried, user)
				return c.answers[user]
			})

			if got := strings.Join(tried, " "); got != c.tried {
				t.Errorf("got the attempts %q, want %q", got, c.tried)
			}
			if (err == nil) != (c.words == "") || err != nil && !strings.HasPrefix(err.Error(), c.words) {
				t.Errorf("got the error %v, want %q", err, c.words)
			}
			for _, kind := range []error{runtime.ErrRefused, runtime.ErrPullLimit, cerrdefs.ErrNotFound} {
				if got, want := errors.Is(err, kind), errors.Is(c.kind, kind); got != want {
					t.Errorf("the error matches %q: got %t, want %t", kind, got, want)
				}
			}
		})
	}
}
