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

// Routes by which browsers sign in.
var (
	createCode = jsonRoute((*Server).signInCode, route{
		id: "createSessionCode", method: "POST", path: "/v1/session/code",
		rights: allRoles, // a browser that gets one may do what the caller may
		about:  "create a one-time sign-in code for a browser: open /#CODE",
	})
	createSession = jsonRoute((*Server).signIn, route{
		id: "createSession", method: "POST", path: "/v1/session",
		rights: allRoles, // a browser that gets one may do what the caller may
		fails:  []api.Code{api.NotSupported},
		about: "create a session that is valid on every node for a day, or until the calling session expires; accepts a " +
			"code instead of a token",
	})
)

// This file signs browsers in to the dashboard. A browser keeps no token of the cluster. Instead, somebody who can use the API gets a
// sign-in code for it. The browser exchanges the code for a session, and sends that in the header Authorization. There is no cookie,
// since browsers send those to every port of a machine, so also to containers.
const (
	codePrefix    = "orch-code-"
	sessionPrefix = "orch-session-1-"

	codeAge    = 10 * time.Minute
	sessionAge = 24 * time.Hour
	maxCodes   = 1000
)

// codes are the sign-in codes that nobody has used yet. Each works once.
type codes struct {
	mu  sync.Mutex
	all map[[sha256.Size]byte]code // by the hash of the code
}

// A code is a sign-in code. It gives a browser the rights of the client that asked for it: for a session, or for one WebSocket, whose
// request cannot have the header Authorization.
type code struct {
	caller
	origin  string // of the web page that asked for it; "" if a program did
	expires time.Time
}

// add makes a sign-in code with the rights of a caller. If there are too many, it forgets all earlier ones.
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

// take uses up a sign-in code, and returns it. If the code is unknown or has expired, ok is false.
func (c *codes) take(text string, now time.Time) (found code, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	hash := sha256.Sum256([]byte(text))
	found, ok = c.all[hash]
	delete(c.all, hash)
	return found, ok && now.Before(found.expires)
}

// takeFor uses up a sign-in code, and returns the caller who asked for it. That is the zero caller unless a web page of this origin did.
func (c *codes) takeFor(text, origin string, now time.Time) caller {
	found, ok := c.take(text, now)
	if !ok || origin == "" || origin != found.origin {
		return caller{}
	}
	return found.caller
}

// socketCode returns the sign-in code among the subprotocols of a request for the WebSocket of a command.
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

// newSession returns a session token that ends at until. It has the API token value encrypted with key, and so can do what that token
// can, for as long as that works. If value is "", the session is an admin's.
func newSession(key, value string, until time.Time) api.Session {
	seconds := strconv.FormatInt(until.Unix(), 36)
	sealed := sessionBox(key).Seal(nil, nil, []byte(value), []byte(seconds))
	return api.Session{Token: sessionPrefix + seconds + "-" + base64.RawURLEncoding.EncodeToString(sealed),
		ExpiresAt: time.Unix(until.Unix(), 0).UTC()}
}

// openSession returns the value that newSession has sealed with key, and when the session ends, if it has not ended.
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
	panic(err) // only for a key of another length
}

// bearer returns the token in the header Authorization, or "".
func bearer(r *http.Request) string {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimSpace(token)
}

// signIn makes a session, which can do what the caller can, and ends no later than the caller's own. It is the only request that
// accepts a sign-in code in the header Authorization.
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

// signInCode makes a code for a browser.
func (s *Server) signInCode(w http.ResponseWriter, r *http.Request) (api.Session, error) {
	if err := readNoBody(w, r); err != nil {
		return api.Session{}, err
	}
	return s.codes.add(callerIn(r), r.Header.Get("Origin"), time.Now()), nil
}

// SignInCode returns a code that works once. A browser that opens the dashboard of this node with the code behind "#" gets a session
// for it.
func (c *Client) SignInCode(ctx context.Context) (api.Session, error) {
	return createCode.call(ctx, c, request{})
}

// SignIn returns a session, which is good on every node, for a day or until the session of this client ends.
func (c *Client) SignIn(ctx context.Context) (api.Session, error) {
	return createSession.call(ctx, c, request{})
}
