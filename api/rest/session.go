package rest

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// Routes for browser sign-in.
var (
	createCode = jsonRoute((*Server).signInCode, route{
		id: "createSessionCode", method: "POST", path: "/v1/session/code",
		rights: allRoles, // the browser inherits the caller's permissions
		about:  "create a one-time sign-in code for a browser: open /#CODE",
	})
	createSession = jsonRoute((*Server).signIn, route{
		id: "createSession", method: "POST", path: "/v1/session",
		rights: allRoles, // the browser inherits the caller's permissions
		fails:  []api.Code{api.NotSupported},
		about: "create a session that is valid on every node for a day, or until the calling session expires; accepts a " +
			"code instead of a token",
	})
)

// This file implements dashboard sign-in. A browser never stores a cluster token. Instead, an API client requests a sign-in code, and the
// browser exchanges the code for a session, which it sends in the Authorization header. Cookies are not used because browsers send them to
// every port of a host, including ports published by containers.
const (
	codePrefix    = "orch-code-"
	sessionPrefix = "orch-session-1-"

	codeAge    = 10 * time.Minute
	sessionAge = 24 * time.Hour
	maxCodes   = 1000
)

// codes holds the unused sign-in codes. Each code can be used once.
type codes struct {
	mu  sync.Mutex
	all map[[sha256.Size]byte]code // by the hash of the code
}

// A code is a sign-in code, which gives a browser the permissions of the client that requested it. The browser uses it to create a session
// or to open one WebSocket, for which it cannot set the Authorization header.
type code struct {
	caller
	origin  string // origin of the requesting web page; "" for other clients
	expires time.Time
}

// add creates a sign-in code with a caller's permissions. When maxCodes is reached, it discards all earlier codes.
func (c *codes) add(of caller, origin string, now time.Time) api.Session {
	made := api.Session{Token: codePrefix + rand.Text(), ExpiresAt: of.limit(now.Add(codeAge)).UTC().Truncate(time.Second)}
	of.known = true
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.all == nil || len(c.all) >= maxCodes {
		c.all = map[[sha256.Size]byte]code{}
	}
	c.all[sha256.Sum256([]byte(made.Token))] = code{of, origin, made.ExpiresAt}
	return made
}

// take consumes and returns a sign-in code. If the code is unknown or has expired, ok is false.
func (c *codes) take(text string, now time.Time) (found code, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	hash := sha256.Sum256([]byte(text))
	found, ok = c.all[hash]
	delete(c.all, hash)
	return found, ok && now.Before(found.expires)
}

// takeFor consumes a sign-in code and returns the caller that requested it. It returns the zero caller unless the code was requested by a
// web page with the given origin.
func (c *codes) takeFor(text, origin string, now time.Time) caller {
	found, ok := c.take(text, now)
	if !ok || origin == "" || origin != found.origin {
		return caller{}
	}
	return found.caller
}

// socketCode extracts the sign-in code from the subprotocols of an exec WebSocket request.
func socketCode(r *http.Request) (text string, ok bool) {
	forCommand, _ := path.Match(strings.Replace(pathExec, "{id}", "*", 1), r.URL.EscapedPath()) // the pattern is valid
	if !forCommand || r.Method != http.MethodGet {
		return "", false
	}
	for protocol := range strings.SplitSeq(r.Header.Get("Sec-WebSocket-Protocol"), ",") {
		if text := strings.TrimSpace(protocol); strings.HasPrefix(text, codePrefix) {
			return text, true
		}
	}
	return "", false
}

// newSession returns a session that expires at until. The session contains the API token in value, encrypted with key, and has the token's
// permissions while the token is valid. An empty value creates an admin session.
func newSession(key, value string, until time.Time) api.Session {
	seconds := strconv.FormatInt(until.Unix(), 36)
	sealed := sessionBox(key).Seal(nil, nil, []byte(value), []byte(seconds))
	return api.Session{Token: sessionPrefix + seconds + "-" + base64.RawURLEncoding.EncodeToString(sealed),
		ExpiresAt: time.Unix(until.Unix(), 0).UTC()}
}

// openSession decrypts a session and returns its API token and expiry time. If the session is invalid or has expired, ok is false.
func openSession(key, token string, now time.Time) (value string, end time.Time, ok bool) {
	text, ok := strings.CutPrefix(token, sessionPrefix)
	if !ok || key == "" {
		return "", end, false
	}
	seconds, rest, _ := strings.Cut(text, "-")
	until, err := strconv.ParseInt(seconds, 36, 64)
	if err != nil || now.Unix() >= until {
		return "", end, false
	}
	sealed, err := base64.RawURLEncoding.DecodeString(rest)
	if err != nil {
		return "", end, false
	}
	opened, err := sessionBox(key).Open(nil, nil, sealed, []byte(seconds))
	if err != nil {
		return "", end, false
	}
	return string(opened), time.Unix(until, 0), true
}

func sessionBox(key string) cipher.AEAD {
	hash := sha256.Sum256([]byte("orch session\n" + key))
	block, err := aes.NewCipher(hash[:])
	if err == nil {
		var box cipher.AEAD
		box, err = cipher.NewGCMWithRandomNonce(block)
		if err == nil {
			return box
		}
	}
	panic(err) // unreachable: the key length is always valid
}

// bearer returns the token in the Authorization header, or "".
func bearer(r *http.Request) string {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimSpace(token)
}

// signIn creates a session with the caller's permissions. The session cannot outlive the caller's current session. This is the only route
// that accepts a sign-in code in the Authorization header.
func (s *Server) signIn(w http.ResponseWriter, r *http.Request) (api.Session, error) {
	if err := readNoBody(w, r); err != nil {
		return api.Session{}, err
	}
	if s.cfg.SessionKey == "" {
		return api.Session{}, api.Errorf(api.NotSupported, "this node does not support sessions")
	}
	who := callerIn(r)
	return newSession(s.cfg.SessionKey, who.value, who.limit(time.Now().Add(sessionAge))), nil
}

// signInCode creates a sign-in code for a browser.
func (s *Server) signInCode(w http.ResponseWriter, r *http.Request) (api.Session, error) {
	if err := readNoBody(w, r); err != nil {
		return api.Session{}, err
	}
	return s.codes.add(callerIn(r), r.Header.Get("Origin"), time.Now()), nil
}

// SignInCode returns a one-time sign-in code. To sign in, a browser opens this node's dashboard with the code as the URL fragment.
func (c *Client) SignInCode(ctx context.Context) (api.Session, error) {
	return createCode.call(ctx, c, request{})
}

// SignIn creates a session that is valid on every node. It expires after a day, or with the client's own session if that is sooner.
func (c *Client) SignIn(ctx context.Context) (api.Session, error) {
	return createSession.call(ctx, c, request{})
}
