package deploy

import (
	"net/url"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// checkOrigin labels each job with where the project comes from: a git remote, or a host and a directory. It fails if a project of
// the same name was deployed from elsewhere and the name comes only from the directory, since two such projects are often unrelated.
// With --take-over it does not fail.
func (pf *projectFiles) checkOrigin() error {
	jobs := pf.plan.storedJobs()
	if pf.opts.TakeOver {
		jobs = nil
	}

	origin, err := originFor(pf.project, jobs)
	if err != nil {
		return err
	}

	for _, s := range pf.plan.Services {
		from := origin
		if old, exists := pf.plan.stored[s.Job.Name]; exists && s.Job.Type == api.BatchJob { // a change would run it again
			from = old.Labels[api.LabelOrigin]
		}
		if from != "" {
			s.Job.Labels[api.LabelOrigin] = from
		}
	}
	return nil
}

// CheckOrigin fails if jobs, those of a project with the name of p, may belong to an unrelated project in a directory of the same name.
func CheckOrigin(p *compose.Project, jobs []api.Job) error {
	_, err := originFor(p, jobs)
	return err
}

// originFor returns the origin that the jobs of p get, of which the cluster has these. It fails as [CheckOrigin] does.
func originFor(p *compose.Project, jobs []api.Job) (string, error) {
	known := output.Texts(jobs, func(j api.Job) string { return j.Labels[api.LabelOrigin] })
	known = slices.DeleteFunc(known, func(from string) bool { return from == "" })
	origin := originOf(p.WorkingDir)
	switch {
	case len(known) == 0 || slices.Contains(known, origin):
		return origin, nil
	case p.Named || slices.ContainsFunc(jobs, func(j api.Job) bool { return hasSameDirectory(p, j) }):
		return known[0], nil // deploying from several places in turn changes nothing
	}
	return "", api.Errorf(api.JobExists, "project %s already exists: it was deployed from %s, not from %s", p.Name, known[0], origin).
		WithHint("choose another name with -p NAME or name: NAME in the Compose file; if the same project has moved, use --take-over")
}

// hasSameDirectory reports whether job was deployed with or from the directory that p has on a node, or with the one in which p lies.
func hasSameDirectory(p *compose.Project, job api.Job) bool {
	own, _ := p.NodeDir()                                    // a faulty one names no directory
	was, _ := compose.ParseNodeDir(job.Labels[labelNodeDir]) // likewise
	if own.Node == "" {
		return was.Dir == p.WorkingDir
	}
	return own == was || own.String() == job.Labels[api.LabelOrigin]
}

// originOf identifies where the project in dir comes from, as a valid label value: the remote of its git checkout followed by the
// path in the checkout or, without a remote, "HOST:DIR".
func originOf(dir string) string {
	if direct, err := filepath.EvalSymlinks(dir); err == nil {
		dir = direct
	}

	host, _ := os.Hostname()
	origin := host + ":" + dir
	if root := checkoutOf(dir); root != "" {
		below, _ := filepath.Rel(root, dir)
		if remote := remoteOf(root); remote != "" {
			origin = path.Join(remote, filepath.ToSlash(below))
		}
	}

	const most = 256 // bytes of a label, which has no control characters
	return strings.Map(func(r rune) rune {
		if r == utf8.RuneError || unicode.IsControl(r) {
			return -1
		}
		return r
	}, origin[max(0, len(origin)-most):])
}

// checkoutOf returns the root of the git checkout that has dir, or "".
func checkoutOf(dir string) string {
	for root := dir; ; root = filepath.Dir(root) {
		if _, err := os.Stat(filepath.Join(root, ".git")); err == nil {
			return root
		}
		if root == filepath.Dir(root) {
			return ""
		}
	}
}

// remoteOf returns the remote of the git checkout at root, such as "github.com/me/shop", or "" if it has none on
// another machine.
func remoteOf(root string) string {
	// With --git-dir, git does not mind if the checkout belongs to another user.
	out, err := exec.Command("git", "--git-dir", filepath.Join(root, ".git"), "config", "--get-regexp", `^remote\..*\.url$`).Output()
	if err != nil {
		return ""
	}
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	i := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, "remote.origin.url ") })
	_, remote, _ := strings.Cut(lines[max(0, i)], " ")
	return plainRemote(remote)
}

// sshRemote matches me@github.com:me/shop.git, which is the short form of an address for ssh.
var sshRemote = regexp.MustCompile(`^(?:[^/]*@)?([^/:@]+):(.+)$`)

// plainRemote reduces a git remote to its host and path, which are the same over SSH and HTTPS. It leaves out the user, the password
// and the port. It returns "" for a local directory, and where a password could remain.
func plainRemote(remote string) string {
	host, file := "", ""
	if short := sshRemote.FindStringSubmatch(remote); short != nil && !strings.Contains(remote, "://") {
		host, file = short[1], short[2]
	} else if u, err := url.Parse(remote); err == nil {
		host, file = u.Hostname(), u.Path
	}
	if host == "" || strings.Contains(file, "@") { // it could be the end of a password
		return ""
	}
	return path.Join(strings.ToLower(host), strings.TrimSuffix(strings.TrimSuffix(file, "/"), ".git"))
}
