package httpproxy

import (
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/urlpath"
	"github.com/exitae337/orchestergo/peer/core/index"
)

// A Table says which sites have changed, and which tasks are ready for them.
type Table struct {
	Sites   []Site         // new or changed; other sites stay as they are
	Removed []string       // the names of the sites that are gone
	Trusted []netip.Prefix // the proxies whose headers about their clients are believed
	// Gone reports whether a node does not answer. Requests that wait for its tasks end, and are repeated if they can be.
	Gone func(api.NodeID) bool
	// Silent reports whether a node may be gone. If its task is not ready, only the requests that can be repeated end. It may be nil.
	Silent func(api.NodeID) bool
	// Links has a number for the way to each node. When that changes, the pooled connections to its tasks get no more requests.
	Links map[api.NodeID]int
}

// A Site is one name, which may begin with "*." for any one label.
type Site struct {
	Name   string
	Plain  bool // it has no TLS
	Routes []Route
}

// A Route leads a path, and all below it, to the tasks of a job.
type Route struct {
	Path     string // without a slash at the end
	Job      string
	Runs     bool   // the job should run, so a request waits for its tasks
	H2C      bool   // the tasks speak HTTP/2 without TLS
	Redirect string // the name to which clients are sent instead, or ""
	Tasks    []Task // those that are ready
	// Trial names the version that the job's canaries run, or is "". Their requests are counted anew when it changes.
	Trial    string
	Canaries []Task          // those of Tasks that run that version
	Versions map[Task]string // the template hash of each of Tasks
	Current  string          // the template hash of the job

	Guards       Guards
	RedirectPath string      // replaces Path in the URL to which clients are sent, or is ""
	To           *url.URL    // a server outside the cluster that takes the place of Tasks, or nil; its path comes before that of a request
	TLS          bool        // the tasks, or that server, speak TLS with a certificate that is not verified
	Strip        bool        // tasks get the path without Path
	Sticky       bool        // a cookie keeps each client with its task
	Headers      http.Header // replace those of each answer; an empty value deletes one

	isLogin bool // Path is a Login.Prefix, and Tasks are those of that service
}

func (r *Route) redirects() bool { return r.Redirect != "" || r.RedirectPath != "" }

// routing has all sites in the form that requests need. It is immutable.
type routing struct {
	sites    index.Map[*site]
	trusted  []netip.Prefix
	outdated chan struct{} // closed when the next one is there
}

type site struct {
	name   string
	plain  bool
	routes []*route // the longest path first
}

type route struct {
	Route
	distrust
	loose    string // Path, see loosePath
	terms    string // a request that waits can change only to a route with the same
	cookie   string // the name of that for Sticky
	login    *route // to the tasks of Guards.Login, or nil
	backends []*backend
	counter  *counter
	trial    *trial // nil if the job has no canaries
	canaries []*backend
	versions map[*backend]*versionLog

	leaving    []leavingTask
	rejected   string // the version of the last canaries if they were rolled back, or ""
	isUpdating bool   // these and the ready tasks run several versions, and none is a canary
}

// hostName returns the name in the header Host, or in a handshake, as DNS compares it.
func hostName(host string) string {
	name, _, _ := strings.Cut(host, ":")
	return strings.TrimSuffix(strings.ToLower(name), ".")
}

// site returns the site for the header Host or the name in a handshake, or nil.
func (t *routing) site(host string) *site {
	name := hostName(host)
	if s := t.sites.Get(name); s != nil {
		return s
	}
	if _, rest, ok := strings.Cut(name, "."); ok && api.ValidDomainName(name) {
		return t.sites.Get("*." + rest)
	}
	return nil
}

// route returns the route of a path, or nil. The site may be nil.
func (s *site) route(path string) *route {
	if s == nil {
		return nil
	}
	for _, r := range s.routes {
		if urlpath.IsBelow(path, r.Path) {
			return r
		}
	}
	return nil
}
