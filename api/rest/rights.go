package rest

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// A rule returns an error if the holder of a token may not send a request.
type rule func(s *Server, r *http.Request, who api.Token) error

// rights says what the roles read and deploy may do. An admin may do everything. A route that is not in this table is
// only for admins, and a test fails until it is here.
//
// Whoever may read a job does not see the values of its variables, unless the token has the job: see [hidden]. The rules
// here need only the request and the job that it names. All that depends on the rest of the cluster, or on the form in which a
// task really runs, the node asks of package peer/internal/rights.
var rights = map[string]struct{ read, deploy rule }{
	"getIndex": {yes, yes}, "getOpenAPI": {yes, yes}, "getHealth": {yes, yes},
	"getReady": {yes, yes}, "getMetrics": {yes, yes}, "getVersion": {yes, yes},
	"createSessionCode": {yes, yes}, "createSession": {yes, yes}, // a browser that gets one may do what the caller may

	"listJobs": {yes, yes}, "getJob": {yes, yes}, "getJobHistory": {yes, yes},
	"listTasksOfJob": {yes, yes}, "waitJob": {yes, yes}, "explainJob": {yes, yes},
	"createJob": {no, stored}, "putJob": {no, stored}, "removeJob": {no, ownJobs},
	"scaleJob": {no, ownJobs}, "stopJob": {no, ownJobs}, "restartJob": {no, ownJobs},

	"listTasks": {yes, yes}, "getTask": {yes, yes}, "getTaskAuction": {yes, yes}, "explainTask": {yes, yes},
	"getStats": {yes, yes}, "listMetricsTargets": {yes, yes}, "getMetricsOfCluster": {yes, yes}, "getMetricsOfNode": {yes, yes},
	"restartTask": {no, ownJobs}, "moveTask": {no, insideJob},
	// Programs can write secrets to their logs, so a token for one project does not show those of the others.
	"getTaskLogs": {yes, ownJobs}, "getJobLogs": {yes, ownJobs}, "getLogs": {yes, ownLogs},
	// A command sees all that its task has.
	"execInTask": {no, insideJob}, "attachTask": {no, insideJob}, "forwardPort": {no, insideJob},

	"listServices": {yes, yes}, "getService": {yes, yes},
	"listDomains": {yes, yes}, "getDomainSettings": {yes, yes}, "setDomainSettings": {no, no}, "renewDomain": {no, no},
	"listVolumes": {yes, yes}, "getVolume": {yes, yes}, "createVolume": {no, no}, "removeVolume": {no, ownVolume},
	"verifyVolume": {no, ownVolume}, // it keeps disks busy, and names files
	"listSecrets":  {yes, yes}, "getSecret": {yes, yes}, "setSecret": {no, ownSecret}, "removeSecret": {no, ownSecret},
	"listReceivers": {no, no}, "addReceiver": {no, no}, "removeReceiver": {no, no},
	"turnReceiverOn": {no, no}, "turnReceiverOff": {no, no}, "testReceiver": {no, no},
	"listTokens": {no, no}, "createToken": {no, no}, "removeToken": {no, no},
	"listMissingImages": {yes, yes},
	"pushImage":         {no, yes}, "loadImage": {no, yes}, // only of files, see [mayHandOut]

	"listNodes": {yes, yes}, "getNode": {yes, yes}, "listUsage": {yes, yes},
	"listContainersOfNode": {yes, yes}, "listComposeOfNode": {yes, yes},
	"getDigestOfNode": {yes, yes}, "listNodesSeenByNode": {yes, yes}, "listAsideOfNode": {yes, yes}, "restoreJob": {no, no},
	"forgetNode": {no, no}, "drainNode": {no, no}, "cordonNode": {no, no}, "resumeNode": {no, no}, "labelNode": {no, no},

	"planRebalance": {yes, yes}, "rebalance": {no, no}, // it moves the tasks of all projects

	"listAlerts": {yes, yes}, "dismissAlerts": {no, stored},

	"getCluster": {yes, yes}, "getEvents": {yes, yes}, "joinCluster": {no, no}, "rotateSecret": {no, no}, "leaveCluster": {no, no},
}

// permit returns a Forbidden error if the caller may not send r, which is for the route rt.
func (s *Server) permit(rt route, r *http.Request) error {
	who := api.CallerOf(r.Context())
	may := rights[rt.id]
	check := no
	switch {
	case who.Role == api.AdminRole || rt.path == pathHealth:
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

// ownJobs allows a request about jobs and tasks that belong to the projects of the token.
func ownJobs(s *Server, r *http.Request, who api.Token) error {
	_, err := s.ownedJobs(r, who)
	return err
}

// ownLogs is like ownJobs for logs, which can also be those of a whole project.
func ownLogs(s *Server, r *http.Request, who api.Token) error {
	q := r.URL.Query()
	project := q.Get("project")
	switch {
	case project == "" || q.Get("name") != "":
		return ownJobs(s, r, who)
	case !slices.Contains(who.Projects, project):
		return api.Errorf(api.Forbidden, "token %s is for %s, and not for project %.80q",
			who.Name, strings.Join(who.Projects, ", "), project)
	}
	return nil
}

// insideJob is the rule for running a command in a task and for moving a task. The job must belong to the token's projects, and the
// token must be allowed all that the job uses, since a command can do all that its task can.
func insideJob(s *Server, r *http.Request, who api.Token) error {
	jobs, err := s.ownedJobs(r, who)
	for _, job := range jobs {
		err = cmp.Or(err, who.MayUse(job))
	}
	return err
}

// ownedJobs returns the jobs that a request names, directly or by their tasks. It fails if one does not belong to the projects of the
// token.
func (s *Server) ownedJobs(r *http.Request, who api.Token) (jobs []api.Job, err error) {
	for name := range strings.SplitSeq(cmp.Or(pathName(r), r.URL.Query().Get("name")), ",") {
		if !api.ValidJobName(name) {
			id, err := api.ParseTaskID(name)
			if err != nil {
				return nil, err
			}
			name = id.Job
		}
		job, err := s.cfg.Service.Job(r.Context(), name)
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

// ownVolume allows a request about a named volume of the projects of the token.
func ownVolume(s *Server, r *http.Request, who api.Token) error {
	copies, err := s.cfg.Service.Volume(r.Context(), pathName(r))
	if err != nil {
		return err
	}
	var jobs []string
	for _, c := range copies {
		jobs = append(jobs, c.Jobs...)
	}
	if len(jobs) == 0 && len(copies) > 0 && copies[0].Path == "" &&
		slices.ContainsFunc(who.Projects, func(p string) bool { return strings.HasPrefix(pathName(r), p+"-") }) {
		return nil // it may be an unnamed volume of a Compose file: the node knows which project has used it
	}
	return s.own(r, who, "volume "+pathName(r), pathName(r), jobs)
}

// ownSecret allows a request about a secret of the projects of the token.
func ownSecret(s *Server, r *http.Request, who api.Token) error {
	if strings.HasPrefix(pathName(r), api.LoginPrefix) {
		return who.Refuse("changes to the logins for registries, which all projects share")
	}
	secret, err := s.cfg.Service.Secret(r.Context(), pathName(r))
	if err != nil && api.CodeOf(err) != api.SecretNotFound {
		return err
	}
	return s.own(r, who, "secret "+pathName(r), pathName(r), secret.Jobs)
}

// own returns a Forbidden error if one of users, the jobs that use the named volume or secret, belongs to a project that the token is
// not for. If no job uses it, the name itself has to belong to a project of the token.
func (s *Server) own(r *http.Request, who api.Token, what, name string, users []string) error {
	used := false
	for _, user := range users {
		job, err := s.cfg.Service.Job(r.Context(), user)
		switch {
		case api.CodeOf(err) == api.JobNotFound: // it was removed meanwhile
			continue
		case err != nil:
			return err
		case !who.Has(job):
			return api.Errorf(api.Forbidden, "job %s uses %s, and token %s is for %s",
				user, what, who.Name, strings.Join(who.Projects, ", "))
		}
		used = true
	}
	if !used && !who.Names(name) {
		return who.NotNamed(what)
	}
	return nil
}

// hidden returns a response body without what the holder of a token may not see, such as the values of variables.
func hidden(who api.Token, answer any) any {
	switch v := answer.(type) {
	case api.Job:
		return who.Show(v)
	case []api.Job:
		return each(v, who.Show)
	case waited:
		v.Job = showOrNil(who, v.Job)
		return v
	case problem:
		v.Current = showOrNil(who, v.Current)
		return v
	case api.Explanation:
		v.Job = who.Show(v.Job)
		return v
	case []api.Aside:
		return each(v, func(a api.Aside) api.Aside {
			a.Spec = showOrNil(who, a.Spec)
			return a
		})
	case []api.ComposeContainer:
		return each(v, func(c api.ComposeContainer) api.ComposeContainer {
			c.Volumes = api.ShowVolumes(c.Volumes)
			return c
		})
	}
	return answer
}

func each[T any](list []T, show func(T) T) []T {
	out := make([]T, 0, len(list))
	for _, one := range list {
		out = append(out, show(one))
	}
	return out
}

func showOrNil(who api.Token, j *api.Job) *api.Job {
	if j == nil {
		return nil
	}
	shown := who.Show(*j)
	return &shown
}
