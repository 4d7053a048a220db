package httpproxy

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

const (
	loginTime      = 30 * time.Second // for the whole answer of a login service
	maxLoginAnswer = 1 << 20          // bytes of its body
)

// A Login is a service that is asked before each request, which is known as forward authentication. It gets a GET with the headers of the
// client. A status of 2xx admits the request, and any other answer goes to the client.
type Login struct {
	Job   string
	Runs  bool   // the job should run, so a request waits for its tasks
	Tasks []Task // those that are ready
	URI   string // the path and query that are asked for
	// Headers are passed from its answer to the task, as are those of the well-known services; see isIdentity.
	Headers []string
	Prefix  string // a path of the site that leads to the service without a login, or ""
	SignIn  string // where clients are sent if the service answers 401, or ""
}

// A loginError is an error of asking a login service.
type loginError struct{ error }

func isLoginError(err error) bool { return errors.As(err, new(loginError)) }

// askLogin is admit for a login service.
func (p *Proxy) askLogin(r *http.Request, x *exchange) bool {
	resp, body, err := p.loginAnswer(r, x) //nolint:bodyclose // loginAnswer has closed it
	if err != nil {
		p.fail(x.writer, r, loginError{err})
		return false
	}
	login := x.route.Guards.Login
	if resp.StatusCode/100 == 2 {
		x.cookies = resp.Header["Set-Cookie"] // of a session that the service has renewed
		x.identity = resp.Header
		maps.DeleteFunc(x.identity, func(key string, _ []string) bool { return !isIdentity(key, login.Headers) })
		return true
	}
	x.outcome.Reason = "the login service has not admitted the request"
	h := x.writer.Header()
	if resp.StatusCode == http.StatusUnauthorized && login.SignIn != "" {
		x.cookies = resp.Header["Set-Cookie"]
		h.Set("Location", x.signInURL(r))
		x.reply(r, http.StatusFound, "", "")
		return false
	}
	if resp.StatusCode >= http.StatusInternalServerError {
		x.count(resp.StatusCode)
	}
	deleteHopHeaders(resp.Header)
	maps.Copy(h, resp.Header)
	setHeaders(h, headersForLogin(x.route.Headers))
	x.outcome.Status = resp.StatusCode
	limitBody(x.writer, r)
	x.writer.WriteHeader(resp.StatusCode)
	_, _ = x.writer.Write(body) // the client may have gone
	return false
}

// loginAnswer asks the login service about r. The body of resp is closed.
func (p *Proxy) loginAnswer(r *http.Request, x *exchange) (resp *http.Response, body []byte, err error) {
	question := &exchange{client: x.client, site: x.site, path: x.path, route: x.route, began: time.Now(), toLogin: true}
	defer question.release()
	ctx, cancel := context.WithTimeout(context.WithValue(r.Context(), exchangeKey{}, question), loginTime)
	defer cancel()
	out, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://task"+x.route.Guards.Login.URI, nil)
	if err != nil {
		return nil, nil, err
	}
	out.Host = canonicalHost(r.Host)
	out.Header = r.Header.Clone()
	deleteHopHeaders(out.Header)
	x.route.deleteForged(out.Header)
	x.client.describe(out.Header, out.Host)
	describeRequest(out.Header, r)
	resp, err = dispatcher{p}.RoundTrip(out)
	if err != nil {
		x.lastErr = question.lastErr
		return nil, nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode < http.StatusOK {
		return nil, nil, errors.New("it has switched protocols")
	}
	body, err = io.ReadAll(http.MaxBytesReader(nil, resp.Body, maxLoginAnswer))
	return resp, body, err
}

// describeRequest adds to h what a login service has to know of r, besides its client.
func describeRequest(h http.Header, r *http.Request) {
	h.Set("X-Forwarded-Method", r.Method)
	h.Set("X-Forwarded-Uri", withQuery(rawPath(r.URL), r.URL))
}

// signInURL returns the page at which the client of r signs in, with the way back in the parameter rd.
func (x *exchange) signInURL(r *http.Request) string {
	page := x.route.Guards.Login.SignIn
	back := withQuery(escapeRest(rawPath(r.URL)), r.URL)

	// Without an allowlist, oauth2-proxy accepts only a path. But browsers read a path with two leading slashes as another host.
	if !strings.HasPrefix(page, "/") || strings.HasPrefix(back, "//") {
		back = x.client.scheme() + "://" + canonicalHost(r.Host) + back
	}

	back = url.QueryEscape(back)
	if strings.Contains(page, "?") {
		return page + "&rd=" + back
	}
	return page + "?rd=" + back
}

// headersForLogin returns those response headers of a route that also apply to its login service. Login pages must never be cached because
// the site's content may be.
func headersForLogin(ofRoute http.Header) http.Header {
	h := ofRoute.Clone()
	h.Del("Cache-Control")
	h.Del("Expires")
	return h
}

// deleteHopHeaders deletes the headers about a connection, and about how a body is sent on it.
func deleteHopHeaders(h http.Header) {
	for _, key := range []string{"Connection", "Content-Length", "Expect", "Keep-Alive", "Te", "Trailer", "Transfer-Encoding", "Upgrade"} {
		delete(h, key)
	}
}

// withLoginRoutes returns the routes of a site, and one for each prefix of their login services that is not the path of another. Such a
// route is open to the addresses that one of the routes with that prefix allows.
func withLoginRoutes(routes []Route) []Route {
	all := slices.Clip(routes)
	for _, r := range routes {
		login := r.Guards.Login
		if login == nil || login.Prefix == "" {
			continue
		}
		switch at := slices.IndexFunc(all, func(r Route) bool { return r.Path == login.Prefix }); {
		case at < 0:
			all = append(all, Route{
				Path: login.Prefix, Job: r.Job, Runs: login.Runs, Tasks: login.Tasks, Guards: Guards{Allow: r.Guards.Allow}, isLogin: true,
				Headers: headersForLogin(r.Headers),
			})
		case !all[at].isLogin:
		case all[at].Guards.Allow == nil || r.Guards.Allow == nil:
			all[at].Guards.Allow = nil
		default:
			all[at].Guards.Allow = slices.Concat(all[at].Guards.Allow, r.Guards.Allow)
		}
	}
	return all
}
