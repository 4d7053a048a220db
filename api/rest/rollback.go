package rest

import (
	"context"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// Routes for rollbacks. The rollback logic is shared with orch rollback and is itself an API client. The server runs it through
// Config.RollBack with the caller's permissions, and streams its output.
var (
	rollBackJob = route{
		id: "rollBackJob", method: "POST", path: "/v1/jobs/{name}/rollback",
		rights: rights{read: no, deploy: ownJobs},
		query:  []parameter{dryRunParam, acceptParam},
		in:     jobRollback{}, example: `{"version":"3"}`, optional: true,
		out: api.ExecEntry{}, media: textOrLines, handle: (*Server).rollBackJob,
		fails: []api.Code{api.JobNotFound, api.NotSupported, api.TooMany},
		about: "roll back a job; streams the output of orch rollback, with the exit code in the Orch-Exit-Code trailer",
	}
	rollBackProject = route{
		id: "rollBackProject", method: "POST", path: "/v1/projects/{name}/rollback",
		rights: rights{read: no, deploy: ownProject},
		query:  []parameter{dryRunParam, acceptParam},
		in:     projectRollback{}, example: `{"release":12,"with_image":["db"]}`, optional: true,
		out: api.ExecEntry{}, media: textOrLines, handle: (*Server).rollBackProject,
		fails: []api.Code{api.NotSupported, api.TooMany},
		about: "roll back a project; streams the output of orch rollback -p, with the exit code in the Orch-Exit-Code trailer",
	}
)

// jobRollback is the body of a request to roll back a job.
type jobRollback struct {
	Version string `json:"version,omitempty"` // a version number or ETag; defaults to the last good version before the current one
}

// projectRollback is the body of a request to roll back a project.
type projectRollback struct {
	Release   int      `json:"release,omitempty"`    // defaults to the last good release before the newest
	WithImage []string `json:"with_image,omitempty"` // services whose images are rolled back even though they have stored data
}

// A Rollback is the request that a [Server] passes to Config.RollBack. Either Job or Project is set.
type Rollback struct {
	Job       string
	Version   string // target job version; "" selects the last good version before the current one
	Project   string
	Release   int      // target project release; 0 selects the last good release before the newest
	WithImage []string // services whose images are rolled back even though they have stored data
	DryRun    bool
	// WithoutData lets tasks start without their newest data.
	WithoutData bool
	Key         string // the idempotency key of a job's rollback, or ""

	Dial           DialFunc // connects to the Server with the permissions of the client that requested the rollback
	Stdout, Stderr io.Writer
}

// rollbackPulse is the keep-alive interval of a rollback's JSON lines stream. Proxies close a response that is idle for a minute.
const rollbackPulse = 15 * time.Second

func (s *Server) rollBackJob(w http.ResponseWriter, r *http.Request) error {
	var body jobRollback
	if err := readOptional(w, r, &body); err != nil {
		return err
	}
	if r.Header.Get("If-Match") != "" {
		return api.Errorf(api.NotSupported, "If-Match is not supported for rollbacks")
	}
	job, err := s.cfg.Service.Job(r.Context(), pathName(r))
	if err != nil {
		return err
	}
	return s.rollBack(w, r, Rollback{Job: job.Name, Version: body.Version, Key: r.Header.Get(headerKey)})
}

func (s *Server) rollBackProject(w http.ResponseWriter, r *http.Request) error {
	var body projectRollback
	if err := readOptional(w, r, &body); err != nil {
		return err
	}
	if !api.ValidProjectName(pathName(r)) {
		return api.Errorf(api.Invalid, "%.80q is not a valid project name", pathName(r))
	}
	return s.rollBack(w, r, Rollback{Project: pathName(r), Release: body.Release, WithImage: body.WithImage})
}

// rollBack runs call and responds like [Server.exec]. The rollback continues if the client disconnects, so that the project is not left
// between two releases.
func (s *Server) rollBack(w http.ResponseWriter, r *http.Request, call Rollback) (err error) {
	if s.cfg.RollBack == nil {
		return api.Errorf(api.NotSupported,
			"this server does not support rollbacks through the API").WithHint("use the command line instead: orch rollback")
	}
	call.DryRun, err = boolParameter(r.URL.Query(), "dry_run")
	if err != nil {
		return err
	}
	call.WithoutData = api.Risks(r.URL.Query().Get(acceptParam.name)).Has(api.WarnOtherData)

	out := &execWriter{w: w, rc: http.NewResponseController(w), json: acceptsLines(r)}
	ctx, done, err := s.beginStream(r.WithContext(context.WithoutCancel(r.Context())), out.rc)
	if err != nil {
		return err
	}
	defer done()
	inside := s.serveInside(callerIn(r))
	defer inside.close()
	call.Dial = inside.dial
	call.Stdout = unfailing{execStream{out, "stdout"}}
	call.Stderr = unfailing{execStream{out, "stderr"}}

	running, ended := context.WithCancel(ctx)
	var pulsing sync.WaitGroup
	pulsing.Go(func() { pulse(running, call.Stdout) })
	code := s.cfg.RollBack(ctx, call)
	ended()
	pulsing.Wait()
	err = out.end(api.ExecEnd{ExitCode: code}, nil)

	// The rollback of a project holds the lock itself.
	warnings := slices.DeleteFunc(inside.collected(), func(warning api.Warning) bool {
		return call.Project != "" && !call.DryRun && warning.Code == api.WarnProjectLocked
	})
	addWarnings(w, http.TrailerPrefix+headerWarning, warnings)
	return err
}

// pulse makes an empty write to w every rollbackPulse until ctx is done.
func pulse(ctx context.Context, w io.Writer) {
	tick := time.NewTicker(rollbackPulse)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			_, _ = w.Write(nil) // retried on the next tick
		}
	}
}

// unfailing is a writer that discards output if the client has disconnected or stopped reading.
type unfailing struct{ execStream }

func (u unfailing) Write(b []byte) (int, error) {
	_ = u.rc.SetWriteDeadline(time.Now().Add(writeTimeout)) // test recorders do not support deadlines
	_, _ = u.execStream.Write(b)
	return len(b), nil
}
