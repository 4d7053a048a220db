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
	"github.com/exitae337/orchestergo/api/sanitize"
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
	command    string // the program; logged only if it is forbidden, since the task's node logs the others
	status     int    // replaces the status 101 of a WebSocket whose command is forbidden
}

type auditKey struct{}

func auditOf(r *http.Request) *auditRecord { return r.Context().Value(auditKey{}).(*auditRecord) }

// auditBody adds a decoded body to the audit record of r. A body can contain secrets, so only its name or program is logged.
func auditBody(r *http.Request, body any) {
	record := auditOf(r)
	switch body := body.(type) {
	case *api.Job:
		record.name = body.Name
	case *api.VolumeCreation:
		record.name = body.Name
	case *api.TokenRequest:
		record.name = body.Name
	case *api.Exec:
		record.command = sanitize.Program(body.Command)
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
	return !isDryRun(r) && !a.isHarmless && !isPaste(r) && route != planJob.path && route != countImageLayers.path
}

func isDryRun(r *http.Request) bool {
	isDry, _ := boolParameter(r.URL.Query(), dryRunParam.name) // routes without dry runs reject the parameter
	return isDry
}

// pastedSecret matches a token or a webhook's URL that was given in place of a name, in the path of a request.
var pastedSecret = regexp.MustCompile(`(orch-(api|join|session)-\d|orch-code-|https?:).*`)

// logRequest logs a finished request: a write at info level, an invalid token at a limited rate, and anything else at debug level.
// That includes a valid token's forbidden reads, which every deploy makes.
func (s *Server) logRequest(w *response, r *http.Request, record *auditRecord, took time.Duration) {
	isWrite := record.isWrite(r, w.route)
	status := cmp.Or(record.status, w.status)
	entry := s.cfg.Log.WithFields(record.fields(r, status, isWrite)).WithField("took", took)

	limit := &s.refusedReads
	if isWrite {
		limit = &s.refusedWrites
	}
	hasRole, isForbidden := record.who.Role != "", status == http.StatusForbidden
	switch {
	case hasRole && isForbidden && (isWrite || w.route == forwardPort.path):
		entry.Info("request refused")
	case hasRole && isWrite:
		entry.Info("request answered")
	case hasRole, !record.isRefused && !isForbidden:
		entry.Debug("request answered")
	case limit.Allow():
		entry.WithField("omitted", limit.omitted.Swap(0)).Info("request refused")
	default:
		limit.omitted.Add(1)
		entry.Debug("request refused")
	}
}

// fields describes a finished request for the log.
func (a *auditRecord) fields(r *http.Request, status int, isWrite bool) logrus.Fields {
	fields := logrus.Fields{"method": fmt.Sprintf("%.20s", r.Method), "from": clientAddress(r), "status": status}
	switch {
	case a.who.known:
		fields["token"] = cmp.Or(a.who.Name, "(admin)")
	case a.isRefused && bearer(r) != "":
		fields["token"] = "(invalid)"
	default:
		fields["token"] = "(none)"
	}

	// Only the input of an accepted request has been validated. Other input could contain anything.
	target := r.URL.Path
	if status >= http.StatusBadRequest {
		target = pastedSecret.ReplaceAllString(target, api.Hidden)
	} else if isWrite {
		target = strings.TrimSuffix(target+"?"+r.URL.Query().Encode(), "?")
		if a.name != "" {
			fields["name"] = a.name
		}
	}
	fields["path"] = fmt.Sprintf("%.400s", target)

	if isDryRun(r) {
		fields["dry_run"] = true
	}
	if a.command != "" && status == http.StatusForbidden {
		fields["command"] = a.command
	}
	return fields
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
