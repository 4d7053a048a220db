package rest

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"
	"golang.org/x/time/rate"

	"github.com/exitae337/orchestergo/api"
)

// Anybody can cause a refusal, so a node logs only refusalBurst of them at once, and then one per refusalEvery.
const (
	refusalBurst = 10
	refusalEvery = time.Minute
)

// A refusalLimit limits the log lines about one kind of refused request.
type refusalLimit struct {
	*rate.Limiter
	omitted atomic.Int64 // refusals since the last logged one
}

// An auditRecord collects what the log line of a request needs while the request is served.
type auditRecord struct {
	who        caller
	isRefused  bool   // authentication failed
	isHarmless bool   // the body asks for a dry run or is a heartbeat
	name       string // the object that the body names
}

type auditKey struct{}

// auditBody adds a decoded body to the audit record of r. A body can contain secrets, so only its name is logged.
func auditBody(r *http.Request, body any) {
	record := r.Context().Value(auditKey{}).(*auditRecord)
	switch body := body.(type) {
	case *api.Job:
		record.name = body.Name
	case *api.VolumeCreation:
		record.name = body.Name
	case *api.TokenRequest:
		record.name = body.Name
	case *api.LockRequest:
		record.isHarmless = body.Action == api.LockRenew
	case *api.PathRequest:
		record.isHarmless = !body.Create
	case *api.Moving:
		record.isHarmless = body.DryRun
	case *sentValue:
		record.isHarmless = body.DryRun
	}
}

// isWrite reports whether r asks for a change or runs a command. A new route counts as a write unless its method is GET.
func (a *auditRecord) isWrite(r *http.Request, route string) bool {
	if isRead(r.Method) {
		return route == pathExec && r.Method == http.MethodGet
	}
	isDry, _ := boolParameter(r.URL.Query(), dryRunParam.name) // routes without dry runs reject the parameter
	return !isDry && !a.isHarmless && route != planJob.path && route != countImageLayers.path
}

// pastedSecret matches a token or a webhook's URL that was given in place of a name, in the path of a request.
var pastedSecret = regexp.MustCompile(`(orch-(api|join|session)-\d|orch-code-|https?:).*`)

// logRequest logs a finished request: a write at info level, a refusal at a limited rate, and anything else at debug level.
func (s *Server) logRequest(w *response, r *http.Request, record *auditRecord, took time.Duration) {
	isWrite := record.isWrite(r, w.route)
	fields := logrus.Fields{"method": fmt.Sprintf("%.20s", r.Method), "from": clientAddress(r), "status": w.status, "took": took}
	switch {
	case record.who.known:
		fields["token"] = cmp.Or(record.who.Name, "(admin)")
	case record.isRefused && bearer(r) != "":
		fields["token"] = "(invalid)"
	default:
		fields["token"] = "(none)"
	}

	// Only the input of an accepted request has been validated. Other input could contain anything.
	target := r.URL.Path
	if w.status >= http.StatusBadRequest {
		target = pastedSecret.ReplaceAllString(target, api.Hidden)
	} else if isWrite {
		target = strings.TrimSuffix(target+"?"+r.URL.Query().Encode(), "?")
		if record.name != "" {
			fields["name"] = record.name
		}
	}
	fields["path"] = fmt.Sprintf("%.400s", target)
	entry := s.cfg.Log.WithFields(fields)

	limit := &s.refusedReads
	if isWrite {
		limit = &s.refusedWrites
	}
	switch {
	case isWrite && !record.isRefused && record.who.Role != "":
		entry.Info("request answered")
	case !record.isRefused && w.status != http.StatusForbidden:
		entry.Debug("request answered")
	case limit.Allow():
		entry.WithField("omitted", limit.omitted.Swap(0)).Info("request refused")
	default:
		limit.omitted.Add(1)
		entry.Debug("request refused")
	}
}

// clientAddress returns where r comes from. The requests that a rollback makes count as those of the client that asked for it.
func clientAddress(r *http.Request) string {
	if who, ok := r.Context().Value(insideKey{}).(caller); ok {
		return who.address
	}
	if overUnix(r) {
		return "unix-socket"
	}
	return r.RemoteAddr
}
