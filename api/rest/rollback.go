package rest

import (
	"context"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// Routes that go back to an earlier version. The rules of a rollback are in a library that orch rollback uses too, and that is a client
// of the API. The server calls it through Config.RollBack, with the rights of the caller, and passes on its output.
var (
	rollBackJob = route{
		id: "rollBackJob", method: "POST", path: "/v1/jobs/{name}/rollback",
		rights: rights{read: no, deploy: ownJobs},
		query:  []parameter{dryRunParam},
		in:     jobRollback{}, example: `{"version":"3"}`, optional: true,
		out: api.ExecEntry{}, media: textOrLines, handle: (*Server).rollBackJob,
		fails: []api.Code{api.JobNotFound, api.NotSupported, api.TooMany},
		about: "run orch rollback for a job; the response is its output, and the trailer Orch-Exit-Code its exit code",
	}
	rollBackProject = route{
		id: "rollBackProject", method: "POST", path: "/v1/projects/{name}/rollback",
		rights: rights{read: no, deploy: ownProject},
		query:  []parameter{dryRunParam},
		in:     projectRollback{}, example: `{"release":12,"with_image":["db"]}`, optional: true,
		out: api.ExecEntry{}, media: textOrLines, handle: (*Server).rollBackProject,
		fails: []api.Code{api.NotSupported, api.TooMany},
		about: "run orch rollback -p for a project; the response is its output, and the trailer Orch-Exit-Code its exit code",
	}
)

// jobRollback is the body of a request to roll back a job.
type jobRollback struct {
	Version string `json:"version,omitempty"` // a number or an ETag; without it, the last good version before the current one
}

// projectRollback is the body of a request to roll back a project.
type projectRollback struct {
	Release   int      `json:"release,omitempty"`    // without it, the last good release before the newest
	WithImage []string `json:"with_image,omitempty"` // the services whose images go back although they have data
}

// A Rollback is a request that a Server passes to Config.RollBack. It has either a Job or a Project.
type Rollback struct {
	Job       string
	Version   string // of the job; "" is the last good one before the current
	Project   string
	Release   int      // of the project; 0 is the last good one before the newest
	WithImage []string // services of the project
	DryRun    bool

	Dial           DialFunc // connects to the Server, which answers as it would the client that asks for the rollback
	Stdout, Stderr io.Writer
}

// rollbackPulse is how often the JSON lines of a rollback get one without data. Proxies end a response that is silent for a minute.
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
	return s.rollBack(w, r, Rollback{Job: job.Name, Version: body.Version})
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

// rollBack runs call, and answers as [Server.exec] does. The rollback outlasts the connection, since a closed laptop is no reason to
// leave a project between two releases.
func (s *Server) rollBack(w http.ResponseWriter, r *http.Request, call Rollback) (err error) {
	if s.cfg.RollBack == nil {
		return api.Errorf(api.NotSupported,
			"this server does not support rollbacks through the API").WithHint("use the command line instead: orch rollback")
	}
	call.DryRun, err = boolParameter(r.URL.Query(), "dry_run")
	if err != nil {
		return err
	}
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
	return out.end(api.ExecEnd{ExitCode: code}, nil)
}

// pulse makes an empty write to w at each rollbackPulse, until ctx ends.
func pulse(ctx context.Context, w io.Writer) {
	tick := time.NewTicker(rollbackPulse)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			_, _ = w.Write(nil) // the next one tries again
		}
	}
}

// unfailing is output that is dropped once its client has gone, or does not read.
type unfailing struct{ execStream }

func (u unfailing) Write(b []byte) (int, error) {
	_ = u.rc.SetWriteDeadline(time.Now().Add(writeTimeout)) // a recorder in tests has none
	_, _ = u.execStream.Write(b)
	return len(b), nil
}
