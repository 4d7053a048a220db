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

// checkOrigin labels each job with the project's origin, which is a git remote or a host and directory. It fails if the project is named
// only after its directory and a project with that name was deployed from another origin, because the two are often unrelated. The
// --take-over flag disables this check.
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
		label := origin
		if old, exists := pf.plan.stored[s.Job.Name]; exists && s.Job.Type == api.BatchJob { // changing a batch job would rerun it
			label = old.Labels[api.LabelOrigin]
		}
		if label != "" {
			s.Job.Labels[api.LabelOrigin] = label
		}
	}
	return nil
}

// CheckOrigin fails if the jobs stored under the project's name may belong to an unrelated project whose directory has the same name.
func CheckOrigin(p *compose.Project, jobs []api.Job) error {
	_, err := originFor(p, jobs)
	return err
}

// originFor returns the origin label for the project's jobs, given the jobs already stored under the project's name. It fails if the stored
// jobs come from a different origin and nothing indicates that they belong to the same project.
func originFor(p *compose.Project, jobs []api.Job) (string, error) {
	known := output.Texts(jobs, func(j api.Job) string { return j.Labels[api.LabelOrigin] })
	known = slices.DeleteFunc(known, func(label string) bool { return label == "" })
	origin := originOf(p.WorkingDir)
	switch {
	case len(known) == 0 || slices.Contains(known, origin):
		return origin, nil
	case p.Named || slices.ContainsFunc(jobs, func(j api.Job) bool { return hasSameDirectory(p, j) }):
		// An explicit project name or a matching directory shows that this is the same project.
		return known[0], nil // keep the label, so that deploying from several places changes no job
	}
	return "", api.Errorf(api.JobExists, "project %s already exists: it was deployed from %s, not from %s", p.Name, known[0], origin).
		WithHint("choose another name with -p NAME or name: NAME in the Compose file; if the same project has moved, use --take-over")
}

// hasSameDirectory reports whether a stored job was deployed for the same directory as the project. If the project has a node directory
// (NODE:DIR), that must match the job's node directory or origin. Otherwise the project's working directory must match the job's node
// directory.
func hasSameDirectory(p *compose.Project, job api.Job) bool {
	projectDir, _ := p.NodeDir()                                // an invalid value matches no directory
	jobDir, _ := compose.ParseNodeDir(job.Labels[labelNodeDir]) // likewise
	if projectDir.Node == "" {
		return jobDir.Dir == p.WorkingDir
	}
	return projectDir == jobDir || projectDir.String() == job.Labels[api.LabelOrigin]
}

// originOf returns a label value that identifies where the project in the directory comes from. It is the git remote followed by the path
// within the checkout, or "HOST:DIR" if there is no remote.
func originOf(dir string) string {
	if resolved, err := filepath.EvalSymlinks(dir); err == nil {
		dir = resolved
	}

	host, _ := os.Hostname()
	origin := host + ":" + dir
	if root := checkoutOf(dir); root != "" {
		subdir, _ := filepath.Rel(root, dir)
		if remote := remoteOf(root); remote != "" {
			origin = path.Join(remote, filepath.ToSlash(subdir))
		}
	}

	// A label value is limited in length and must not contain control characters.
	const maxBytes = 256
	return strings.Map(func(r rune) rune {
		if r == utf8.RuneError || unicode.IsControl(r) {
			return -1
		}
		return r
	}, origin[max(0, len(origin)-maxBytes):])
}

// checkoutOf returns the root of the git checkout that contains the directory, or "" if there is none.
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

// remoteOf returns the remote of a git checkout in the form "github.com/me/shop". It prefers "origin" and otherwise uses the first remote.
// It returns "" if there is no remote or the remote is a local path.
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

// plainRemote reduces a git remote to its host and path, which are the same over SSH and HTTPS. It strips the user, password and port. It
// returns "" for a local directory, or if the result could still contain part of a password.
func plainRemote(remote string) string {
	host, repoPath := "", ""
	if short := sshRemote.FindStringSubmatch(remote); short != nil && !strings.Contains(remote, "://") {
		host, repoPath = short[1], short[2]
	} else if u, err := url.Parse(remote); err == nil {
		host, repoPath = u.Hostname(), u.Path
	}
	if host == "" || strings.Contains(repoPath, "@") { // the text before an @ could be part of a password
		return ""
	}
	return path.Join(strings.ToLower(host), strings.TrimSuffix(strings.TrimSuffix(repoPath, "/"), ".git"))
}
