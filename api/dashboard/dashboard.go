// Package dashboard shows the whole cluster in a browser.
//
// The dashboard has no state of its own: it shows what an [api.Service] returns, and its script changes things only with requests to
// the HTTP API. All views are at one path and differ in the query, and all links are relative, so that it also works behind a proxy
// that adds a path.
//
// The server makes the HTML. The script asks for it again when something has happened, and every few seconds, and puts what differs
// into the document. Without the script, the same links and tables work. A view has only the buttons and the output of tasks that the
// token of its viewer allows.
package dashboard

import (
	"bytes"
	"context"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

//go:embed *.html *.css *.js
var files embed.FS

// HeaderPart is the header of requests for only the part of the dashboard that changes. The response has no style and no script.
const HeaderPart = "Orch-Part"

var (
	// Style is the style sheet of the dashboard.
	Style  = read("style.css") + colourRules()
	script = read("page.js") + read("change.js") + read("rollback.js") + read("shell.js") + read("logs.js") +
		read("graphs.js") + read("submit.js") + read("edit.js")

	templates = template.Must(template.New("").Funcs(functions).ParseFS(files, "*.html"))
	policy    = "default-src 'none'; connect-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'; " +
		"img-src data:; style-src " + hashOf(Style) + "; script-src " + hashOf(script)
)

func read(name string) string {
	b, err := files.ReadFile(name)
	if err != nil {
		panic(err) // cannot happen: it is embedded
	}
	return string(b)
}

// hashOf returns the hash by which a Content-Security-Policy allows an inline script or style.
func hashOf(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}

// patience is how long the service may take for one view. Some of its data come from other nodes.
const patience = 10 * time.Second

// Page serves the dashboard to browsers. It is safe for concurrent use.
type Page struct {
	// HashKey keys the hashes in views. The script compares them with those of the HTTP API, so both need the same key.
	HashKey string

	service   api.Service
	revision  func(context.Context) string
	parts     parts
	feed      feed
	forecasts forecasts
}

// New returns the dashboard of s. The result of revision must change whenever a job, a task or a node does; views are cached until
// then. If revision is nil, each request renders its view anew.
func New(s api.Service, revision func(context.Context) string) *Page {
	return &Page{service: s, revision: revision, forecasts: forecasts{of: map[api.NodeID]*cachedForecast{}}}
}

// A view is one screen of the dashboard, such as a job or the timeline, with the data for its template.
type view struct {
	Title string
	Tab   string // the entry of the navigation that it belongs to
	Name  string // the name of its template
	Data  any
	Fault *api.Error // if not nil, it is shown in place of Data
	View  api.Cluster
	// Filter is nil unless the view can be limited to a project. Project is the one that the links of the navigation keep.
	Filter  *filter
	Project string
	// MayRead says that the viewer may read the logs of Project.
	MayRead bool
	// MaySubmit says that the viewer may create jobs.
	MaySubmit bool
	// Alerts is how many there are, or 0 if that is not known.
	Alerts int
	// IsGrowing says that the view changes every second, even without an event.
	IsGrowing bool
	// Self is the node that serves the view. The script suggests Others if it stops responding.
	Self   api.Node
	Others []api.Node
}

// maxOthers is how many other nodes a view suggests.
const maxOthers = 5

// A request is the query that asks for a view, with the alerts, of which each view shows those that concern it.
type request struct {
	url.Values
	alerts alertList
}

// views finds the view for a query by the first of these parameters that it has.
var views = []struct {
	key  string
	make func(*Page, context.Context, request) (view, error)
}{
	{"job", (*Page).job}, {"task", (*Page).task}, {"node", (*Page).node}, {"logs", (*Page).logs}, {"events", (*Page).events},
	{"volume", (*Page).volume}, {"volumes", (*Page).volumes}, {"alerts", (*Page).alerts},
	{"spec", (*Page).spec}, {"release", (*Page).release}, {"requests", (*Page).requests}, {"run", (*Page).submit},
	{"edit", (*Page).edit}, {"jobs", (*Page).jobList}, {"nodes", (*Page).nodeList},
}

// Serve answers a request with a view or, if the request has HeaderPart, with the part of it that changes.
func (p *Page) Serve(w http.ResponseWriter, r *http.Request) {
	who := api.CallerOf(r.Context())
	r = r.WithContext(p.withReader(r.Context()))

	if r.URL.Query().Has("save") {
		p.save(w, r)
		return
	}
	key := fmt.Sprintf("%s %q %q %s", who.Role, who.Projects, who.Allow, r.URL.RawQuery) // viewers with other rights see other parts
	made := p.parts.get(key, p.now(r.Context()), func() part { return p.render(r.Context(), r.URL.Query()) })
	if r.Header.Get(HeaderPart) == "" {
		write(w, r, made.status, made.title, template.HTML(made.html)) // it comes from a template
		return
	}
	w.Header().Set("ETag", made.etag)
	if r.Header.Get("If-None-Match") == made.etag {
		w.WriteHeader(http.StatusNotModified)
		return
	}
	send(w, r, made.status, made.html, made.zipped)
}

// now returns the current revision of all jobs, tasks and nodes, or "" if there are no revisions.
func (p *Page) now(ctx context.Context) string {
	if p.revision == nil {
		return ""
	}
	return p.revision(ctx)
}

// render makes the HTML of the view that q asks for, without style and script.
func (p *Page) render(ctx context.Context, q url.Values) part {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), patience) // others may wait for the same part
	defer cancel()
	r := request{q, p.listAlerts(ctx)}
	v, err := p.find(ctx, r)
	if err != nil {
		v = failed(err)
	}
	v.View, err = p.service.Cluster(ctx)
	if err != nil && v.Fault == nil {
		v = failed(err)
	}
	v.Alerts = len(r.alerts.Rows)
	if v.Filter != nil {
		v.Project = v.Filter.Project
	}
	v.MayRead = viewerOf(ctx).mayRead(inProject(v.Project))
	v.MaySubmit = viewerOf(ctx).maySubmit()

	nodes, _ := p.service.Nodes(ctx) // the header does without them
	v.Self = self(nodes)
	for _, n := range nodes {
		isUsable := n.Status == api.NodeReady && !n.Silent && !n.Undialable
		if isUsable && !n.Self && len(v.Others) < maxOthers {
			v.Others = append(v.Others, n)
		}
	}
	return v.part()
}

func (p *Page) find(ctx context.Context, r request) (view, error) {
	for _, v := range views {
		if r.Has(v.key) {
			return v.make(p, ctx, r)
		}
	}
	return p.cluster(ctx, r)
}

// failed is a view that says what went wrong.
func failed(err error) view {
	e := &api.Error{Code: api.Internal, Detail: err.Error()}
	errors.As(err, &e)
	title := "Request failed"
	if strings.HasSuffix(string(e.Code), "_not_found") {
		title = "Not found"
	}
	return view{Title: title, Fault: e}
}

// SignIn answers a request without a token with the dashboard's empty frame. That has nothing of the cluster in it: its script signs in,
// and then asks for the rest.
func SignIn(w http.ResponseWriter, r *http.Request) {
	write(w, r, http.StatusOK, "orch", execute("signin.html", nil))
}

// Refuse answers a browser with an error.
func Refuse(w http.ResponseWriter, r *http.Request, status int, err error) {
	made := failed(err).part()
	write(w, r, status, made.title, template.HTML(made.html)) // it comes from a template
}

// write sends a whole HTML document: body with the style and the script.
func write(w http.ResponseWriter, r *http.Request, status int, title string, body template.HTML) {
	page := execute("page.html", map[string]any{
		"Title": title, "Body": body, "Style": template.CSS(Style), "Script": template.JS(script), // both are ours
	})
	w.Header().Set("Content-Security-Policy", policy)
	w.Header().Set("Referrer-Policy", "no-referrer")
	send(w, r, status, []byte(page), zip([]byte(page)))
}

// send sends HTML, compressed if the client wants that.
func send(w http.ResponseWriter, r *http.Request, status int, html, zipped []byte) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Vary", "Accept, Accept-Encoding, "+HeaderPart)
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		w.Header().Set("Content-Encoding", "gzip")
		html = zipped
	}
	w.Header().Set("Content-Length", fmt.Sprint(len(html)))
	w.WriteHeader(status)
	if r.Method != http.MethodHead {
		_, _ = w.Write(html) // if it fails, the client has gone
	}
}

// execute fills in a template. All are tested, so a fault in one is a fault of the program.
func execute(name string, data any) template.HTML {
	var b bytes.Buffer
	if err := templates.ExecuteTemplate(&b, name, data); err != nil {
		panic(fmt.Errorf("cannot render %s: %w", name, err))
	}
	return template.HTML(b.String()) // it comes from a template
}
