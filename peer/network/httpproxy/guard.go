package httpproxy

import (
	"errors"
	"fmt"
	"net/http"
	"net/netip"

	"github.com/exitae337/orchestergo/peer/network/htpasswd"
)

// Guards say who may use a route. A request has to pass all that are not nil, in this order.
type Guards struct {
	Missing bool           // the job with the guards is not stored, so nobody gets in
	Private bool           // the route has no other guard, and a private name; see private.go
	Allow   []netip.Prefix // the networks of the clients
	Basic   *BasicAuth
	Login   *Login
}

// BasicAuth asks clients for a user and a password.
type BasicAuth struct {
	Users *htpasswd.File
	Err   error // why there are no Users, so that nobody gets in
}

// exist reports whether the route has an access rule. Private is none, so its clients are not distrusted.
func (g Guards) exist() bool { return g.Missing || g.Allow != nil || g.Basic != nil || g.Login != nil }

// fingerprint returns a text that is the same for guards that admit the same requests.
func (g Guards) fingerprint() (text string) {
	if g.Missing {
		return "missing"
	}
	if g.Private {
		return "private"
	}
	if g.Allow != nil {
		text = fmt.Sprint(g.Allow)
	}
	if g.Basic != nil {
		text += fmt.Sprintf(" %p", g.Basic.Users)
	}
	if g.Login != nil {
		text += fmt.Sprintf(" %s %s %q", g.Login.Job, g.Login.URI, g.Login.Headers)
	}
	return text
}

// admit reports whether r passes the guards of its route. If not, it has answered r.
func (p *Proxy) admit(r *http.Request, x *exchange) bool {
	g := x.route.Guards
	if g.Missing {
		x.refuse(r, http.StatusForbidden, "the service that protects this path is not deployed")
		return false
	}
	if g.Private && !p.private.has(x.client) {
		x.refuse(r, http.StatusForbidden, notPrivate)
		return false
	}
	if g.Allow != nil && (x.client.hidden || !isIn(g.Allow, x.client.address)) {
		x.refuse(r, http.StatusForbidden, "the address of the client is not allowed")
		return false
	}
	if g.Basic != nil && !p.checkPassword(r, x) {
		return false
	}
	return g.Login == nil || p.askLogin(r, x)
}

// checkPassword is admit for basic authentication.
func (p *Proxy) checkPassword(r *http.Request, x *exchange) bool {
	basic := x.route.Guards.Basic
	if basic.Users == nil {
		x.outcome.Err = basic.Err
		x.refuse(r, http.StatusServiceUnavailable, "passwords cannot be checked")
		return false
	}
	user, password, ok := r.BasicAuth()
	if !ok {
		x.askForPassword(r, "a password is needed")
		return false
	}
	err := p.passwords.Check(r.Context(), basic.Users, userOf(x.client.address), user, password)
	switch {
	case errors.Is(err, htpasswd.ErrWrong):
		x.outcome.BadPassword = true
		x.askForPassword(r, err.Error())
	case err != nil:
		x.refuse(r, http.StatusTooManyRequests, err.Error())
	}
	return err == nil
}

func (x *exchange) askForPassword(r *http.Request, why string) {
	realm := x.site.name + escapePath(x.route.Path)
	x.writer.Header().Set("WWW-Authenticate", `Basic realm="`+realm+`", charset="UTF-8"`)
	x.refuse(r, http.StatusUnauthorized, why)
}
