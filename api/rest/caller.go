package rest

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"net/http"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// checkEvery is how often the server checks whether the token of an open stream still works.
const checkEvery = time.Second

// A caller is who sent a request. Its role is "" if the request has no token that works, and the server needs one.
type caller struct {
	api.Token
	known bool   // the request has a token, a session or a sign-in code that works
	value string // the token's value, if it is one of Config.Tokens
	// until is when the caller's session ends: the one that came with the request, or the one that made its sign-in code. It is zero
	// without a session.
	until time.Time
}

// limit returns t, or the end of the caller's session if that is earlier.
func (c caller) limit(t time.Time) time.Time {
	if !c.until.IsZero() && c.until.Before(t) {
		return c.until
	}
	return t
}

var admin = api.Token{Role: api.AdminRole}

// callerOf returns who sent r. A server without a token takes every client for an admin, but one that has a token with a
// role gets no more than that, and nothing once the token is removed.
func (s *Server) callerOf(r *http.Request) caller {
	if who, ok := r.Context().Value(insideKey{}).(caller); ok {
		return s.ifValid(who)
	}
	if text, ok := socketCode(r); ok {
		return s.ifValid(s.codes.takeFor(text, r.Header.Get("Origin"), time.Now()))
	}
	value := bearer(r)
	if s.cfg.Token != "" && sameToken(value, s.cfg.Token) {
		return caller{Token: admin, known: true}
	}
	inner, until, ok := openSession(s.cfg.SessionKey, value, time.Now())
	if ok {
		value = inner
		if value == "" {
			return caller{Token: admin, known: true, until: until}
		}
	}
	if s.cfg.Tokens != nil && strings.HasPrefix(value, api.TokenPrefix) {
		if t, ok := s.cfg.Tokens(value); ok {
			return caller{t, true, value, until}
		}
		return caller{}
	}
	if r.Method == http.MethodPost && r.URL.Path == createSession.path {
		if of, ok := s.codes.take(value, time.Now()); ok {
			return of.caller
		}
	}
	if s.cfg.Token == "" || s.cfg.TrustSockets && overUnix(r) {
		return caller{Token: admin}
	}
	return caller{}
}

// ifValid returns who, an earlier caller, or the zero caller if the token or the session of who does not work any more.
func (s *Server) ifValid(who caller) caller {
	if s.stillValid(who, time.Now()) != nil {
		return caller{}
	}
	return who
}

// sameToken compares hashes in constant time, so that the time tells nothing about the token.
func sameToken(a, b string) bool {
	got := sha256.Sum256([]byte(a))
	want := sha256.Sum256([]byte(b))
	return subtle.ConstantTimeCompare(got[:], want[:]) == 1
}

type callerKey struct{}

// callerIn returns who sent r, a request that has got past [Server.authenticate].
func callerIn(r *http.Request) caller {
	who, _ := r.Context().Value(callerKey{}).(caller)
	return who
}

// whileValid returns a context for the service calls of a request from who. It is cancelled soon after the token of who is removed or
// expires, or the session ends. The caller must call end.
func (s *Server) whileValid(r *http.Request, who caller) (valid context.Context, end context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(context.WithValue(api.WithCaller(r.Context(), who.Token), callerKey{}, who))
	end = func() { cancel(nil) }
	if who.value == "" && who.until.IsZero() {
		return ctx, end
	}
	go func() {
		tick := time.NewTicker(checkEvery)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case now := <-tick.C:
				if err := s.stillValid(who, now); err != nil {
					cancel(err)
				}
			}
		}
	}()
	return ctx, end
}

// stillValid returns an Unauthorized error if the session or the token of who does not work any more.
func (s *Server) stillValid(who caller, now time.Time) error {
	if !who.until.IsZero() && !now.Before(who.until) {
		return api.Errorf(api.Unauthorized, "the session has expired").WithHint("to sign in again, run: orch ui")
	}
	if who.value == "" {
		return nil
	}
	if _, ok := s.cfg.Tokens(who.value); !ok {
		return api.Errorf(api.Unauthorized, "token %s was removed, or has expired", who.Name)
	}
	return nil
}
