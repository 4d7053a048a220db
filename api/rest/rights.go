package rest

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/consistency"
)

// A rule returns an error if the token does not permit the request.
type rule func(s *Server, r *http.Request, who api.Token) error

// rights holds a route's rules for the read and deploy roles. Admins can use every route. A route without rights is admin-only, and fails a
// test.
//
// These rules depend only on the request and the job that it names. Checks that depend on other cluster state, or on a task's effective
// configuration, are in package peer/core/rights. Package redact decides what a token sees of a response.
type rights struct{ read, deploy rule }

// The rights that most routes have.
var (
	allRoles   = rights{read: yes, deploy: yes}
	adminsOnly = rights{read: no, deploy: no}
)

// permit returns a Forbidden error unless the rights of rt allow the request.
func (s *Server) permit(rt route, r *http.Request) error {
	who := api.CallerOf(r.Context())
	may := rt.rights
	check := no
	switch {
	case who.Role == api.AdminRole || isPublic(r):
		return nil
	case who.Role == api.ReadRole && may.read != nil:
		check = may.read
	case who.Role == api.DeployRole && may.deploy != nil:
		check = may.deploy
	}
	return check(s, r, who)
}

func yes(*Server, *http.Request, api.Token) error { return nil }

func no(_ *Server, r *http.Request, who api.Token) error {
	return who.Refuse(r.Method + " " + r.URL.Path)
}

// stored is a rule that allows the request here, since the node checks the token's rights when it stores the job.
func stored(*Server, *http.Request, api.Token) error { return nil }

// ownJobs allows a request for jobs and tasks in the token's projects. A removed job stays in its project, so that a request can be retried.
func ownJobs(s *Server, r *http.Request, who api.Token) error {
	_, err := ownedJobs(r, who, func(ctx context.Context, name string) (api.Job, error) {
		return consistency.JobOrRemoved(ctx, s.cfg.Service, who, name)
	})
	return err
}

// ownLogs is like ownJobs, but also allows a request for all logs of one of the token's projects.
func ownLogs(s *Server, r *http.Request, who api.Token) error {
	q := r.URL.Query()
	project := q.Get("project")
	switch {
	case project == "" || q.Get("name") != "":
		return ownJobs(s, r, who)
	case !slices.Contains(who.Projects, project):
		return api.Errorf(api.Forbidden, "token %s is limited to %s and cannot access project %.80q",
			who.Name, strings.Join(who.Projects, ", "), project)
	}
	return nil
}

// insideJob is the rule for running a command in a task, forwarding a port and moving a task. The job must be in one of the token's
// projects. The token must also allow every privilege that the job uses, because a command inherits its task's privileges.
func insideJob(s *Server, r *http.Request, who api.Token) error {
	jobs, err := ownedJobs(r, who, s.cfg.Service.Job)
	for _, job := range jobs {
		err = cmp.Or(err, who.MayUse(job))
	}
	return err
}

// ownedJobs returns the jobs that a request names, directly or through a task. It fails if any job is outside the token's projects.
func ownedJobs(r *http.Request, who api.Token, find func(context.Context, string) (api.Job, error)) (jobs []api.Job, err error) {
	for name := range strings.SplitSeq(cmp.Or(pathName(r), r.URL.Query().Get("name")), ",") {
		if len(jobs) == maxNames {
			return nil, api.Errorf(api.BadQuery, "a request can name at most %d jobs or tasks", maxNames)
		}
		if !api.ValidJobName(name) {
			id, err := api.ParseTaskID(name)
			if err != nil {
				return nil, err
			}
			name = id.Job
		}
		job, err := find(r.Context(), name)
		if err != nil {
			return nil, err
		}
		if err := who.MayHave(job); err != nil {
			return nil, err
		}
		jobs = append(jobs, job)
	}
	return jobs, nil
}

// ownVolume allows a request for a named volume in the token's projects.
func ownVolume(s *Server, r *http.Request, who api.Token) error {
	copies, err := s.cfg.Service.Volume(r.Context(), pathName(r))
	if err != nil {
		return err
	}
	var jobs []string
	for _, c := range copies {
		jobs = append(jobs, c.Jobs...)
	}

	// Only the nodes know in which project an anonymous volume was used.
	hasProjectPrefix := slices.ContainsFunc(who.Projects, func(p string) bool { return strings.HasPrefix(pathName(r), p+"-") })
	if len(jobs) == 0 && len(copies) > 0 && (copies[0].Path != "" || hasProjectPrefix) {
		return nil
	}
	return s.own(r, who, "volume "+pathName(r), pathName(r), jobs)
}

// ownSecret allows a request for a secret in the token's projects.
func ownSecret(s *Server, r *http.Request, who api.Token) error {
	if strings.HasPrefix(pathName(r), api.LoginPrefix) {
		return who.Refuse("changes to registry logins, which all projects share")
	}
	secret, err := s.cfg.Service.Secret(r.Context(), pathName(r))
	if err != nil && api.CodeOf(err) != api.SecretNotFound {
		return err
	}
	return s.own(r, who, "secret "+pathName(r), pathName(r), secret.Jobs)
}

// own checks access to a volume or secret, given the jobs that use it. It returns a Forbidden error if any of these jobs is outside the
// token's projects. If no job uses the volume or secret, its name must belong to one of the token's projects.
func (s *Server) own(r *http.Request, who api.Token, what, name string, users []string) error {
	used := false
	for _, user := range users {
		job, err := s.cfg.Service.Job(r.Context(), user)
		switch {
		case api.CodeOf(err) == api.JobNotFound: // the job was removed concurrently
			continue
		case err != nil:
			return err
		case !who.Has(job):
			return api.Errorf(api.Forbidden, "job %s uses %s, but token %s is limited to %s",
				user, what, who.Name, strings.Join(who.Projects, ", "))
		}
		used = true
	}
	if !used && !who.Names(name) {
		return who.NotNamed(what)
	}
	return nil
}
